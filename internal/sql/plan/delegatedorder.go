package plan

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// ranked returns the rows of a node that a top needs, each with its dense rank in the database's order.
func (r *rewriter) ranked(in *logical.Node, top *planv1.Top) *logical.Node {
	if in.HasEventTime() && onlyAppends(r.output) { // the ranks never become final
		r.reject(refusal.Unsupported(r.output.Offset, "an order that only the database knows, for rows with event time and an append-only target,",
			`add COLLATE "C" to order by bytes`))
	}
	d := r.newDelegate()
	d.Top = top
	return logical.New(logical.Delegate{Delegate: d}, in)
}

// delegateOrder makes a top or a window sort by the database's ranks, if the nodes do not know its order.
func (r *rewriter) delegateOrder(n *logical.Node) *logical.Node {
	in := n.Inputs[0]
	byRank := []*planv1.SortKey{{Column: uint32(in.Width()), Type: value.TypeOf(planv1.Kind_KIND_INT8)}}
	var needed *planv1.Top
	var op logical.Op
	if w, ok := n.Op.(logical.Window); ok {
		needed = &planv1.Top{Partition: w.Partition, Order: w.Order}
		w.Order = byRank
		op = w
	} else {
		top := proto.CloneOf(n.Op.(logical.Top).Top)
		needed = &planv1.Top{Partition: top.Partition, Order: top.Order, Ranking: top.Ranking, Limit: top.Limit}
		top.Order = byRank
		op = logical.Top{Top: top}
	}
	session, _ := value.NewSession(r.script.Session) // the binder has checked it
	isUnknown := func(k *planv1.SortKey) bool { return expr.CheckOrder(session, k.Type) != nil }
	hasRows := func(k *planv1.SortKey) bool { return !catalog.CanSend(k.Type) }
	forced := r.script.Delegation.Everything && logical.Is[logical.Top](n) && len(needed.Order) > 0
	switch unknown, unsendable := slices.ContainsFunc(needed.Order, isUnknown), slices.ContainsFunc(needed.Order, hasRows); {
	case unknown && unsendable:
		r.reject(refusal.Unsupported(-1, "ordering both by a row and in an order that only the database knows", "order by the row's fields"))
	case unknown, forced && !unsendable:
		return withoutAnswers(logical.New(op, r.ranked(in, needed)), in.Width(), 1)
	}
	return n
}

// isDelegatedExtreme reports whether a call is a min or max to which the binder has given the database's order.
func isDelegatedExtreme(c *planv1.AggregateCall) bool {
	_, ok := expr.Extreme(c)
	return ok && len(c.Order) > 0
}

// delegateExtremes gives each such call only the first value of each group, in a further row. All other calls see a null in that row.
func (r *rewriter) delegateExtremes(n *logical.Node) *logical.Node {
	op, in := n.Op.(logical.Aggregate), n.Inputs[0]
	if !slices.ContainsFunc(op.Calls, isDelegatedExtreme) {
		return n
	}
	keys := in.Columns()[:op.Keys]
	arguments := logical.Map(op.Calls, func(c *planv1.AggregateCall) *planv1.Expr {
		if c.Column == nil {
			return logical.True()
		}
		return in.Column(int(*c.Column))
	})
	nulls := logical.Map(arguments, func(e *planv1.Expr) *planv1.Expr { return logical.Null(e.Type) })
	var branches []*logical.Node
	op.Calls = logical.Map(op.Calls, proto.CloneOf)
	for i, c := range op.Calls {
		c.Column = new(uint32(op.Keys + i))
		c.ArgumentType = cmp.Or(c.ArgumentType, arguments[i].Type)
		if !isDelegatedExtreme(c) {
			continue
		}
		first := r.firstValues(in.Where(logical.Apply("is not null", arguments[i])).Select(append(slices.Clip(keys), arguments[i])), c.Order[0])
		row := slices.Concat(keys, nulls)
		row[op.Keys+i] = first.Column(op.Keys)
		branches = append(branches, first.Select(row))
		arguments[i] = nulls[i]
		c.Order = nil
	}
	rest := in.Select(slices.Concat(keys, arguments))
	return logical.New(op, logical.UnionOf(rest.Types, append(branches, rest)...))
}

// firstValues returns the first value of a node's last column for each group of the other columns. It sets the column of `order`.
func (r *rewriter) firstValues(in *logical.Node, order *planv1.SortKey) *logical.Node {
	order.Column = uint32(in.Width() - 1)
	top := firstRowOf(in, logical.Range(in.Width()-1))
	top.Order = []*planv1.SortKey{order}
	return r.ranked(in, top)
}
