package holdfast

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// countOf names one count of an operator, other than those of its outputs.
type countOf int

const (
	countLate countOf = iota
	countLateEmitted
	countSkipped
	countDeadLettered
	countRevised
	countsOfOperator
)

// counts are the totals of the operators of a task. Only outputs are counted: what an operator takes is what others emit.
type counts struct {
	// values has all counts in one slice, so that undoing a record is one copy.
	values    []uint64
	operators []countedOperator
	outputs   []*countedOutput
	// read counts the records that the chain has taken in earlier runs, and ended those of the run in hand.
	read  uint64
	ended int
	// senders has, for an operator of another chain whose key selector runs here, the operator whose output it takes.
	senders map[string]string
}

// countedOperator is an operator of the chain. Its counts begin at an index.
type countedOperator struct {
	node  *node
	index int
}

// countedOutput is one output of an operator.
type countedOutput struct {
	from *node
	// to are the operators of the chain that take it.
	to    []*node
	index int
	// early has the record of each value that was emitted in the first step of the run, which is ahead of the cut. Such a value counts
	// once its record has ended.
	early []int
}

// operator returns where the counts of an operator begin, and adds it if it is new.
func (c *counts) operator(n *node) int {
	for _, o := range c.operators {
		if o.node == n {
			return o.index
		}
	}
	c.operators = append(c.operators, countedOperator{n, len(c.values)})
	c.values = append(c.values, make([]uint64, countsOfOperator)...)
	return len(c.values) - int(countsOfOperator)
}

// blamed returns the operator of the chain that a failure in the code of an operator counts for.
func (c *counts) blamed(uid string) countedOperator {
	for _, wanted := range []string{uid, c.senders[uid]} {
		if i := slices.IndexFunc(c.operators, func(o countedOperator) bool { return o.node.uid == wanted }); i >= 0 {
			return c.operators[i]
		}
	}
	return c.operators[0]
}

// counting wraps what takes the values of an output. direct is as in opener.
func counting[T any](t *task, from *node, to []*node, direct bool, emit func(T) error) func(T) error {
	c := &t.counts
	for _, n := range append([]*node{from}, to...) {
		c.operator(n)
	}
	o := &countedOutput{from: from, to: to, index: len(c.values)}
	c.values, c.outputs = append(c.values, 0), append(c.outputs, o)
	if direct {
		index := o.index
		return func(v T) error {
			c.values[index]++
			return emit(v)
		}
	}
	return func(v T) error {
		o.early = append(o.early, t.record)
		return emit(v)
	}
}

// forget drops the early values of a record whose first step is repeated.
func (c *counts) forget(record int) {
	for _, o := range c.outputs {
		o.early = slices.DeleteFunc(o.early, func(r int) bool { return r == record })
	}
}

// endedEarly counts the early values of an output whose records have ended without failing.
func (c *counts) endedEarly(o *countedOutput, failed map[int]*slot.RecordError) uint64 {
	n, _ := slices.BinarySearch(o.early, c.ended)
	for _, record := range o.early[:n*min(len(failed), 1)] {
		if failed[record] != nil {
			n--
		}
	}
	return uint64(n)
}

// endRun adds what the run in hand has counted.
func (c *counts) endRun(failed map[int]*slot.RecordError) {
	for _, o := range c.outputs {
		c.values[o.index] += c.endedEarly(o, failed)
		o.early = o.early[:0]
	}
	c.read, c.ended = c.read+uint64(c.ended), 0
}

// totals returns those of all operators, the head of the chain first. failed has the failed records of the current run.
func (c *counts) totals(failed map[int]*slot.RecordError) []*holdfastv1.OperatorTotals {
	all, of := make([]*holdfastv1.OperatorTotals, len(c.operators)), map[*node]*holdfastv1.OperatorTotals{}
	for i, o := range c.operators {
		v := c.values[o.index:]
		all[i] = &holdfastv1.OperatorTotals{
			OperatorUid: o.node.uid, Late: v[countLate], LateEmitted: v[countLateEmitted], Skipped: v[countSkipped], DeadLettered: v[countDeadLettered], Revised: v[countRevised],
		}
		of[o.node] = all[i]
	}
	all[0].RecordsIn = c.read + uint64(c.ended)
	for _, o := range c.outputs {
		n := c.values[o.index] + c.endedEarly(o, failed)
		of[o.from].RecordsOut += n
		for _, to := range o.to {
			of[to].RecordsIn += n
		}
	}
	for i, o := range c.operators {
		if t := all[i]; o.node.writes {
			if t.RecordsOut = t.GetRecordsIn(); i == 0 { // further down, the undo has taken failed records out
				t.RecordsOut -= t.GetSkipped() + t.GetDeadLettered()
			}
		}
	}
	return all
}
