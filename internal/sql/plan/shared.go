package plan

import "github.com/holdfast-io/holdfast/internal/sql/logical"

// shareable wraps a node that may get further readers. Each of those must call AddReader.
func shareable(n *logical.Node, readers int) *logical.Node {
	return logical.New(logical.Shared{Readers: readers, Needed: new([]int)}, n)
}

// liftOverShared gives all readers of a shared node the same input. Without state there is nothing to share.
func (r *rewriter) liftOverShared(n *logical.Node, op logical.Shared) *logical.Node {
	if op.Readers < 2 || isStateless(n) {
		return r.lift(n.Inputs[0])
	}
	if r.shared[n] == nil {
		lower, upper := split(r.lift(n.Inputs[0]), nil)
		r.shared[n] = shareable(lower, op.Readers).Select(upper)
	}
	return r.shared[n]
}

func isStateless(n *logical.Node) bool {
	switch n.Op.(type) {
	case logical.Scan, logical.Values, logical.Filter, logical.Project, logical.Union, logical.Shared, logical.Expand:
		return every(n.Inputs, isStateless)
	case logical.Repeat, logical.Join, logical.Aggregate, logical.Top, logical.Window, logical.Lateral, logical.Named, logical.Hop,
		logical.Sessions, logical.Clock, logical.ClockRow, logical.Delegate, logical.AsOf:
	}
	return false
}

// narrowQuery prunes a whole query. The first pass only collects the columns that the readers of each shared node need.
func narrowQuery(n *logical.Node) *logical.Node {
	if n.Any(logical.Is[logical.Shared]) {
		narrow(n, logical.Range(n.Width()))
	}
	return narrow(n, logical.Range(n.Width()))
}

// earlyFacts derives the facts of a node that is not yet pruned.
func earlyFacts(n *logical.Node) *facts {
	return derive(n, logical.Map(n.Inputs, earlyFacts))
}
