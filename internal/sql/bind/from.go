package bind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

func (b *binder) fromClause(env environment, items []*ast.Node) (all *relation, _ error) {
	if len(items) == 0 {
		return &relation{node: logical.Unit()}, nil
	}
	if len(items) > maxDepth {
		return nil, tooDeep(locate(items[maxDepth]))
	}
	for _, n := range items {
		r, err := b.rightItem(env, n, all, false)
		if err == nil && all != nil {
			r, err = b.product(all, r, [2]bool{}, locate(n))
		}
		if err != nil {
			return nil, err
		}
		b.finishJoin(r)
		all = r
	}
	return all, all.refuseLookup()
}

// locate returns the position of an item of FROM or of a query. For a join, that is the position of the right side.
func locate(n *ast.Node) int32 {
	switch item := n.GetNode().(type) {
	case *ast.Node_RangeVar:
		return item.RangeVar.Location
	case *ast.Node_JoinExpr:
		return locate(item.JoinExpr.Rarg)
	case *ast.Node_RangeSubselect:
		return locate(item.RangeSubselect.Subquery)
	case *ast.Node_RangeFunction:
		return locate(item.RangeFunction.Functions[0])
	case *ast.Node_List:
		return locate(item.List.Items[0])
	case *ast.Node_SelectStmt:
		return locateSelect(item.SelectStmt)
	}
	return scalar.Offset(n)
}

func locateSelect(s *ast.SelectStmt) int32 {
	switch {
	case s.Larg != nil:
		return locateSelect(s.Larg)
	case len(s.TargetList) > 0:
		return s.TargetList[0].GetResTarget().Location
	case len(s.ValuesLists) > 0:
		return locate(s.ValuesLists[0])
	}
	return -1
}

func (b *binder) fromItem(env environment, n *ast.Node) (r *relation, err error) {
	var alias *ast.Alias
	switch item := n.Node.(type) {
	case *ast.Node_RangeVar:
		alias = item.RangeVar.Alias
		r, err = b.tableRef(env, item.RangeVar)
	case *ast.Node_JoinExpr:
		alias = item.JoinExpr.Alias
		r, err = b.join(env, item.JoinExpr)
	case *ast.Node_RangeSubselect:
		alias = item.RangeSubselect.Alias
		r, err = b.derivedTable(env, item.RangeSubselect)
	case *ast.Node_RangeFunction:
		alias = item.RangeFunction.Alias
		r, err = b.tableFunction(env, item.RangeFunction)
	case *ast.Node_RangeTableSample:
		err = refusal.Unsupported(locate(n), "TABLESAMPLE", "filter by the key, as in WHERE id % 100 = 0")
	default:
		err = refusal.Unsupported(locate(n), kindOf(n), "")
	}
	if err != nil {
		return standIn(tableName{}, nil), b.leaveOut(err)
	}
	b.finishJoin(r)
	r.subqueries = nil // an alias may change the meaning of their names
	err = r.rename(alias, locate(n))
	r.offerWholeRow(n)
	return r, cmp.Or(err, b.spend(r.node.Width()/4))
}

func (b *binder) derivedTable(env environment, s *ast.RangeSubselect) (*relation, error) {
	if err := only(s, locate(s.Subquery), "subquery", "alias", "lateral"); err != nil {
		return nil, err
	}
	if s.Lateral {
		env = env.inside(env.lateral...)
	}
	q, err := b.subquery(env, s.Subquery)
	if err != nil {
		return nil, err
	}
	return q.relation(tableName{}), nil
}

var tableFunctions = []string{"read_csv", "read_json", "read_parquet", "lookup", "tumble", "hop", "session"}

func (b *binder) tableFunction(env environment, f *ast.RangeFunction) (*relation, error) {
	offset := locate(f.Functions[0])
	call := f.Functions[0].GetList().Items[0].GetFuncCall()
	name := strings.Join(words(call.GetFuncname()), ".")
	if !slices.Contains(tableFunctions, name) || env.server != nil {
		return b.rowFunctions(env, f)
	}
	if err := cmp.Or(only(f, offset, "functions", "alias"), only(call, offset, "funcname", "args", "funcformat")); err != nil {
		return nil, err
	}
	if name == "lookup" {
		return b.lookup(env, call)
	}
	if windowForms[name] != "" {
		return b.timeWindows(env, name, call)
	}
	return b.readFiles(name, call)
}

func (b *binder) lookup(env environment, call *ast.FuncCall) (*relation, error) {
	var parts []string
	if len(call.Args) == 1 {
		parts = words(call.Args[0].GetColumnRef().GetFields())
	}
	if len(parts) == 0 || len(parts) > 2 {
		return nil, refusal.At(call.Location, syntaxError, "lookup takes the name of one table or view, as in lookup(users)")
	}
	last := len(parts) - 1
	r, err := b.tableRef(env, &ast.RangeVar{Schemaname: strings.Join(parts[:last], ""), Relname: parts[last], Inh: true, Location: locate(call.Args[0])})
	if err != nil {
		return nil, err
	}
	r.lookup = call
	r.keyed = nil // rows that are joined at different times may see different values for one key
	return r, nil
}

func (r *relation) refuseLookup() error {
	return forbid(r.lookup != nil, r.lookup.GetLocation(), "lookup anywhere but on the right side of JOIN or LEFT JOIN",
		"write FROM events JOIN lookup(table) ON ...")
}

// product joins two relations without a condition.
func (b *binder) product(left, right *relation, outer [2]bool, offset int32) (*relation, error) {
	if err := left.refuseLookup(); err != nil {
		return nil, err
	}
	if err := right.refuseLookup(); err != nil && outer[1] {
		return nil, err
	}
	width := left.node.Width()
	r := &relation{
		node:   logical.Node{Op: logical.Join{Outer: outer, Lookup: right.lookup != nil}, Offset: offset}.With(left.node, right.node),
		fields: slices.Concat(left.fields, shiftFields(right.fields, width)),
		tables: left.tables,
		keyed:  left.keyed,

		lateral:   right.fromLeft,
		positions: slices.Concat(left.positions, logical.Shift(right.positions, width)),
		wholeRows: joinWholeRows(left, right, outer),
	}
	for _, k := range right.keyed {
		r.keyed = append(r.keyed, keyedTable{k.start + width, k.width, k.key})
	}
	for _, t := range right.tables {
		if err := r.addTable(rangeTable{t.name, shiftFields(t.fields, width)}, offset); err != nil {
			return nil, err
		}
	}
	return r, b.spend(r.node.Width() / 4)
}

var outerSides = map[ast.JoinType][2]bool{
	ast.JoinType_JOIN_LEFT: {true, false}, ast.JoinType_JOIN_RIGHT: {false, true}, ast.JoinType_JOIN_FULL: {true, true},
}

func (b *binder) join(env environment, j *ast.JoinExpr) (*relation, error) {
	offset := locate(j.Rarg)
	if err := only(j, offset, "jointype", "is_natural", "larg", "rarg", "using_clause", "join_using_alias", "quals", "alias"); err != nil {
		return nil, err
	}
	left, err := b.fromItem(env, j.Larg)
	if err != nil {
		return nil, err
	}
	right, err := b.rightItem(env, j.Rarg, left, outerSides[j.Jointype][1])
	if err != nil {
		return nil, err
	}
	r, err := b.product(left, right, outerSides[j.Jointype], offset)
	if err != nil {
		return nil, err
	}
	if j.Quals != nil {
		r.node.Exprs, err = scope{binder: b, env: env, from: r, clause: "JOIN conditions"}.condition(j.Quals)
		return r, err
	}
	names := words(j.UsingClause)
	if j.IsNatural {
		others := fieldNames(right.fields)
		names = slices.DeleteFunc(fieldNames(left.fields), func(name string) bool { return !slices.Contains(others, name) })
	}
	if err := b.using(r, len(left.fields), names, offset); err != nil || j.JoinUsingAlias == nil {
		return r, b.leaveOut(err)
	}
	return r, r.addTable(rangeTable{tableName{name: j.JoinUsingAlias.Aliasname}, r.fields[:len(names)]}, offset)
}

// using adds the conditions of USING to a join, and merges the columns. The first `split` fields belong to the left side.
func (b *binder) using(r *relation, split int, names []string, offset int32) error {
	var merged []field
	for _, name := range names {
		left, leftErr := findField(r.fields[:split], name, offset)
		right, rightErr := findField(r.fields[split:], name, offset)
		if err := cmp.Or(within(leftErr, offset, "left table"), within(rightErr, offset, "right table")); err != nil {
			return err
		}
		e, err := b.merge(left.value, right.value, r.node.Outer(), offset)
		if err != nil {
			return err
		}
		equal, err := expr.Apply("=", left.value, right.value)
		if err != nil {
			return refusal.At(offset, undefinedFunction, "cannot join on the column %q: %v", name, err)
		}
		b.scalar.NoteOperator("=", left.value, right.value)
		left.origin.note(offset)
		right.origin.note(offset)
		r.node.Exprs = append(r.node.Exprs, equal)
		merged = append(merged, field{name: name, value: e})
	}
	r.fields = append(merged, slices.DeleteFunc(r.fields, func(f field) bool { return slices.Contains(names, f.name) })...)
	return checkDistinct(names, offset)
}

// merge returns the value of a column of USING. Equal values may look different, so the side matters: for an inner join, PostgreSQL
// prefers a side that needs no conversion.
func (b *binder) merge(left, right *planv1.Expr, outer [2]bool, offset int32) (*planv1.Expr, error) {
	both, err := b.unify("JOIN/USING", offset, left, right)
	if err != nil {
		return nil, err
	}
	t := both[0].Type
	if err := b.scalar.CheckEquality(t, offset); err != nil {
		return nil, err
	}
	fits := func(e *planv1.Expr) bool { return value.TypeName(e.Type) == value.TypeName(t) }
	switch {
	case outer[0] && outer[1]:
		return logical.Relabel(logical.Apply("coalesce", both...), t), nil
	case outer[1], !outer[0] && !fits(left) && fits(right):
		return both[1], nil
	}
	return both[0], nil
}
