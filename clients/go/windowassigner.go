package holdfast

import (
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/window"
)

// TimeWindow is the time from Start on, before End, in ms since 1970.
type TimeWindow struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

// MaxTimestamp is the last ms of the window: its results have this time.
func (w TimeWindow) MaxTimestamp() int64 { return w.End - 1 }

// String implements fmt.Stringer.
func (w TimeWindow) String() string { return window.Window(w).String() }

// WindowAssigner says which windows there are.
type WindowAssigner struct{ assigner window.Assigner }

// TumblingEventTimeWindows are windows of a size, one after the other: of a minute, they begin with each minute.
func TumblingEventTimeWindows(size time.Duration) WindowAssigner {
	return SlidingEventTimeWindows(size, size)
}

// SlidingEventTimeWindows are windows of a size, of which one begins each slide. A value is in all that have its time.
func SlidingEventTimeWindows(size, slide time.Duration) WindowAssigner {
	return WindowAssigner{window.Sliding(size, slide, false)}
}

// EventTimeSessionWindows are windows that end when nothing comes for a key for a while.
func EventTimeSessionWindows(gap time.Duration) WindowAssigner {
	return WindowAssigner{window.Sessions(gap, false)}
}

// TumblingProcessingTimeWindows is [TumblingEventTimeWindows] by the clock of the cluster.
func TumblingProcessingTimeWindows(size time.Duration) WindowAssigner {
	return SlidingProcessingTimeWindows(size, size)
}

// SlidingProcessingTimeWindows is [SlidingEventTimeWindows] by the clock of the cluster.
func SlidingProcessingTimeWindows(size, slide time.Duration) WindowAssigner {
	return WindowAssigner{window.Sliding(size, slide, true)}
}

// ProcessingTimeSessionWindows is [EventTimeSessionWindows] by the clock of the cluster.
func ProcessingTimeSessionWindows(gap time.Duration) WindowAssigner {
	return WindowAssigner{window.Sessions(gap, true)}
}

// CountWindows are windows of so many values of a key. What has begun when the stream ends gives no result.
func CountWindows(size int) WindowAssigner { return SlidingCountWindows(size, size) }

// SlidingCountWindows are the last size values of a key, after each slide of them; the first ones have fewer.
func SlidingCountWindows(size, slide int) WindowAssigner {
	return WindowAssigner{window.Counted(size, slide)}
}

// Offset lets windows begin later: weeks begin on Monday with an offset of 4 days, since 1970 began on a Thursday.
func (a WindowAssigner) Offset(offset time.Duration) WindowAssigner {
	a.assigner.Offset = offset
	return a
}

// In lets windows begin by the clock of a time zone: a day begins at midnight there, and has 23 or 25 hours when the clock is set.
func (a WindowAssigner) In(zone *time.Location) WindowAssigner {
	a.assigner.Zone = zone
	return a
}
