package relational

import (
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// A chain counts what it cannot spill on its meter: computed values, wide rows, and whole partitions and groups (rule Q28).

const (
	// meterStep is how far the meter may rise before the host hears of that.
	meterStep = 256 << 10
	// A row of wideRow bytes or more counts wideCopies times while an edge or an operator works on it: as a key, encoded, and in a buffer.
	wideRow, wideCopies = 64 << 10, 3
)

// account reports the chain's memory to the host. A refusal stays with the chain, so that it is never taken for the failure of a row.
func (c *Chain) account() error {
	need := c.meter.Used + c.retained
	if buffered, share := c.Bytes(), c.host.BufferBytes(); buffered > share { // the host counts buffers only while they fit
		need += buffered
	}
	if err := c.host.Need(need); err != nil {
		c.fatal = err
	}
	c.meter.Granted = c.meter.Used + meterStep
	return c.fatal
}

// useWide counts the copies of a wide row, or of a batch. One copy stays counted, because scratch buffers never shrink. `widest` is the
// caller's largest size so far.
func (c *Chain) useWide(size int, widest *int) error {
	if size > *widest {
		c.retained += size - *widest
		*widest = size
	}
	return c.meter.Use((wideCopies - 1) * size)
}

// detach returns a copy of a row that refers to no larger row or record.
func detach(row value.Row) value.Row {
	detached := make(value.Row, len(row))
	for i, v := range row {
		detached[i] = v.Clone()
	}
	return detached
}

// collect computes a collection. The error is the collection's own, unless c.fatal is set.
func (c *Chain) collect(call *planv1.AggregateCall, all []expr.Copies) (value.Value, error) {
	defer c.meter.Restore(c.meter.Used)
	if err := c.meter.Use(expr.CollectBytes(call, all)); err != nil {
		return value.Value{}, err
	}
	return expr.Collect(call, all)
}

// paceWide is like `pace` for a value from the state, in a loop over a batch. Narrow values cannot add up to much there.
func (c *Chain) paceWide(size int) error {
	if size < batchBytes/batchRows {
		return nil
	}
	return c.pace(size)
}

// noteTexts takes the size of a row's texts. After long ones, rows share no slab until the next step, because one live row would keep
// the texts of all its dead neighbours alive.
func (c *Chain) noteTexts(size int) {
	if size > batchBytes/batchRows {
		c.values = slab[value.Value]{separate: true}
	}
}
