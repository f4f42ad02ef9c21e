package chain

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// CountLate counts the current record as late, and reports the first late record to the user. to names the side output that gets
// the record, or is empty if the record is dropped.
func (op *Operator) CountLate(to string) {
	count, fate := countLate, "It is left out"
	if to != "" {
		count, fate = countLateEmitted, "It goes to the side output "+to
	}
	op.Count(count)
	op.Runtime.CountLate()
	if op.Runtime.Noticed(op.UID, "late") {
		return
	}
	t := op.Task
	why := fmt.Sprintf("came after everything that it belongs to was closed: its time is %s, and the watermark is %s", slot.ShownTime(t.Timestamp()), slot.ShownTime(op.Time.Watermark))
	remedy := "To keep such records, raise the out-of-orderness of the source or allow lateness"
	if t.IsRevision() {
		why, remedy = "is the revision of an earlier result, and would be counted twice", "Strict time (pipeline.strict-time) has no revisions"
	}
	op.Runtime.Notice(op.UID, "late", fmt.Sprintf("%s with the key %s %s. %s, and later ones are only counted. %s", t.origin(), slot.ShownValue(op.ShownKey(op.Key)), why, fate, remedy))
}

// NoticeBehindWatermark reports the first value that a join takes although the watermark has passed it.
func (op *Operator) NoticeBehindWatermark(effect string) {
	if !op.Runtime.Noticed(op.UID, "behind-watermark") {
		op.Runtime.Notice(op.UID, "behind-watermark", fmt.Sprintf("%s came after the clock had moved the watermark past it. It is joined, but %s. Strict time (pipeline.strict-time) waits for such records",
			op.Task.origin(), effect))
	}
}
