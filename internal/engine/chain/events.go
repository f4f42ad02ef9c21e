package chain

import "slices"

// TakesEvents reports whether the program has declared all values that reach the operator to be events. The table of a join causes no values.
func (n *Node) TakesEvents() bool {
	hasRows := func(in Edge) bool { return !in.Table && !in.From.Events && !in.From.TakesEvents() }
	return len(n.Inputs) > 0 && n.Declares == nil && !slices.ContainsFunc(n.Inputs, hasRows)
}
