package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

// A view has no parameters. So the database resolves the query of a function as a lateral subquery, beside a row with a column for each
// parameter. There, as in a function in SQL, the columns of the query's own tables take precedence.

// parameterRow is the usual alias of that row.
const parameterRow = `"$"`

// signatureQuery returns a query with a column for each input, followed by the columns of the result. An input has its default value.
func (f *queryBody) signatureQuery() (string, error) {
	var columns, arguments []string
	for i, p := range f.inputs() {
		null := &ast.Node{Node: &ast.Node_AConst{AConst: &ast.A_Const{Isnull: true}}}
		names := p.ArgType.Names
		if slices.Equal(words(names), []string{"pg_catalog", "bpchar"}) { // it would be written as char, which has the length 1
			names = names[1:]
		}
		cast := &ast.TypeCast{Arg: cmp.Or(p.Defexpr, null), TypeName: &ast.TypeName{Names: names, ArrayBounds: p.ArgType.ArrayBounds, Typemod: -1}}
		text, err := (&excerpt{tree: &ast.Node{Node: &ast.Node_TypeCast{TypeCast: cast}}}).text()
		if err != nil {
			return "", refusal.Unsupported(-1, fmt.Sprintf("the type or the default of the parameter $%d", i+1), "")
		}
		columns = append(columns, text+" AS "+catalog.Parameter(i))
		arguments = append(arguments, parameterRow+"."+catalog.Parameter(i))
	}
	name := words(f.Funcname)
	return fmt.Sprintf("SELECT * FROM (SELECT %s) %s, LATERAL %s.%s(%s) result",
		strings.Join(columns, ", "), parameterRow, inQuotes(name[0]), inQuotes(f.name), strings.Join(arguments, ", ")), nil
}

// isVariable reports whether the body has a parameter or a variable of the given name.
func (f *queryBody) isVariable(name string) bool {
	if !f.isPLpgSQL {
		return name != "" && f.inputNamed(name) >= 0
	}
	return name == "found" || name != "" && slices.ContainsFunc(f.parameters(), func(p *ast.FunctionParameter) bool { return p.Name == name })
}

// checkTableNames refuses a bare name that is both a variable and a table. A function takes it for the table's row, and the lateral
// query for the variable.
func (f *queryBody) checkTableNames() error {
	var tables, variables []string
	visitNodes(f.tree, func(node any) {
		switch n := node.(type) {
		case *ast.Node:
			if f.isVariable(bareName(n)) {
				variables = append(variables, bareName(n))
			}
		case *ast.RangeVar:
			if n.Alias == nil {
				tables = append(tables, n.Relname)
			}
		case *ast.RangeFunction:
			if n.Alias == nil {
				tables = append(tables, scalar.ColumnName(n.Functions[0].GetList().Items[0]))
			}
		case *ast.Alias:
			tables = append(tables, n.Aliasname)
		}
	})
	isTable := func(name string) bool { return slices.Contains(tables, name) }
	return forbid(slices.ContainsFunc(variables, isTable), -1, "a name that may mean a table's row or a parameter", "give the table another alias")
}

// rowAlias returns the alias of the parameters' row. That is the function's name if the query writes it before a parameter.
func (f *queryBody) rowAlias() (string, error) {
	var qualifies, isTaken bool
	visitNodes(f.tree, func(node any) {
		switch n := node.(type) {
		case *ast.ColumnRef:
			parts := words(n.Fields)
			qualifies = qualifies || len(parts) == 2 && parts[0] == f.name && f.isVariable(parts[1])
		case *ast.RangeVar:
			isTaken = isTaken || n.Relname == f.name && n.Alias == nil
		case *ast.Alias:
			isTaken = isTaken || n.Aliasname == f.name
		}
	})
	if !qualifies {
		return parameterRow, nil
	}
	return inQuotes(f.name), forbid(isTaken, -1, "a table with the name of the function", "give the table an alias")
}

// lateralQuery returns the query beside the row of its parameters. With `variablesWin`, each name of a variable means that variable.
func (f *queryBody) lateralQuery(inputs []catalog.ResolvedColumn, width int, variablesWin bool) (string, error) {
	alias, err := f.rowAlias()
	var columns, names []string
	for i, p := range f.inputs() {
		columns = append(columns, "NULL::"+inputs[i].TypeName+" AS "+catalog.Parameter(i))
		if p.Name != "" {
			columns = append(columns, "NULL::"+inputs[i].TypeName+" AS "+inQuotes(p.Name))
		}
	}
	for i := range width {
		names = append(names, fmt.Sprint("c", i))
	}
	replacements := f.numberedParameters(alias)
	if variablesWin {
		f.replaceVariables(replacements, alias)
	}
	return fmt.Sprintf("SELECT \"$body\".* FROM (SELECT %s) %s, LATERAL (%s\n) \"$body\" (%s)",
		strings.Join(columns, ", "), alias, replaceTokens(f.text, replacements), strings.Join(names, ", ")), err
}

// numberedParameters returns a column of the parameters' row for the position of each $n. PL/pgSQL counts the outputs too.
func (f *queryBody) numberedParameters(alias string) map[int32]string {
	numbered, inputs := f.inputs(), f.inputs()
	if f.isPLpgSQL {
		numbered = f.parameters()
	}
	all := map[int32]string{}
	visitNodes(f.tree, func(node any) {
		if n, ok := node.(*ast.ParamRef); ok && n.Number > 0 && int(n.Number) <= len(numbered) {
			all[n.Location] = alias + "." + catalog.Parameter(slices.Index(inputs, numbered[n.Number-1]))
		}
	})
	return all
}

// replaceVariables adds a column of the parameters' row for each name of a variable, except where PostgreSQL looks for no variable.
func (f *queryBody) replaceVariables(all map[int32]string, alias string) {
	outputs := map[int32]string{}
	visitNodes(f.tree, func(node any) {
		if q, ok := node.(*ast.SelectStmt); ok {
			noteOutputNames(outputs, q)
		}
	})
	visitNodes(f.tree, func(node any) {
		if n, ok := node.(*ast.Node); ok && f.isVariable(bareName(n)) {
			at := n.GetColumnRef().Location
			all[at] = cmp.Or(outputs[at], alias+"."+inQuotes(bareName(n)))
		}
	})
}

// noteOutputNames adds a text for the position of each name in ORDER BY, DISTINCT ON and GROUP BY that means an output column. GROUP BY
// prefers an input column, which a variable would rival, so its text is the number of the output.
func noteOutputNames(all map[int32]string, q *ast.SelectStmt) {
	first := q
	for first.Larg != nil {
		first = first.Larg
	}
	keys := slices.Clone(q.DistinctClause)
	for _, n := range q.SortClause {
		keys = append(keys, n.GetSortBy().Node)
	}
	for i, n := range first.TargetList {
		t := n.GetResTarget()
		name := cmp.Or(t.Name, scalar.ColumnName(t.Val))
		for _, key := range keys {
			if bareName(key) == name {
				all[key.GetColumnRef().Location] = inQuotes(name)
			}
		}
		for _, key := range q.GroupClause {
			if bareName(key) == name && (t.Val.GetColumnRef() == nil || scalar.ColumnName(t.Val) != name) {
				all[key.GetColumnRef().Location] = strconv.Itoa(i + 1)
			}
		}
	}
}

// replaceTokens replaces the tokens that begin at some positions of a text that has been parsed.
func replaceTokens(text string, replacements map[int32]string) string {
	tokens, _ := tokensOf(text)
	var replaced strings.Builder
	copied := int32(0)
	for _, t := range tokens {
		if other, ok := replacements[t.Start]; ok {
			replaced.WriteString(text[copied:t.Start] + " " + other + " ")
			copied = t.End
		}
	}
	return replaced.String() + text[copied:]
}

// printedParts returns the alias and the two items of FROM in a query of this file that the database has printed.
func printedParts(definition string) (alias string, row *ast.SelectStmt, second *ast.Node, _ error) {
	n, err := parseOne(definition)
	from := n.GetSelectStmt().GetFromClause()
	if len(from) != 2 {
		return "", nil, nil, cmp.Or[error](err, errNoQuery)
	}
	first := from[0].GetRangeSubselect()
	return first.GetAlias().GetAliasname(), first.GetSubquery().GetSelectStmt(), from[1], nil
}

// printedQuery returns the function's query from a printed lateralQuery, with $n for each input. The database gives no inner table the
// alias of an outer one.
func (f *queryBody) printedQuery(definition string) (*ast.Node, error) {
	alias, _, lateral, err := printedParts(definition)
	query := lateral.GetRangeSubselect().GetSubquery()
	if query.GetSelectStmt() == nil {
		return nil, cmp.Or[error](err, errNoQuery)
	}
	numbers := map[*ast.Node]int{}
	visitNodes(query, func(node any) {
		n, _ := node.(*ast.Node)
		if parts := words(n.GetColumnRef().GetFields()); len(parts) == 2 && parts[0] == alias && parts[1] != "" {
			numbers[n] = f.inputNamed(parts[1]) + 1
			if numbers[n] == 0 {
				numbers[n], _ = strconv.Atoi(parts[1][1:]) // lateralQuery has written it
			}
		}
	})
	for n, number := range numbers {
		n.Node = oliphant.MakeParamRefNode(int32(number), 0).Node
	}
	return query, nil
}
