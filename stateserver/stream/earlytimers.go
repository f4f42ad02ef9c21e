package stream

import (
	"fmt"

	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// earlyTimers detects timers that may have fired too early. While a source is silent, the clock advances the watermark, so a timer
// can fire before an in-order record with an earlier timestamp arrives. Windows and joins then revise their results, but the
// effects of a program's timer cannot be undone.
type earlyTimers struct {
	source string
	// `newest` holds the highest timestamp of each split. It is nil if there is nothing to detect.
	newest map[uint32]int64
	// `repeats` is set if the attempt began on another stream. The client then starts by repeating the times that it reported on
	// that stream.
	repeats bool
}

func newEarlyTimers(f facts, resumed bool) earlyTimers {
	e := earlyTimers{source: f.assign.OperatorUid, repeats: resumed}
	if !f.time.HasOwnTimers || f.assign.StrictTime || f.assign.LoadsTable || f.watermarks.GetFollowsSink() != "" {
		return e
	}
	e.newest = map[uint32]int64{}
	if resumed {
		return e
	}
	for split, at := range f.time.Newest {
		e.newest[uint32(split)] = at
	}
	return e
}

// noticeEarlyTimers checks the highest timestamp of a split to detect timers that fired too early.
func (t *heldTime) noticeEarlyTimers(split uint32, newest int64) {
	before, known := t.early.newest[split]
	if t.early.newest == nil || newest == watermark.None || known && newest <= before {
		return
	}
	t.early.newest[split] = newest
	if newest > t.told.Time || t.told.Time == watermark.End || !known && t.early.repeats {
		return
	}
	t.x.notify(t.early.source, "timers-before-records", fmt.Sprintf("a record of %s came in order after a silence in which the watermark had moved to %s. "+
		"Timers of event time up to then have fired without it, and what they have emitted is not retracted. "+
		"To let only records fire timers, put final() before the function, or use strict time (pipeline.strict-time)", shownTime(newest), shownTime(t.told.Time)))
}
