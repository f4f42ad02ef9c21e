package bind

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
)

// Definitions returns the statements of a script that [ForDatabase] needs. None of them has the options of a connector.
func Definitions(script string) (string, error) {
	statements, err := parse(script)
	var text strings.Builder
	for _, s := range statements {
		switch s.Stmt.Node.(type) {
		case *ast.Node_CreateTableAsStmt, *ast.Node_ViewStmt, *ast.Node_CreateFunctionStmt, *ast.Node_ImportForeignSchemaStmt:
			rest := script[s.StmtLocation:]
			text.WriteString(rest[:cmp.Or(int(s.StmtLen), len(rest))] + "\n;\n")
		}
	}
	return text.String(), err
}

// Question asks PostgreSQL for the rows of a view.
type Question struct {
	// Setup creates the script's views and functions that the Query uses, as temporary objects.
	Setup []string
	Query string
	// `offset` is where the query begins in the script. `edits` are those that turned it into Query.
	offset int32
	edits  []edit
}

// locate returns the offset in the script for an offset in the Query. Either may be -1.
func (q Question) locate(offset int) int {
	if offset < 0 {
		return -1
	}
	offset += int(q.offset)
	for _, e := range q.edits {
		if offset > int(e.start) {
			offset = max(offset+int(e.end-e.start)-len(e.text), int(e.start))
		}
	}
	return offset
}

// An edit replaces a part of the script. All else reaches the database as the user has written it.
type edit struct {
	start, end int32
	text       string
}

// definition is a view or a function of a script, as a temporary object.
type definition struct {
	// `head` precedes the Query of a view in the statement that creates it. The Query of a function is that whole statement.
	head string
	Question
	// `uses` has the indexes of the earlier definitions that this one needs.
	uses []int
	// `obstacle` says why the database cannot create the object, or is nil.
	obstacle error
}

const temporaryPrefix = "pg_temp."

// translation rewrites the definitions of a script for its database.
type translation struct {
	script, schema string
	tokens         []*ast.ScanToken
	all            []*definition
	views          map[tableName]int
	functions      map[string]int
	// `foreign` has the script's foreign tables. `imports` is set once it may have further ones.
	foreign map[tableName]bool
	imports bool
	// `materialized` has those of the views that the database's own views can read. `find` is nil if no view of the database is copied.
	// `copies` has the index of each copy, or -1 for a name that needs none.
	materialized, copies map[tableName]int
	find                 TableFinder
}

// ForDatabase returns the question for one materialized view. defaultSchema is the schema of the views whose definitions name none.
func ForDatabase(definitions, defaultSchema, schema, name string, find TableFinder) (Question, error) {
	t, err := translate(definitions, defaultSchema, find)
	if err != nil {
		return Question{}, err
	}
	return t.question(tableName{schema, name})
}

func translate(script, defaultSchema string, find TableFinder) (*translation, error) {
	statements, err := parse(script)
	if err != nil {
		return nil, err
	}
	t := &translation{
		script: script, schema: defaultSchema, views: map[tableName]int{}, functions: map[string]int{}, foreign: map[tableName]bool{},
		materialized: map[tableName]int{}, copies: map[tableName]int{}, find: find,
	}
	if t.tokens, err = tokensOf(script); err != nil {
		return nil, err
	}
	for _, s := range statements {
		end := len(t.tokens)
		if s.StmtLen > 0 {
			end = t.tokenAt(s.StmtLocation + s.StmtLen)
		}
		switch n := cmp.Or(s.Stmt.GetExplainStmt().GetQuery(), s.Stmt).Node.(type) {
		case *ast.Node_ImportForeignSchemaStmt:
			t.imports = true
		case *ast.Node_CreateForeignTableStmt:
			t.foreign[t.nameOf(n.CreateForeignTableStmt.BaseStmt.Relation)] = true
		case *ast.Node_CreateFunctionStmt:
			t.addFunction(s.Stmt, t.tokens[t.tokenAt(s.StmtLocation):end])
		case *ast.Node_ViewStmt:
			t.addView(n.ViewStmt.View, n.ViewStmt.Aliases, n.ViewStmt.Query, end)
		case *ast.Node_CreateTableAsStmt:
			t.addView(n.CreateTableAsStmt.Into.Rel, n.CreateTableAsStmt.Into.ColNames, n.CreateTableAsStmt.Query, end)
			t.materialized[t.nameOf(n.CreateTableAsStmt.Into.Rel)] = len(t.all) - 1
		}
	}
	return t, nil
}

// tokenAt returns the index of the first token that does not begin before an offset.
func (t *translation) tokenAt(offset int32) int {
	i, _ := slices.BinarySearchFunc(t.tokens, offset, func(token *ast.ScanToken, offset int32) int { return cmp.Compare(token.Start, offset) })
	return i
}

// nameAt returns the first and the last token of a name, which may be qualified.
func (t *translation) nameAt(offset int32) (first, last int) {
	first = t.tokenAt(offset)
	last = first
	for last+2 < len(t.tokens) && t.tokens[last+1].Token == '.' {
		last += 2
	}
	return first, last
}

func (t *translation) rename(offset int32, text string) edit {
	first, last := t.nameAt(offset)
	return edit{t.tokens[first].Start, t.tokens[last].End, " " + text + " "}
}

func (t *translation) nameOf(v *ast.RangeVar) tableName {
	return tableName{cmp.Or(v.Schemaname, t.schema), v.Relname}
}

// temporaryName keeps the name of a view in the default schema, so that PostgreSQL resolves it, also against WITH queries.
func (t *translation) temporaryName(name tableName) string {
	if name.schema == t.schema {
		return temporaryPrefix + inQuotes(name.name)
	}
	return fmt.Sprint(temporaryPrefix, "_holdfast_view_", t.views[name])
}

func inQuotes(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// addView adds the view of a statement that ends before the token `end`.
func (t *translation) addView(v *ast.RangeVar, aliases []*ast.Node, query *ast.Node, end int) {
	_, last := t.nameAt(v.Location)
	tokens := t.tokens[last+1 : end]
	tokens = tokens[1+slices.IndexFunc(tokens, func(token *ast.ScanToken) bool { return token.Token == ast.Token_AS }):]
	for _, suffix := range [][]ast.Token{{ast.Token_WITH, ast.Token_NO, ast.Token_DATA_P}, {ast.Token_WITH, ast.Token_DATA_P}} {
		if n := len(tokens) - len(suffix); n > 0 && slices.Equal(logical.Map(tokens[n:], (*ast.ScanToken).GetToken), suffix) {
			tokens = tokens[:n]
		}
	}
	d := t.define(query, tokens)
	name := t.nameOf(v)
	t.views[name] = len(t.all) - 1
	d.head = viewHead(t.temporaryName(name), words(aliases))
}

func viewHead(name string, columns []string) string {
	if len(columns) > 0 {
		name += " (" + strings.Join(logical.Map(columns, inQuotes), ", ") + ")"
	}
	return "CREATE VIEW " + name + " AS "
}

func (t *translation) addFunction(n *ast.Node, tokens []*ast.ScanToken) {
	parts := words(n.GetCreateFunctionStmt().Funcname)
	name := parts[len(parts)-1]
	keyword := slices.IndexFunc(tokens, func(token *ast.ScanToken) bool { return token.Token == ast.Token_FUNCTION })
	t.define(n, tokens, t.rename(tokens[keyword+1].Start, temporaryPrefix+inQuotes(name)))
	t.functions[name] = len(t.all) - 1
}

// define adds the text of a tree, and makes it refer to the temporary objects.
func (t *translation) define(tree *ast.Node, tokens []*ast.ScanToken, edits ...edit) *definition {
	d := &definition{Question: Question{offset: tokens[0].Start, edits: edits}}
	if t.imports {
		d.obstacle = errors.New("its script has IMPORT FOREIGN SCHEMA, so the database does not know its names")
	}
	visitNodes(tree, func(node any) {
		switch n := node.(type) {
		case *ast.RangeVar:
			t.redirectTable(d, n)
		case *ast.FuncCall:
			t.redirectCall(d, n)
		}
	})
	slices.SortFunc(d.edits, func(a, b edit) int { return cmp.Compare(a.start, b.start) })
	d.edits = slices.Compact(d.edits)
	var text strings.Builder
	copied := d.offset
	for _, e := range d.edits {
		text.WriteString(t.script[copied:e.start] + e.text)
		copied = e.end
	}
	d.Query = text.String() + t.script[copied:tokens[len(tokens)-1].End]
	t.all = append(t.all, d)
	return d
}

func (t *translation) use(d *definition, index int) {
	d.uses = slices.Compact(slices.Sorted(slices.Values(slices.Concat(d.uses, t.all[index].uses, []int{index}))))
	d.obstacle = cmp.Or(d.obstacle, t.all[index].obstacle)
}

func (t *translation) redirectTable(d *definition, v *ast.RangeVar) {
	name := t.nameOf(v)
	if t.foreign[name] {
		d.obstacle = fmt.Errorf("it reads %s, which the database does not have", name.name)
	}
	if index, found := t.views[name]; found {
		t.redirect(d, v, index, t.temporaryName(name))
	} else {
		t.redirectDatabaseView(d, v)
	}
}

// redirect makes a name refer to a temporary view.
func (t *translation) redirect(d *definition, v *ast.RangeVar, index int, text string) {
	t.use(d, index)
	if v.Schemaname == "" {
		return
	}
	if text != temporaryPrefix+inQuotes(v.Relname) && v.Alias == nil && t.tokens[t.tokenAt(v.Location)-1].Token != ast.Token_TABLE {
		text += " AS " + inQuotes(v.Relname)
	}
	d.edits = append(d.edits, t.rename(v.Location, text))
}

// ownFunctions has the functions of Holdfast that are not windows of time.
var ownFunctions = []string{"lookup", "read_csv", "read_json", "read_parquet", "read_avro"}

func (t *translation) redirectCall(d *definition, call *ast.FuncCall) {
	parts := words(call.Funcname)
	name := parts[len(parts)-1]
	switch index, found := t.functions[name]; {
	case found && parts[0] != "pg_catalog":
		t.use(d, index)
		d.edits = append(d.edits, t.rename(call.Location, temporaryPrefix+inQuotes(name)))
	case len(parts) == 1 && (windowForms[name] != "" || slices.Contains(ownFunctions, name)):
		d.obstacle = fmt.Errorf("it uses %s(), which the database does not have", name)
	}
}

func (t *translation) question(name tableName) (Question, error) {
	index, found := t.views[name]
	if !found {
		return Question{}, errors.New("its definition is not stored with the job, because the script is too long")
	}
	d := t.all[index]
	q := d.Question
	for _, i := range d.uses {
		q.Setup = append(q.Setup, t.all[i].head+t.all[i].Query)
	}
	return q, d.obstacle
}

func visitNodes(tree *ast.Node, visit func(node any)) {
	_ = protorange.Range(tree.ProtoReflect(), func(path protopath.Values) error { // the visitor returns no error
		if m, ok := path.Index(-1).Value.Interface().(protoreflect.Message); ok {
			visit(m.Interface())
		}
		return nil
	})
}
