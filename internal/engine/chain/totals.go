package chain

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Count selects one of an operator's counters.
type Count int

// The counts of an operator.
const (
	CountLate Count = iota
	CountLateEmitted
	countSkipped
	countDeadLettered
	CountRevised
	countWithdrawn
	CountUnmatched
	// countCombined counts the additional values that combined records represent, beyond the first value of each.
	countCombined
	countsOfOperator
)

// Counts holds the totals of a task's operators. Only outputs are counted; an operator's input is the sum of the outputs that it
// consumes.
type Counts struct {
	// `values` holds all counts in one slice, so that undoing a record takes a single copy.
	values    []uint64
	operators []countedOperator
	outputs   []*countedOutput
	// `read` counts the records that the chain has consumed in earlier runs. Ended counts the records of the current run.
	read  uint64
	Ended int
	// `withdrawals` counts the records that are withdrawals.
	withdrawals uint64
	// `senders` covers the operators of other chains whose key selectors run in this chain. It maps each such operator to the
	// operator in this chain that sends the values.
	senders map[string]string
}

// countedOperator is an operator of the chain, with the index at which the operator's counts begin.
type countedOperator struct {
	node  *Node
	index int
}

// countedOutput is one output of an operator.
type countedOutput struct {
	from *Node
	// `to` lists the operators of the chain that consume this output.
	to    []*Node
	index int
	// `early` holds the record index of each value that was emitted while the run was being collected. Collection can run ahead of
	// a checkpoint's cut, so such a value is counted only once the record that it came from has been fully processed.
	early []int
}

// `operator` returns the index at which the counts of n begin. It adds n if necessary.
func (c *Counts) operator(n *Node) int {
	for _, o := range c.operators {
		if o.node == n {
			return o.index
		}
	}
	c.operators = append(c.operators, countedOperator{n, len(c.values)})
	c.values = append(c.values, make([]uint64, countsOfOperator)...)
	return len(c.values) - int(countsOfOperator)
}

// `emitted` returns how many values an operator has emitted.
func (c *Counts) emitted(n *Node) (sum uint64) {
	for _, o := range c.outputs {
		if o.from == n {
			sum += c.values[o.index] + uint64(len(o.early))
		}
	}
	return sum
}

// AddOutput counts values that an operator with one output has emitted without the function from CountOutput.
func (c *Counts) AddOutput(from *Node, values int) {
	i := slices.IndexFunc(c.outputs, func(o *countedOutput) bool { return o.from == from })
	c.values[c.outputs[i].index] += uint64(values)
}

// `blamed` returns the operator of this chain to which a failure in the code of operator uid is attributed.
func (c *Counts) blamed(uid string) countedOperator {
	for _, wanted := range []string{uid, c.senders[uid]} {
		if i := slices.IndexFunc(c.operators, func(o countedOperator) bool { return o.node.UID == wanted }); i >= 0 {
			return c.operators[i]
		}
	}
	return c.operators[0]
}

// CountOutput wraps `emit` so that the values of an output are counted and can be sampled. `direct` is set if the output comes
// after a stage.
func CountOutput[T any](t *Task, from *Node, to []*Node, direct bool, emit func(T) error) func(T) error {
	c := &t.Counts
	for _, n := range append([]*Node{from}, to...) {
		c.operator(n)
	}
	o := &countedOutput{from: from, to: to, index: len(c.values)}
	c.values, c.outputs = append(c.values, 0), append(c.outputs, o)
	tap := t.Tap(from.UID)
	if t.Scheduler != nil {
		tap = new(probe.Tap) // only the program can show its values
	}
	sample := func(v T) error {
		tap.Add(probe.Record{Value: v, Timestamp: t.Timestamp()})
		return emit(v)
	}
	if direct {
		index := o.index
		return func(v T) error {
			c.values[index]++
			if tap.IsOpen() {
				return sample(v)
			}
			return emit(v)
		}
	}
	return func(v T) error {
		o.early = append(o.early, t.Record)
		if tap.IsOpen() {
			return sample(v)
		}
		return emit(v)
	}
}

// `forget` removes a record's entries from countedOutput.early, because the record is about to be collected again.
func (c *Counts) forget(record int) {
	for _, o := range c.outputs {
		o.early = slices.DeleteFunc(o.early, func(r int) bool { return r == record })
	}
}

// endedEarly returns the number of entries in o.early whose records completed without failing.
func (c *Counts) endedEarly(o *countedOutput, failed map[int]*slot.RecordError) uint64 {
	n, _ := slices.BinarySearch(o.early, c.Ended)
	for _, record := range o.early[:n*min(len(failed), 1)] {
		if failed[record] != nil {
			n--
		}
	}
	return uint64(n)
}

// endRun adds the counts of the current run.
func (c *Counts) endRun(failed map[int]*slot.RecordError) {
	for _, o := range c.outputs {
		c.values[o.index] += c.endedEarly(o, failed)
		o.early = o.early[:0]
	}
	c.read, c.Ended = c.read+uint64(c.Ended), 0
}

// `totals` returns the totals of all operators, starting with the head of the chain. `failed` holds the failed records of the
// current run.
func (c *Counts) totals(failed map[int]*slot.RecordError) []*holdfastv1.OperatorTotals {
	all, of := make([]*holdfastv1.OperatorTotals, len(c.operators)), map[*Node]*holdfastv1.OperatorTotals{}
	for i, o := range c.operators {
		v := c.values[o.index:]
		all[i] = &holdfastv1.OperatorTotals{
			OperatorUid: o.node.UID, Late: v[CountLate], LateEmitted: v[CountLateEmitted], Skipped: v[countSkipped], DeadLettered: v[countDeadLettered], Revised: v[CountRevised],
			Withdrawn: v[countWithdrawn], Unmatched: v[CountUnmatched],
		}
		of[o.node] = all[i]
	}
	all[0].RecordsIn = c.read + uint64(c.Ended) + c.values[countCombined] - c.withdrawals
	for _, o := range c.outputs {
		n := c.values[o.index] + c.endedEarly(o, failed)
		of[o.from].RecordsOut += n
		for _, to := range o.to {
			of[to].RecordsIn += n
		}
	}
	for i, o := range c.operators {
		if t := all[i]; o.node.Sink != nil && !o.node.takesLetters() {
			t.RecordsOut = t.GetRecordsIn()
			if i == 0 { // for later operators, the undo has already removed failed records
				t.RecordsOut -= t.GetSkipped() + t.GetDeadLettered()
			}
		}
	}
	return all
}
