package chain

import "slices"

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
			case in.Table || hasKey(n.SinkConnector()) || n.Declares.GetProperties()[keyProperty] != "":
				return true
			case !in.keyed() && !n.Events && n.Declares == nil:
				reached[n] = true
			}
		}
	}
	return false
}
