package holdfast

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// countLate counts the record in hand as late, and reports the first one. to is the side output that gets it; empty: it is dropped.
func (op *operatorContext) countLate(to string) {
	count, fate := countLate, "It is left out"
	if to != "" {
		count, fate = countLateEmitted, "It goes to the side output "+to
	}
	op.count(count)
	op.rt.CountLate()
	if op.rt.Noticed(op.uid, "late") {
		return
	}
	t := op.task
	why := fmt.Sprintf("came after everything that it belongs to was closed: its time is %s, and the watermark is %s", slot.ShownTime(t.timestamp()), slot.ShownTime(op.time.Watermark))
	remedy := "To keep such records, raise the out-of-orderness of the source or allow lateness"
	if t.isRevision() {
		why, remedy = "is the revision of an earlier result, and would be counted twice", "Strict time (pipeline.strict-time) has no revisions"
	}
	op.rt.Notice(op.uid, "late", fmt.Sprintf("%s with the key %s %s. %s, and later ones are only counted. %s", t.origin(), slot.ShownValue(op.shownKey(op.key)), why, fate, remedy))
}

// noticeBehindWatermark reports the first value that a join takes although the watermark has passed it.
func (op *operatorContext) noticeBehindWatermark(effect string) {
	if !op.rt.Noticed(op.uid, "behind-watermark") {
		op.rt.Notice(op.uid, "behind-watermark", fmt.Sprintf("%s came after the clock had moved the watermark past it. It is joined, but %s. Strict time (pipeline.strict-time) waits for such records",
			op.task.origin(), effect))
	}
}
