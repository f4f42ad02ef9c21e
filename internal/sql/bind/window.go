package bind

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var rankings = map[string]planv1.Ranking{
	"row_number": planv1.Ranking_RANKING_ROW_NUMBER, "rank": planv1.Ranking_RANKING_RANK, "dense_rank": planv1.Ranking_RANKING_DENSE_RANK,
}

// explicitFrame is the bit of WindowDef.FrameOptions that is set if the query gives a frame.
const explicitFrame = 1

// window is the window function of a SELECT. Its limit comes from LIMIT, or later from a condition in an outer query.
type window struct {
	// The columns in top are positions in keys.
	top    *planv1.Top
	keys   []*planv1.Expr
	offset int32
}

func (s scope) windowFunction(name string, call *ast.FuncCall) (*planv1.Expr, error) {
	offset := call.Location
	switch {
	case !s.windows:
		return nil, refusal.At(offset, windowingError, "window functions are not allowed in %s", s.clause)
	case rankings[name] == 0:
		return nil, refusal.Unsupported(offset, "the window function "+name,
			"only row_number, rank and dense_rank work, under a limit; for an aggregate, join a derived table with GROUP BY")
	case len(call.Args) > 0:
		return nil, refusal.At(offset, undefinedFunction, "%s takes no arguments", name)
	}
	over := call.Over
	if over.Name != "" {
		over = &ast.WindowDef{Refname: over.Name, Location: over.Location}
	}
	w, err := s.bindWindow(over, s.selection.stmt.WindowClause)
	if err != nil {
		return nil, err
	}
	w.top.Ranking = rankings[name]
	w.offset = s.env.position(offset)
	first := cmp.Or(s.selection.window, w)
	s.selection.window = first
	return expr.Column(s.from.node.Width(), value.TypeOf(planv1.Kind_KIND_INT8)), cmp.Or(
		only(call, offset, "funcname", "over", "funcformat"),
		checkOwnOrder(w.top, s.from.sorted, "a window function", offset),
		forbid(!proto.Equal(first.top, w.top) || !slices.EqualFunc(first.keys, w.keys, logical.Equal), offset,
			"a second window function in one SELECT", "compute each rank in a derived table of its own, and join them"),
	)
}

func windowNames(list []*ast.Node) []string {
	return logical.Map(list, func(n *ast.Node) string { return n.GetWindowDef().Name })
}

// bindWindow binds a window, which may extend one of the named windows.
func (s scope) bindWindow(d *ast.WindowDef, named []*ast.Node) (*window, error) {
	w, err := s.baseWindow(d, named)
	if err != nil {
		return nil, err
	}
	s = s.withoutWindows("window definitions")
	for _, n := range d.PartitionClause {
		e, err := s.bindTyped(n)
		if err != nil {
			return nil, err
		}
		if err := s.scalar.CheckEquality(e.Type, scalar.Offset(n)); err != nil {
			return nil, err
		}
		w.top.Partition = append(w.top.Partition, &planv1.SortKey{Column: uint32(logical.Intern(&w.keys, e)), Type: e.Type})
	}
	for _, n := range d.OrderClause {
		by := n.GetSortBy()
		e, err := s.bindTyped(by.Node)
		if err != nil {
			return nil, err
		}
		key, err := sortKey(by, logical.Intern(&w.keys, e), e.Type)
		if err := cmp.Or(err, s.scalar.CheckOrder(e.Type, scalar.Offset(by.Node))); err != nil {
			return nil, err
		}
		w.top.Order = append(w.top.Order, key)
	}
	return w, nil
}

// baseWindow returns the window that d extends, or an empty one.
func (s scope) baseWindow(d *ast.WindowDef, named []*ast.Node) (*window, error) {
	if err := cmp.Or(
		forbid(d.FrameOptions&explicitFrame != 0, d.Location, "a window frame", "remove it: ranks do not depend on the frame"),
		only(d, d.Location, "name", "refname", "partition_clause", "order_clause", "frame_options"),
		checkWidth(len(d.PartitionClause)+len(d.OrderClause), d.Location),
		s.spend(len(named)),
	); err != nil || d.Refname == "" {
		return &window{top: &planv1.Top{EmitsRank: true}}, err
	}
	i := slices.Index(windowNames(named), d.Refname)
	if i < 0 {
		return nil, unknown(d.Location, undefinedObject, "window", d.Refname, windowNames(named))
	}
	w, err := s.bindWindow(named[i].GetWindowDef(), named[:i])
	if err == nil && (len(d.PartitionClause) > 0 || len(d.OrderClause) > 0 && len(w.top.Order) > 0) {
		return nil, refusal.At(d.Location, windowingError, "cannot override PARTITION BY or ORDER BY of window %q", d.Refname)
	}
	return w, err
}

// checkNamedWindows validates the WINDOW clause, including windows that no function uses.
func (s *selection) checkNamedWindows() error {
	for i, n := range s.stmt.WindowClause {
		d := n.GetWindowDef()
		if slices.Contains(windowNames(s.stmt.WindowClause[:i]), d.Name) {
			return refusal.At(d.Location, windowingError, "window %q is already defined", d.Name)
		}
		if _, err := s.bindWindow(d, s.stmt.WindowClause[:i]); err != nil {
			return err
		}
	}
	return nil
}

// ranked applies the window function, if there is one, and computes the targets.
func (s *selection) ranked(in *logical.Node) *logical.Node {
	w := s.window
	if w == nil {
		return in.Select(s.targets)
	}
	columns := in.Columns()
	for _, key := range slices.Concat(w.top.Partition, w.top.Order) {
		key.Column = uint32(logical.Intern(&columns, w.keys[key.Column]))
	}
	top := logical.Node{Op: logical.Top, Top: w.top, Offset: w.offset}.With(in.Select(columns))
	return top.Select(logical.Substitute(s.targets, append(in.Columns(), top.Column(len(columns)))))
}

// sortsByRank reports whether the first n rows of the result have ranks of at most n, so that LIMIT also limits the window function.
func (s *selection) sortsByRank(order []*planv1.SortKey) bool {
	w := s.window
	if w == nil || len(w.top.Partition) > 0 || len(s.stmt.DistinctClause) > 0 || len(order) == 0 {
		return false
	}
	if first, _ := logical.ColumnOf(s.targets[order[0].Column]); first == s.from.node.Width() {
		return !order[0].Descending
	}
	if w.top.Ranking != planv1.Ranking_RANKING_ROW_NUMBER { // tied rows have one rank, so further keys may choose among them
		order = order[:min(len(order), len(w.top.Order))]
	} else if s.stmt.LimitOption == ast.LimitOption_LIMIT_OPTION_WITH_TIES {
		return false
	}
	return slices.EqualFunc(order, w.top.Order, func(a, b *planv1.SortKey) bool {
		return a.Descending == b.Descending && a.NullsFirst == b.NullsFirst && logical.Equal(s.targets[a.Column], w.keys[b.Column])
	})
}
