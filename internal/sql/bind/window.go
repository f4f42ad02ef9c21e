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
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// firstWindowColumn is beyond all columns of FROM and all aggregates.
const firstWindowColumn = 1 << 24

// window has a partition and an order in `top`, and a frame.
type window struct {
	top   *planv1.Top
	frame *planv1.Frame
}

// windowCall is a window function with its partition and order.
type windowCall struct {
	top  *planv1.Top
	call *planv1.WindowCall
}

func (s scope) windowFunction(name string, call *ast.FuncCall) (*planv1.Expr, error) {
	offset := call.Location
	if !s.windows {
		return nil, refusal.At(offset, windowingError, "window functions are not allowed in %s", s.clause)
	}
	w, err := s.over(call.Over)
	if err != nil {
		return nil, err
	}
	c, origins, err := s.withoutWindows("the argument of a window function").bindWindowCall(name, call, w.frame)
	if err != nil {
		return nil, err
	}
	i := s.selection.addWindowCall(windowCall{w.top, c})
	needsOrder := c.Aggregate == nil || expr.Collects(c.Aggregate) || w.frame.Rows && (w.frame.Start != nil || w.frame.End != nil)
	return inheritCollate(expr.Column(firstWindowColumn+i, c.Type), origins...),
		cmp.Or(checkOwnOrder(w.top, s.from.sorted && needsOrder, "a window function", offset),
			s.checkOrdered(needsOrder && len(w.top.Order) == 0, "a window function", offset), checkWidth(i+1, offset), s.spend(i))
}

// addWindowCall returns the position of a call, and adds the call if it is new.
func (s *selection) addWindowCall(w windowCall) int {
	w.call.Arguments = logical.Map(w.call.Arguments, func(e *planv1.Expr) *planv1.Expr {
		if e.GetConstant() != nil {
			return e
		}
		return expr.Column(logical.Intern(&s.windowInputs, e), e.Type)
	})
	isSame := func(o windowCall) bool {
		return slices.EqualFunc(o.call.Arguments, w.call.Arguments, logical.Equal) && proto.Equal(o.top, w.top) && proto.Equal(o.call, w.call)
	}
	if i := slices.IndexFunc(s.windowCalls, isSame); i >= 0 {
		return i
	}
	s.windowCalls = append(s.windowCalls, w)
	return len(s.windowCalls) - 1
}

// over binds the name or the definition after OVER.
func (s scope) over(d *ast.WindowDef) (*window, error) {
	named := s.selection.stmt.WindowClause
	if d.Name == "" {
		return s.bindWindow(d, named)
	}
	i := slices.Index(windowNames(named), d.Name)
	if i < 0 {
		return nil, unknown(d.Location, undefinedObject, "window", d.Name, windowNames(named))
	}
	return s.bindWindow(named[i].GetWindowDef(), named[:i])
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
		w.top.Partition = append(w.top.Partition, &planv1.SortKey{Column: uint32(logical.Intern(&s.selection.windowInputs, e)), Type: e.Type})
	}
	for _, n := range d.OrderClause {
		by := n.GetSortBy()
		e, err := s.bindTyped(by.Node)
		if err != nil {
			return nil, err
		}
		key, err := sortKey(by, logical.Intern(&s.selection.windowInputs, e), e.Type)
		if err := cmp.Or(err, s.checkRankable(e.Type, scalar.Offset(by.Node))); err != nil {
			return nil, err
		}
		w.top.Order = append(w.top.Order, key)
	}
	w.frame, err = s.plain("a window frame").frame(d, w.top.Order)
	return w, err
}

// baseWindow returns the window that d extends, or an empty one.
func (s scope) baseWindow(d *ast.WindowDef, named []*ast.Node) (*window, error) {
	if err := cmp.Or(
		only(d, d.Location, "name", "refname", "partition_clause", "order_clause", "frame_options", "start_offset", "end_offset"),
		checkWidth(len(d.PartitionClause)+len(d.OrderClause), d.Location),
		s.spend(len(named)),
	); err != nil || d.Refname == "" {
		return &window{top: &planv1.Top{}}, err
	}
	i := slices.Index(windowNames(named), d.Refname)
	if i < 0 {
		return nil, unknown(d.Location, undefinedObject, "window", d.Refname, windowNames(named))
	}
	if named[i].GetWindowDef().FrameOptions&explicitFrame != 0 {
		return nil, refusal.At(d.Location, windowingError, "cannot copy window %q because it has a frame clause", d.Refname)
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

// byWindow returns the positions of the calls of each window. These calls share a node, and so agree on the order of ties. Ranks that
// are alone in their window come last, where a limit can reach them.
func (s *selection) byWindow() (all [][]int) {
	for i, w := range s.windowCalls {
		if known := slices.IndexFunc(all, func(calls []int) bool { return proto.Equal(s.windowCalls[calls[0]].top, w.top) }); known >= 0 {
			all[known] = append(all[known], i)
		} else {
			all = append(all, []int{i})
		}
	}
	slices.SortStableFunc(all, func(a, b []int) int { return cmp.Compare(min(s.ranking(a), 1), min(s.ranking(b), 1)) })
	return all
}

// ranking returns the ranking of the only one of some calls, or 0.
func (s *selection) ranking(calls []int) planv1.Ranking {
	if len(calls) != 1 {
		return 0
	}
	return logical.Rankings[s.windowCalls[calls[0]].call.Function]
}

// windowOperation returns the operation for the calls of one window.
func (s *selection) windowOperation(calls []int) logical.Partitioned {
	w := s.windowCalls[calls[0]].top
	if ranking := s.ranking(calls); ranking != 0 {
		return logical.Top{Top: &planv1.Top{Partition: w.Partition, Order: w.Order, Ranking: ranking, EmitsRank: true}}
	}
	return logical.Window{Partition: w.Partition, Order: w.Order, Calls: logical.Map(calls, func(i int) *planv1.WindowCall { return s.windowCalls[i].call })}
}

// windowed applies the window functions, and returns the targets over their node.
func (s *selection) windowed(in *logical.Node) (*logical.Node, []*planv1.Expr) {
	results := map[int]int{}
	for _, calls := range s.byWindow() {
		columns := in.Columns()
		op := s.windowOperation(calls).Renumbered(func(i int) int { return logical.Intern(&columns, s.windowInputs[i]) })
		for place, i := range calls {
			results[firstWindowColumn+i] = len(columns) + place
		}
		in = logical.New(op, in.Select(columns))
		s.lastRank, _ = op.(logical.Top)
	}
	return in, logical.Renumber(s.targets, func(i int) int {
		if i < firstWindowColumn {
			return i
		}
		return results[i]
	})
}

// sortsByRank reports whether the first n rows of the result have ranks of at most n, so that LIMIT also limits the window function.
func (s *selection) sortsByRank(order []*planv1.SortKey) bool {
	ranking := s.ranking(logical.Range(len(s.windowCalls)))
	if ranking == 0 || len(s.rowCalls) > 0 {
		return false
	}
	w := s.windowCalls[0]
	if len(w.top.Partition) > 0 || len(s.stmt.DistinctClause) > 0 || len(order) == 0 {
		return false
	}
	if first, _ := logical.ColumnOf(s.targets[order[0].Column]); first == firstWindowColumn {
		return !order[0].Descending
	}
	if ranking != planv1.Ranking_RANKING_ROW_NUMBER { // tied rows have one rank, so further keys may choose among them
		order = order[:min(len(order), len(w.top.Order))]
	} else if s.stmt.LimitOption == ast.LimitOption_LIMIT_OPTION_WITH_TIES {
		return false
	}
	return slices.EqualFunc(order, w.top.Order, func(a, b *planv1.SortKey) bool {
		return a.Descending == b.Descending && a.NullsFirst == b.NullsFirst && logical.Equal(s.targets[a.Column], s.windowInputs[b.Column])
	})
}
