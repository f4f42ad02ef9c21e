package filesink

import (
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/window"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const longestMonthMs = 32 * 24 * 3_600_000 // leaves room for a daylight saving change

// completeThrough returns the time up to which the sink has received all rows, given that the sink's subtasks have passed dataTime
// (rule U9).
//
// Rows that are still to come have timestamps after dataTime, except within a window's allowed lateness. But a column of such a row
// may hold an earlier time: the time of any record that an upstream window or join still holds, or the start of that record's
// window.
func (t *target) completeThrough(dataTime int64) int64 {
	if dataTime == math.MaxInt64 {
		return dataTime
	}
	byColumn := slices.ContainsFunc(t.levels, func(l level) bool { return l.layout != "" && l.column != "" })
	through, least := map[string]int64{t.OperatorUID: dataTime}, dataTime
	for _, o := range slices.Backward(t.Operators) {
		at, beforeSink := through[o.Uid]
		if !beforeSink {
			continue
		}
		at = earlier(at, int64(o.Definition.GetAllowedLatenessMs()))
		if byColumn {
			at = notHeld(o.Definition, at)
		}
		least = min(least, at)
		for _, in := range o.Inputs {
			if other, known := through[in.OperatorUid]; !in.Table && (!known || at < other) {
				through[in.OperatorUid] = at
			}
		}
	}
	return least
}

// notHeld returns a time such that the operator holds no records at or before it, given that the operator has emitted its results
// up to `emitted`. A session can be of any length, so only the session's last record is accounted for.
func notHeld(d *holdfastv1.OperatorDefinition, emitted int64) int64 {
	w := d.GetWindows()
	switch {
	case w == nil:
		return earlier(emitted, max(d.GetUpperMs(), -d.GetLowerMs(), 0))
	case w.ProcessingTime || w.Count > 0 || emitted < math.MinInt64/2:
		return emitted
	case w.GapMs > 0:
		return earlier(emitted, int64(w.GapMs))
	}
	layout, err := window.LayoutOf(w)
	if err != nil { // this node lacks the time zone
		return earlier(emitted, int64(w.SizeMs)+int64(w.Months)*longestMonthMs)
	}
	return min(emitted, layout.FirstAfter(emitted+1).Start-1)
}

// `earlier` subtracts a non-negative duration from a time, saturating at the smallest int64.
func earlier(at, duration int64) int64 { return max(at, math.MinInt64+duration) - duration }
