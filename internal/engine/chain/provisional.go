package chain

import (
	"fmt"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file works out from the graph where results can be provisional, and which operators handle the withdrawals of such results
// (rules U1 and U6 of docs/internals/model/README.md).

// mostLag is the largest lag that an operator's data time can have, in ms. The summed allowed lateness of several operators is
// capped at this value.
const mostLag = 1 << 60

// closesByEventTime reports whether the operator is an event-time window or window join.
func (n *Node) closesByEventTime() bool {
	w := n.Definition().GetWindows()
	return w != nil && w.GetCount() == 0 && !w.GetProcessingTime()
}

func (n *Node) is(kind holdfastv1.OperatorKind) bool { return n.Definition().GetKind() == kind }

// isStateless reports whether the operator is a function whose output keeps the stamps of its input.
func (n *Node) isStateless() bool {
	return len(n.Inputs) > 0 && !n.Keyed() && !n.Opaque && n.Sink == nil && n.Elsewhere == nil && !n.Attached
}

// passesOn reports whether the stamps and withdrawals of an input are passed on to the operator's output.
func (n *Node) passesOn(in *Edge) bool {
	return n.isStateless() || n.is(holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN) && !in.Table
}

// takesWithdrawals reports whether the operator can undo the effect of a value.
func (n *Node) takesWithdrawals() bool {
	return n.finalizes() || n.upserts() || n.closesByEventTime() || n.Definition() != nil && n.Definition().GetWindows() == nil
}

// upserts reports whether the operator is a sink that writes rows by their keys.
func (n *Node) upserts() bool { return !n.takesLetters() && hasKey(n.SinkConnector()) }

// HasProvisionalInput reports whether provisional values can reach the operator.
func (n *Node) HasProvisionalInput() bool {
	return slices.ContainsFunc(n.Inputs, func(in Edge) bool { return in.provisional })
}

// emitsProvisional reports whether an output of the operator can have provisional values. The operator's inputs must have been
// planned.
func (n *Node) emitsProvisional(side bool) bool {
	switch {
	case side && n.Definition() != nil: // late records
		return false
	case n.closesByEventTime(), n.is(holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF), n.is(holdfastv1.OperatorKind_OPERATOR_KIND_BUILT_IN):
		return true
	case n.is(holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN):
		return n.Definition().GetLeftOuter() || n.HasProvisionalInput()
	}
	return slices.ContainsFunc(n.Inputs, func(in Edge) bool { return in.provisional && n.passesOn(&in) })
}

// dropsStamps reports whether the operator must remove the stamps from an output, because the operator's input can be provisional
// but the output cannot. `side` selects the side outputs instead of the main output.
func (n *Node) dropsStamps(side bool) bool {
	return n.HasProvisionalInput() && !n.emitsProvisional(side)
}

// needsStamps reports whether an input carries stamps and withdrawals. The node may be a placeholder for an operator that another
// program runs.
func (n *Node) needsStamps(input int) bool { return input < len(n.Inputs) && n.Inputs[input].stamped }

// Stamps reports whether an operator downstream needs the stamps of this operator's results.
func (op *Operator) Stamps() bool {
	return op.Runtime != nil && op.Runtime.Withdraws() && slices.ContainsFunc(op.graph.Nodes, func(n *Node) bool {
		return slices.ContainsFunc(n.Inputs, func(in Edge) bool { return in.From == op.Node && in.stamped })
	})
}

// KnowsWithdrawals reports whether the program's client supports withdrawals. If not, the program's operators must declare no state
// for withdrawals.
func (op *Operator) KnowsWithdrawals() bool { return op.graph.Withdrawals }

// MayBeProvisional reports whether the values of a stream can be provisional. Before the job is planned, it assumes that every
// function without keys is stateless.
func (s *Stream[T]) MayBeProvisional() bool {
	for _, n := range s.Graph.Nodes {
		s.Graph.markProvisional(n)
	}
	return s.Graph.Withdrawals && slices.ContainsFunc(s.Parts, func(p Part[T]) bool { return p.out.Node.emitsProvisional(p.out.side) })
}

func (g *Graph) markProvisional(n *Node) {
	for i := range n.Inputs {
		in := &n.Inputs[i]
		in.provisional = g.Withdrawals && in.From.emitsProvisional(in.side)
	}
}

// planWithdrawals notes which inputs of an operator are provisional, and how far the operator's data time lags. The inputs must
// have been planned.
func (g *Graph) planWithdrawals(n *Node) {
	if !g.Withdrawals {
		return
	}
	g.markProvisional(n)
	for _, in := range n.Inputs {
		if !in.Table || !n.is(holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN) {
			n.lag = max(n.lag, min(in.From.lag+g.ownLag(in.From), mostLag))
		}
		if n.finalizes() && n.MaxParallel == 0 { // it may share its chain, and so its key groups, with a keyed operator
			n.MaxParallel = in.From.keyGroups()
		}
	}
	for _, sink := range g.Nodes {
		if n.Source != nil && n.Source.FollowsSink != "" && sink.UID == n.Source.FollowsSink {
			n.lag = sink.lag
		}
	}
	if d := n.Definition(); d != nil {
		d.Withdraws = true
		d.DataTimeLagMs = uint64(n.lag)
	}
}

// keyGroups returns the max parallelism that the program has set for the last keyed operator up to this one, or 0.
func (n *Node) keyGroups() int {
	if n.Keyed() || len(n.Inputs) == 0 {
		return n.MaxParallel
	}
	return n.Inputs[0].From.keyGroups()
}

// ownLag returns how long the operator may still change a result after data time has passed that result, in ms.
func (g *Graph) ownLag(n *Node) int64 {
	lag := int64(min(n.Definition().GetAllowedLatenessMs(), mostLag))
	if n.Definition().GetWindows().GetGapMs() > 0 && n.closesByEventTime() && (!g.StrictTime || n.HasProvisionalInput()) {
		lag++ // a value right after a session's last millisecond still joins the session
	}
	return lag
}

// OwnLag returns how long the operator may still change a result after data time has passed that result, in ms.
func (op *Operator) OwnLag() int64 { return op.graph.ownLag(op.Node) }

// routeWithdrawals marks the edges that must carry stamps because a downstream operator needs the stamps. Such operators include
// count windows and processing-time windows, which use stamps to tell a new result from a revision that has passed through a keyed
// function.
func (g *Graph) routeWithdrawals() {
	needed := map[*Node]bool{}
	for _, n := range slices.Backward(g.Nodes) {
		for i := range n.Inputs {
			in := &n.Inputs[i]
			in.stamped = in.provisional && (n.takesWithdrawals() || n.Definition() != nil || n.passesOn(in) && needed[n])
			needed[in.From] = needed[in.From] || in.stamped
		}
	}
}

// ProvisionalNotice returns a warning about the first operator that can get provisional results and cannot take them back, or "". In
// strict time only lateness and early results make results provisional.
func (g *Graph) ProvisionalNotice() string {
	early := slices.ContainsFunc(g.Nodes, func(n *Node) bool { return n.Definition().GetEarlyResultsMs() > 0 })
	for _, n := range g.Nodes {
		if !n.HasProvisionalInput() || n.isStateless() || n.takesWithdrawals() || n.Sink != nil || g.StrictTime && n.lag == 0 && !early {
			continue
		}
		return fmt.Sprintf("operator %q gets results of a window or a join that may be revised later, and sees each version as a new value. "+
			"To give it each result once, put final() before it", n.UID)
	}
	return ""
}
