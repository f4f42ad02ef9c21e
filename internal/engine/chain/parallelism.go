package chain

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// MaxParallelism is the highest parallelism that nodes accept, as in Flink.
const MaxParallelism = 1 << 15

// CheckRange returns an error unless n is within the given bounds, inclusive. `what` names the number in the message.
func CheckRange(what string, n, least, most int) error {
	switch {
	case n < least:
		return fmt.Errorf("%s must be at least %d, got %d", what, least, n)
	case n > most:
		return fmt.Errorf("%s must be at most %d, got %d", what, most, n)
	}
	return nil
}

// ParallelismOf returns the number of subtasks with which an operator starts.
func (g *Graph) ParallelismOf(n *Node) int {
	if n.Ends && len(n.Inputs) > 0 {
		return g.ParallelismOf(n.Inputs[0].From)
	}
	if n.Leads {
		return cmp.Or(n.Parallelism, g.parallelismBehind(n))
	}
	return cmp.Or(n.Parallelism, max(g.Parallelism, 1)) // with AutoParallelism, the parallelism begins at 1
}

// isAuto reports whether the cluster chooses the parallelism of an operator.
func (g *Graph) isAuto(n *Node) bool {
	if n.Ends && len(n.Inputs) > 0 {
		return g.isAuto(n.Inputs[0].From)
	}
	return n.Parallelism == 0 && g.Parallelism == AutoParallelism
}

// OwnParallelism returns the uids of the operators whose parallelism the program has set explicitly.
func (g *Graph) OwnParallelism() (uids []string) {
	for _, n := range g.Nodes {
		of := n
		for of.Ends && len(of.Inputs) > 0 {
			of = of.Inputs[0].From
		}
		if of.Parallelism != 0 {
			uids = append(uids, n.UID)
		}
	}
	return uids
}

// parallelismBehind returns the parallelism of the first operator after n whose parallelism is set explicitly.
func (g *Graph) parallelismBehind(n *Node) int {
	for _, next := range g.Nodes {
		if !next.Ends && slices.ContainsFunc(next.Inputs, func(in Edge) bool { return in.From == n }) {
			return g.ParallelismOf(next)
		}
	}
	return g.Parallelism
}

// SetNumber checks the parallelism or the max parallelism of an operator, and calls `set` to store the value.
func (g *Graph) SetNumber(n *Node, what string, value int, set func(*Node)) {
	if n == nil {
		g.Problem(errors.New("the " + what + " applies to one operator: set it before Union, Rebalance, Broadcast and PartitionCustom, or after the next function"))
		return
	}
	g.Problem(CheckRange("the "+what+" of operator \""+n.UID+"\"", value, 1, MaxParallelism))
	set(n)
}

// isParallel reports whether an operator may have several subtasks.
func (g *Graph) isParallel(n *Node) bool { return g.ParallelismOf(n) > 1 || g.isAuto(n) }

// HasExchange reports whether records are expected to move between the subtasks of this program.
func (g *Graph) HasExchange() bool {
	if slices.ContainsFunc(g.Nodes, func(n *Node) bool { return n.Attached }) {
		return false // the other ends of its edges are in the job's program
	}
	heads := g.heads(g.isParallel)
	return slices.ContainsFunc(g.Nodes, func(n *Node) bool { return len(n.Inputs) > 0 && heads[n] == n })
}

// checkCrossing rejects types that may have to cross an edge between subtasks but cannot be encoded. The nodes decide the chains
// (docs/internals/exchange.md). checkCrossing only predicts the chains, in order to fail early.
func (g *Graph) checkCrossing() error {
	heads, errs := g.heads(g.isParallel), []error(nil)
	for _, n := range g.Nodes {
		for i := range n.Inputs {
			in := &n.Inputs[i]
			if heads[n] != n || in.check == nil {
				continue
			}
			if err := in.check(); err != nil {
				errs = append(errs, fmt.Errorf("the output of operator %q cannot be sent to the subtasks of %q: %w; "+
					"change the type, or set a serializer with DataStream.Returns", in.From.UID, n.UID, err))
			}
		}
	}
	return errors.Join(errs...)
}

// `heads` maps each operator to the first operator of its chain. The function `apart` reports whether an operator with keyed input
// has several subtasks, and therefore starts a chain.
func (g *Graph) heads(apart func(*Node) bool) map[*Node]*Node {
	heads := map[*Node]*Node{}
	for _, n := range g.Nodes {
		heads[n] = n
		if len(n.Inputs) == 0 {
			continue
		}
		head := heads[n.Inputs[0].From]
		for i := range n.Inputs {
			in := &n.Inputs[i]
			chained := in.partitioning == holdfastv1.Partitioning_PARTITIONING_FORWARD || in.keyed()
			byKey := in.partitioning == holdfastv1.Partitioning_PARTITIONING_HASH && apart(n) || n.apart() || n.Elsewhere != nil || in.From.Elsewhere != nil
			if !chained || byKey || heads[in.From] != head || g.ParallelismOf(in.From) != g.ParallelismOf(n) {
				head = n
			}
		}
		heads[n] = head
	}
	return heads
}
