package rounds

import (
	"math"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// heldCause takes the place of a timer's index for the results of values that a join has held in memory. A join holds values only in
// jobs that undo nothing, so the index is needed only to describe a failure.
const heldCause = math.MaxInt32

// heldInRounds releases the held values of a join in rounds of their own. It implements slot.Due.
type heldInRounds struct {
	slot.Due
	task *task
	op   *chain.Operator
}

// Release implements slot.Due.
func (h heldInRounds) Release(through int64) (last int64, _ error) {
	err := h.task.fire(h.op, make([]workingcopy.Timer, 1), slot.EventTime, func(_, to int) (_ int, err error) {
		h.task.Resume(heldCause, chain.Envelope{})
		last, err = h.Due.Release(through)
		return to, err
	})
	return last, err
}

// releaseBefore releases the operator's held values that precede an event timer, within the round of that timer.
func (t *task) releaseBefore(op *chain.Operator, timer int64) error {
	for timer > math.MinInt64 {
		if at, found := op.Held.Next(); !found || at >= timer {
			break
		}
		t.Resume(heldCause, chain.Envelope{})
		if _, err := op.Held.Release(timer - 1); err != nil {
			return err
		}
	}
	return nil
}

// nameHeld describes the failure of a held value's result, as far as the key is known.
func (f *rowFailure) nameHeld(op *chain.Operator, e *slot.RecordError) *slot.RecordError {
	if f.key == nil {
		return e
	}
	return chain.Firing{Timer: chain.Timer{Timestamp: f.time}, Key: string(f.key)}.Name(op, e)
}
