// Package jobview derives display data from a job's description: the job's operator chains, and their throughput, load, lag and
// watermarks. The command line, the console and the REST API all use this package.
package jobview

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Graph lists the chains of a job, each after its inputs.
type Graph []*Chain

// Chain is a group of operators that run in the same subtasks. Flink calls such a group a vertex.
type Chain struct {
	Operators []*holdfastv1.Operator
	Shown     []*holdfastv1.Operator // the operators, excluding helpers; never empty
	Subtasks  []*holdfastv1.SubtaskDescription
	Inputs    []*Edge
	Outputs   int // the number of edges that leave the chain
	Flow
}

// Edge carries records from one chain to another.
type Edge struct {
	From, To     *Chain
	Partitioning holdfastv1.Partitioning
}

// Of returns the graph of a job.
func Of(d *holdfastv1.JobDescription) (g Graph) {
	heads, of := coordinator.ChainHeads(d.GetSpec().GetOperators()), map[string]*Chain{}
	for _, o := range d.GetSpec().GetOperators() {
		c := of[heads[o.GetUid()]]
		if c == nil {
			c = &Chain{}
			g = append(g, c)
		}
		of[o.GetUid()], c.Operators = c, append(c.Operators, o)
		for _, in := range o.GetInputs() {
			if from := of[in.GetOperatorUid()]; from != nil && from != c {
				from.Outputs++
				c.Inputs = append(c.Inputs, &Edge{from, c, in.GetPartitioning()})
			}
		}
	}
	for _, s := range d.GetSubtasks() {
		if c := of[s.GetOperatorUid()]; c != nil {
			c.Subtasks = append(c.Subtasks, s)
			c.add(s)
		}
	}
	g.fold()
	return g
}

// UID returns the uid of the chain's first operator, which also names the chain's subtasks.
func (c *Chain) UID() string { return c.Operators[0].GetUid() }

// Has reports whether an operator is in the chain.
func (c *Chain) Has(uid string) bool {
	return slices.ContainsFunc(c.Operators, func(o *holdfastv1.Operator) bool { return o.GetUid() == uid })
}

// ChainOf returns the chain of an operator, or nil.
func (g Graph) ChainOf(uid string) *Chain {
	if i := slices.IndexFunc(g, func(c *Chain) bool { return c.Has(uid) }); i >= 0 {
		return g[i]
	}
	return nil
}

// Total returns the rate and the lag of the job's sources, and the event time of the job's last chains. The event time of earlier
// chains is ignored, because an idle source may lag without holding anything back.
func (g Graph) Total() (f Flow) {
	for _, c := range g {
		if len(c.Inputs) == 0 {
			f.In = plus(f.In, c.In)
		}
		f.Lag = plus(f.Lag, c.Lag)
		if c.Outputs == 0 {
			f.Time.add(c.Time)
		}
	}
	return f
}

// Read returns how many records the job's sources have read, according to the given totals.
func (g Graph) Read(totals []*holdfastv1.OperatorTotals) (records int64) {
	for _, t := range totals {
		if g.Operator(t.GetOperatorUid()).GetSource() != nil {
			records += int64(t.GetRecordsIn())
		}
	}
	return records
}

// Cause follows a value of HeldBackBy upstream from subtask to subtask, and returns the split at the end of that path.
func (g Graph) Cause(heldBackBy string) string {
	return g.follow(heldBackBy, (*holdfastv1.SubtaskFlow).GetHeldBackBy)
}

// DataTimeCause is like Cause for a value of DataTimeHeldBackBy.
func (g Graph) DataTimeCause(heldBackBy string) string {
	return g.follow(heldBackBy, func(f *holdfastv1.SubtaskFlow) string { return cmp.Or(f.GetDataTimeHeldBackBy(), f.GetHeldBackBy()) })
}

func (g Graph) follow(heldBackBy string, next func(*holdfastv1.SubtaskFlow) string) string {
	by := map[string]string{}
	for _, c := range g {
		for _, s := range c.Subtasks {
			by[fmt.Sprintf("%s (%d)", s.GetOperatorUid(), s.GetIndex())] = next(s.GetFlow())
		}
	}
	for range g {
		heldBackBy = cmp.Or(by[heldBackBy], heldBackBy)
	}
	return heldBackBy
}

// Slowest returns the chain that others wait for: the busiest one that is not back-pressured itself.
// Each chain is judged by its busiest subtask. Slowest returns nil if no chain waits.
func (g Graph) Slowest() (found *Chain) {
	waits := false
	for _, c := range g {
		switch {
		case c.Busiest.GetFlow().GetBackpressuredMsPerSecond() >= BackpressuredMs:
			waits = true
		case c.IsBusy() && (found == nil || c.busyMs() > found.busyMs()):
			found = c
		}
	}
	if !waits {
		return nil
	}
	return found
}
