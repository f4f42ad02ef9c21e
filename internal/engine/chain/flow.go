package chain

import (
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// This file describes the graph to package resultflow, whose findings are in Node.Flow.

func (n *Node) role() resultflow.Role {
	switch {
	case n.Definition() != nil:
		return resultflow.Defined
	case n.hold() != nil:
		return resultflow.Holding
	case n.takesLetters():
		return resultflow.DeadLetters
	case n.upserts():
		return resultflow.Upserting
	case n.Prints():
		return resultflow.Printing
	case len(n.Inputs) > 0 && !n.Keyed() && !n.Opaque && n.Sink == nil && n.Elsewhere == nil && !n.Attached:
		return resultflow.Stateless
	}
	return resultflow.Opaque
}

// upserts reports whether the operator is a sink that writes rows by their keys.
func (n *Node) upserts() bool { return !n.takesLetters() && hasKey(n.SinkConnector()) }

// planFlow works out what reaches an operator. Its inputs must have been planned.
func (g *Graph) planFlow(n *Node) {
	n.Flow = resultflow.Operator{Role: n.role(), Definition: n.Definition(), Hold: n.hold()}
	for _, in := range n.Inputs {
		n.Flow.Inputs = append(n.Flow.Inputs, resultflow.Input{From: &in.From.Flow, Side: in.side, Table: in.Table, Revisions: in.revisions})
	}
	if n.Source != nil && n.Source.FollowsSink != "" {
		if i := slices.IndexFunc(g.Nodes, func(sink *Node) bool { return sink.UID == n.Source.FollowsSink }); i >= 0 {
			n.Flow.Follows = &g.Nodes[i].Flow
		}
	}
	n.Flow.Plan(g.flowSettings())
}

func (g *Graph) flowSettings() resultflow.Settings {
	return resultflow.Settings{StrictTime: g.StrictTime}
}

// planWithdrawals plans the flow of an operator, and completes the settings that follow from it.
func (g *Graph) planWithdrawals(n *Node) {
	g.planFlow(n)
	for _, in := range n.Inputs {
		if n.hold() != nil && n.MaxParallel == 0 { // it may share its chain, and so its key groups, with a keyed operator
			n.MaxParallel = in.From.keyGroups()
		}
	}
	if d := n.Definition(); d != nil {
		d.Withdraws = true
		d.DataTimeLagMs = uint64(n.Flow.Lag)
	}
}

// keyGroups returns the max parallelism that the program has set for the last keyed operator up to this one, or 0.
func (n *Node) keyGroups() int {
	if n.Keyed() || len(n.Inputs) == 0 {
		return n.MaxParallel
	}
	return n.Inputs[0].From.keyGroups()
}

// routeWithdrawals works out what the consumers of each operator need, and marks the operators that wait for the data.
func (g *Graph) routeWithdrawals(described []*holdfastv1.Operator) {
	operators := make([]*resultflow.Operator, len(g.Nodes))
	for i, n := range g.Nodes {
		operators[i] = &n.Flow
	}
	resultflow.Route(operators, g.flowSettings())
	for i, o := range described {
		o.WaitsForData = operators[i].WaitsForData || resultflow.HasOwnTimers(o) && !g.StrictTime
	}
}

// dropsStamps reports whether the operator must remove the stamps from an output, because the operator's input can be provisional
// but the output cannot. `side` selects the side outputs instead of the main output.
func (n *Node) dropsStamps(side bool) bool {
	return n.Flow.HasProvisionalInput() && !n.Flow.EmitsProvisional(side)
}

// needsStamps reports whether an input carries stamps and withdrawals. The node may be a placeholder for an operator that another
// program runs.
func (n *Node) needsStamps(input int) bool {
	return input < len(n.Flow.Inputs) && n.Flow.Inputs[input].Stamped
}

// MayBeProvisional reports whether the values of a stream can be provisional. It is called while the graph is built, and assumes that
// every function without keys is stateless.
func (s *Stream[T]) MayBeProvisional() bool {
	g := s.Graph
	for _, n := range g.Nodes[g.planned:] {
		if n.Sink == nil {
			g.planFlow(n)
		}
	}
	g.planned = len(g.Nodes)
	return slices.ContainsFunc(s.Parts, func(p Part[T]) bool { return p.out.Node.Flow.EmitsProvisional(p.out.side) })
}

// HasEarlyResults reports whether any window emits early results.
func (g *Graph) HasEarlyResults() bool {
	return slices.ContainsFunc(g.Nodes, func(n *Node) bool { return n.Definition().GetEarlyResultsMs() > 0 })
}
