package bind

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Only the database knows in which order it reads rows. So a function whose result depends on that order is not inlined (rule Q176).

// InliningRules is the edition of the rules by which a plan has inlined queries. Release 0.6.0 has none, and may have inlined wrongly.
const InliningRules = 1

// checkOrdered refuses a construct below a function if the order of its input is open.
func (s scope) checkOrdered(isOpen bool, construct string, offset int32) error {
	return forbid(isOpen && s.env.call != nil, offset, construct+" without ORDER BY in a function", "add ORDER BY")
}

// choosesAnyRows reports whether a limit without an order can change the values that a selection returns.
func (s *selection) choosesAnyRows(q *query) bool {
	if s.env.call == nil || s.env.needsNoColumns || len(q.order) > 0 {
		return false
	}
	found := (&prover{}).settle(q.node, nil)
	return slices.Contains(found.columns[:len(q.names)], false)
}

// findings says what all rows of a node have in common, for given parameters.
type findings struct {
	columns []bool
	// isSingle is set if the node has at most one row.
	isSingle bool
}

// An equality holds for all rows that matter. Without `to`, the column is known to have only one value.
type equality struct{ of, to *planv1.Expr }

// A prover finds the columns that keys and equalities determine. It gives up after maxProofSteps nodes.
type prover struct{ steps int }

const maxProofSteps = 2000

// settle examines those rows of a node for which some equalities hold.
func (p *prover) settle(n *logical.Node, known []equality) findings {
	found := findings{columns: make([]bool, n.Width())}
	found.close(n, known)
	p.steps++
	if p.steps <= maxProofSteps {
		p.examine(n, known, &found)
	}
	for i := range found.columns {
		found.columns[i] = found.columns[i] || found.isSingle
	}
	found.close(n, known)
	return found
}

// examine adds what follows from the operation of a node. It proves nothing of an operation that it does not know.
func (p *prover) examine(n *logical.Node, known []equality, found *findings) {
	scan, isScan := n.Op.(logical.Scan)
	values, isValues := n.Op.(logical.Values)
	groups, isAggregate := n.Op.(logical.Aggregate)
	top, isTop := n.Op.(logical.Top)
	switch {
	case isScan:
		found.isSingle = found.hasKey(scan, scan.Table.Key) || found.hasKey(scan, scan.Table.PrimaryKey)
	case isValues:
		found.isSingle = len(values.Rows) <= 1
	case isAggregate:
		found.take(p.settle(n.Inputs[0], found.within(n, known, 0, groups.Keys)), 0, groups.Keys)
		found.isSingle = !slices.Contains(found.columns[:groups.Keys], false)
	case logical.Is[logical.Project](n):
		p.examineProjection(n, known, found)
	case logical.Is[logical.Join](n):
		p.examineJoin(n, known, found)
	case isTop, logical.Is[logical.Filter](n), logical.Is[logical.Window](n), logical.Is[logical.Named](n):
		width := n.Inputs[0].Width()
		in := p.settle(n.Inputs[0], append(found.within(n, known, 0, width), equalitiesOf(n.Exprs)...))
		found.take(in, 0, width)
		found.isSingle = in.isSingle || isTop && found.keepsOne(top.Top)
	}
}

func (p *prover) examineProjection(n *logical.Node, known []equality, found *findings) {
	below := logical.Map(known, func(e equality) equality {
		return e.rewritten(func(all []*planv1.Expr) []*planv1.Expr { return logical.Substitute(all, n.Exprs) })
	})
	in := p.settle(n.Inputs[0], below)
	found.isSingle = in.isSingle
	for i, e := range n.Exprs {
		found.columns[i] = found.columns[i] || in.determines(e)
	}
}

// examineJoin looks at the left side twice, because the right one may determine it. The conditions of a left join determine only a partner.
func (p *prover) examineJoin(n *logical.Node, known []equality, found *findings) {
	width, isLeftJoin := n.Inputs[0].Width(), n.Outer()[0]
	if n.Outer()[1] {
		return
	}
	all := slices.Concat(known, equalitiesOf(n.Exprs))
	if !isLeftJoin {
		known = all
		found.close(n, known)
	}
	left := p.settle(n.Inputs[0], found.within(n, known, 0, width))
	found.take(left, 0, width)
	if isLeftJoin && !left.isSingle {
		return
	}
	right := p.settle(n.Inputs[1], found.within(n, all, width, n.Width()))
	found.take(right, width, n.Width()-width)
	if !left.isSingle {
		left = p.settle(n.Inputs[0], found.within(n, known, 0, width))
		found.take(left, 0, width)
	}
	found.isSingle = left.isSingle && right.isSingle
}

// equalitiesOf returns each equality among some conditions, in both directions.
func equalitiesOf(conditions []*planv1.Expr) (all []equality) {
	for _, e := range conditions {
		if left, right, nullsMatch, ok := expr.Equality(e); ok && !nullsMatch {
			all = append(all, equality{left, right}, equality{right, left})
		} else if expr.Name(e) == "and" {
			all = append(all, equalitiesOf(logical.Arguments(e))...)
		}
	}
	return all
}

func (e equality) rewritten(rewrite func([]*planv1.Expr) []*planv1.Expr) equality {
	if e.to == nil {
		return equality{of: rewrite([]*planv1.Expr{e.of})[0]}
	}
	both := rewrite([]*planv1.Expr{e.of, e.to})
	return equality{both[0], both[1]}
}

// determines reports whether an expression, which may be nil, has the same value in all rows.
func (s *findings) determines(e *planv1.Expr) bool {
	return e == nil || !slices.ContainsFunc(logical.Used(e), func(column int) bool { return !s.columns[column] })
}

// close adds the columns that are equal to determined values.
func (s *findings) close(n *logical.Node, known []equality) {
	for grows := true; grows; {
		grows = false
		for _, e := range known {
			if i := logical.ColumnIn(n, e.of); i >= 0 && !s.columns[i] && s.determines(e.to) {
				s.columns[i] = true
				grows = true
			}
		}
	}
}

// within returns what is known of the columns from `first` to before `end`, for an input that begins with these.
func (s *findings) within(n *logical.Node, known []equality, first, end int) (part []equality) {
	closed := findings{columns: slices.Clone(s.columns)}
	closed.close(n, known)
	for i := first; i < end; i++ {
		if closed.columns[i] {
			part = append(part, equality{of: expr.Column(i-first, n.Types[i])})
		}
	}
	isOutside := func(column int) bool { return column < first || column >= end }
	for _, e := range known {
		if e.to != nil && !slices.ContainsFunc(logical.Used(e.of, e.to), isOutside) {
			part = append(part, e.rewritten(func(all []*planv1.Expr) []*planv1.Expr { return logical.Shift(all, -first) }))
		}
	}
	return part
}

// take adds the first `count` columns of an input, which the node has from `first` on.
func (s *findings) take(in findings, first, count int) {
	for i, isSettled := range in.columns[:count] {
		s.columns[first+i] = s.columns[first+i] || isSettled
	}
}

func (s *findings) hasKey(scan logical.Scan, key []uint32) bool {
	return len(key) > 0 && !slices.ContainsFunc(key, func(column uint32) bool {
		i := slices.Index(scan.Picks, int(column))
		return i < 0 || !s.columns[i]
	})
}

func (s *findings) keepsOne(top *planv1.Top) bool {
	isOpen := func(k *planv1.SortKey) bool { return !s.columns[k.Column] }
	return top.Ranking == planv1.Ranking_RANKING_ROW_NUMBER && top.GetLimit() == top.Offset+1 && !slices.ContainsFunc(top.Partition, isOpen)
}

// isReader reports whether a use stands for a table below an inlined function.
func isReader(use *planv1.Use) bool { return use.Kind == planv1.UseKind_USE_KIND_READER }

// MayBeInlinedWrongly reports whether the assumptions of a plan, which may be nil, show a function that was inlined by earlier rules.
func MayBeInlinedWrongly(a *planv1.Assumptions) bool {
	return a.GetInliningRules() < InliningRules && slices.ContainsFunc(a.GetUses(), isReader)
}
