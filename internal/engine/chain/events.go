package chain

import (
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TakesEvents reports whether the program has declared all values that reach the operator to be events. The table of a join causes no values.
func (n *Node) TakesEvents() bool {
	hasRows := func(in Edge) bool { return !in.Table && !in.From.Events && !in.From.TakesEvents() }
	return len(n.Inputs) > 0 && n.Declares == nil && !slices.ContainsFunc(n.Inputs, hasRows)
}

// feedsRows reports whether the values of an operator become rows that are kept by key: in the table of a join, in a sink with a key, or in
// a keyed input of a query. Only functions without keys may be in between.
func (g *Graph) feedsRows(from *Node) bool {
	reached := map[*Node]bool{from: true}
	for _, n := range g.Nodes {
		for _, in := range n.Inputs {
			switch {
			case !reached[in.From]:
			case n.keepsRows(in):
				return true
			case !in.keyed() && !n.Events && n.Declares == nil:
				reached[n] = true
			}
		}
	}
	return false
}

func (n *Node) keepsRows(in Edge) bool {
	return in.Table || hasKey(n.SinkConnector()) || n.Declares.GetProperties()[keyProperty] != ""
}

// TestOutput begins the uid of a function that stands for a sink in a program's test.
const TestOutput = "holdfasttest-output-"

// IsApplied reports whether the changes of an operator reach a consumer that keeps rows by key, or any sink or query as they are.
func (g *Graph) IsApplied(from *Node) bool {
	reached, unconverted := map[*Node]bool{from: true}, map[*Node]bool{from: true}
	for _, n := range g.Nodes {
		for _, in := range n.Inputs {
			if !reached[in.From] || n.Events {
				continue
			}
			asTheyAre := unconverted[in.From] && !slices.Contains(in.functions, holdfastv1.FunctionKind_FUNCTION_KIND_MAP)
			if n.keepsRows(in) || asTheyAre && (n.Sink != nil || n.Declares != nil || strings.HasPrefix(n.UID, TestOutput)) {
				return true
			}
			reached[n], unconverted[n] = true, unconverted[n] || asTheyAre
		}
	}
	return false
}
