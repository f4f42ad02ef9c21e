package bind

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// selection is a SELECT that is being bound. Until `finish`, its expressions refer to the columns of FROM, then to a column for each
// aggregate, and from firstWindowColumn on to one for each window function.
type selection struct {
	scope
	stmt *ast.SelectStmt
	// view is the view of a database whose columns the SELECT computes, or nil.
	view *foreignTable
	// targets has an expression for each name, and then those that only ORDER BY or DISTINCT ON needs.
	targets []*planv1.Expr
	names   []string

	groups     []*planv1.Expr
	sets       []groupingSet
	aggregates []aggregate
	byArgument logical.Directory
	having     []*planv1.Expr
	// The columns in windowCalls are positions in windowInputs.
	windowCalls  []windowCall
	windowInputs []*planv1.Expr
	// lastRank is set if the last window has only a rank.
	lastRank logical.Top
	// rowCalls has the calls in the targets that return rows.
	rowCalls []*ast.FuncCall
	// rowQuery is nil unless the targets call a function of the database that returns rows.
	rowQuery *rowQuery
	// mentions says where each column of FROM is first used outside an aggregate.
	mentions map[int]mention
}

type mention struct {
	name   string
	offset int32
}

func (b *binder) newSelection(env environment, stmt *ast.SelectStmt, from *relation) *selection {
	s := &selection{stmt: stmt, mentions: map[int]mention{}, byArgument: logical.Directory{}}
	s.scope = scope{binder: b, env: env, from: from, clause: "SELECT", selection: s, windows: true}
	return s
}

func (s *selection) mention(f field, offset int32) {
	if s == nil {
		return
	}
	for _, i := range logical.Used(f.value) {
		s.mentions[i] = cmp.Or(s.mentions[i], mention{f.name, offset})
	}
}

func (b *binder) plainSelect(env environment, stmt *ast.SelectStmt, view *foreignTable) (*query, error) {
	from, err := b.fromClause(env, stmt.FromClause)
	if err != nil {
		return nil, err
	}
	s := b.newSelection(env, stmt, from)
	s.view = view
	if err := s.joinRowQuery(); err != nil {
		return nil, err
	}
	for _, n := range stmt.TargetList {
		if err := s.addTarget(n.GetResTarget()); err != nil {
			return nil, err
		}
	}
	if len(s.targets) == 0 && !env.needsNoColumns && !b.script.Obstacles.Incomplete() {
		return nil, refusal.Unsupported(-1, "SELECT without columns", "select a constant")
	}
	if s.rowQuery == nil {
		if err := s.filter(); err != nil {
			return nil, err
		}
	}
	if s.having, err = s.withoutWindows("HAVING").condition(stmt.HavingClause); err != nil {
		return nil, err
	}
	if err := s.omitGroups(s.groupBy(stmt.GroupClause)); err != nil {
		return nil, err
	}
	return s.finish()
}

// filter applies WHERE.
func (s *selection) filter() error {
	where, err := s.plain("WHERE").condition(s.stmt.WhereClause)
	s.from.node = s.from.node.Where(where...)
	return err
}

func (s *selection) addTarget(t *ast.ResTarget) error {
	if s.rowQuery.isStar(t.Val) {
		s.addFields(s.rowQuery.fields, t.Location)
		return checkWidth(len(s.names), t.Location)
	}
	if ref := t.Val.GetColumnRef(); isStar(ref) {
		if len(s.stmt.FromClause) == 0 && len(ref.Fields) == 1 {
			return refusal.At(t.Location, syntaxError, "SELECT * with no tables specified is not valid")
		}
		fields, err := s.findStar(ref)
		s.addFields(fields, t.Location)
		return cmp.Or(s.tolerate(err), checkWidth(len(s.names), t.Location), s.spend(len(fields)))
	}
	e, err := s.bindTarget(t.Val)
	if err != nil {
		e, err = s.omitTarget(t.Val, err)
	}
	if err != nil {
		return err
	}
	s.targets = append(s.targets, e)
	s.names = append(s.names, cmp.Or(t.Name, scalar.ColumnName(t.Val)))
	return cmp.Or(only(t, t.Location, "name", "val"), checkWidth(len(s.names), t.Location))
}

func (s *selection) addFields(fields []field, offset int32) {
	for _, f := range fields {
		f.origin.note(offset)
		s.mention(f, offset)
		s.targets = append(s.targets, f.value)
		s.names = append(s.names, f.name)
	}
}

// bareName returns the name in a reference to a column without a qualifier, or else "".
func bareName(n *ast.Node) string {
	if parts := n.GetColumnRef().GetFields(); len(parts) == 1 {
		return parts[0].GetString_().GetSval()
	}
	return ""
}

// namedTarget returns the target that n gives by its position or its name, or -1.
func (s *selection) namedTarget(n *ast.Node, clause string) (int, error) {
	if c := n.GetAConst(); c != nil {
		if c.GetIval() == nil {
			return 0, refusal.At(c.Location, syntaxError, "non-integer constant in %s", clause)
		}
		position := int(c.GetIval().Ival)
		if position < 1 || position > len(s.names) {
			return 0, refusal.At(c.Location, badReference, "%s position %d is not in select list", clause, position)
		}
		return position - 1, nil
	}
	name := bareName(n)
	if name == "" {
		return -1, nil
	}
	found := slices.Index(s.names, name)
	for i, other := range s.names {
		if other == name && !logical.Equal(s.targets[i], s.targets[found]) {
			return 0, refusal.At(scalar.Offset(n), ambiguousColumn, "%s %q is ambiguous", clause, name)
		}
	}
	return found, nil
}

// finish builds the query from FROM upwards: grouping, window functions, the targets, DISTINCT and LIMIT.
func (s *selection) finish() (*query, error) {
	q := &query{names: s.names}
	if err := s.orderBy(q); err != nil {
		return nil, err
	}
	distinctOn, err := s.distinctOn(q.order)
	if err := cmp.Or(err, s.tolerate(s.checkNamedWindows()), s.checkRowCalls(distinctOn != nil), s.checkRowQuery(distinctOn != nil)); err != nil {
		return nil, err
	}
	if len(q.order) > 0 && distinctOn == nil {
		q.sortOffset = scalar.Offset(s.stmt.SortClause[0])
	}
	distinct := len(s.stmt.DistinctClause) > 0 && distinctOn == nil
	for i, e := range s.targets {
		s.targets[i] = typed(e)
		if !isUntyped(e) || distinct {
			e = inheritCollate(expr.Column(i, s.targets[i].Type), e)
		}
		q.outputs = append(q.outputs, e)
	}
	byRank := s.sortsByRank(q.order)
	grouped := len(s.stmt.GroupClause)+len(s.aggregates)+len(s.having) > 0
	q.sorted = len(q.order) > 0 || s.from.sorted && !grouped && !distinct
	q.node = s.from.node
	if grouped {
		if q.node, err = s.grouped(); err != nil {
			return nil, err
		}
	}
	var targets []*planv1.Expr
	q.node, targets = s.windowed(q.node)
	s.project(q, targets, len(q.order)+len(s.stmt.DistinctClause) == 0 && !grouped)
	switch {
	case distinct && len(s.targets) > len(s.names):
		offset := scalar.Offset(s.stmt.SortClause[0].GetSortBy().Node)
		return nil, refusal.At(offset, badReference, "for SELECT DISTINCT, ORDER BY expressions must appear in select list")
	case distinct:
		if q.node, err = s.group("DISTINCT", q.node, len(s.names), nil, locateSelect(s.stmt)); err != nil {
			return nil, err
		}
	case distinctOn != nil:
		q.node = logical.New(logical.Top{Top: distinctOn}, q.node)
	}
	return q, s.tolerate(s.limit(q, byRank))
}
