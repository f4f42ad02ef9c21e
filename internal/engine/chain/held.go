package chain

import (
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// OwnsValues reports whether the operator may keep its input values beyond their record. That is so if each value was decoded from an edge
// just for this operator, and if no record is ever undone.
func (op *Operator) OwnsValues() bool {
	rt := op.Runtime
	return rt != nil && rt.OperatorUID() == op.UID && len(rt.Inputs()) > 0 && !rt.CoPartitioned() && op.Task.Guard == nil
}

// RecordBytes returns the size that the current record had on its edge.
func (op *Operator) RecordBytes() int { return len(op.Task.Run.Value(op.Task.Record)) }

// UseEntries makes the key of the given entries the current key. There must be an entry for each state of the operator.
func (op *Operator) UseEntries(entries []workingcopy.Entry) {
	op.Current, op.Key = entries, entries[0].KeyBytes()
}

// Aside runs `code`, which works on held values as a timer would, and restores the current key afterwards. `code` must set *at to the
// timestamp of each value before it works on that value, so that a failure can name the value.
func (t *Timing) Aside(at *int64, code func() error) error {
	op, task := t.Op, t.Task
	current, key, firing := op.Current, op.Key, task.Firing
	defer func() { op.Current, op.Key, task.Firing = current, key, firing }()
	t.aside = op.Runtime.NewTimer(0, t.Watermark, nil, "")
	task.Firing = &t.aside
	return t.runUnit(code, func(e *slot.RecordError) *slot.RecordError {
		return Firing{Timer: Timer{Timestamp: *at}, Key: string(op.Key)}.Name(op, e)
	})
}
