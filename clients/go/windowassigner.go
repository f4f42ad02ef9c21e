package holdfast

import (
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/window"
)

// TimeWindow is the time from Start (inclusive) to End (exclusive), in milliseconds since 1970.
type TimeWindow struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

// StartTime returns Start as a time in UTC. For the date of a window with a time zone, use StartTime().In(zone).
func (w TimeWindow) StartTime() time.Time { return time.UnixMilli(w.Start).UTC() }

// EndTime returns End as a time in UTC.
func (w TimeWindow) EndTime() time.Time { return time.UnixMilli(w.End).UTC() }

// MaxTimestamp returns the last millisecond of the window, which is the timestamp of the window's results.
func (w TimeWindow) MaxTimestamp() int64 { return w.End - 1 }

// String implements fmt.Stringer.
func (w TimeWindow) String() string { return window.Window(w).String() }

// WindowAssigner defines the windows into which [Window] groups values.
type WindowAssigner struct{ assigner window.Assigner }

// TumblingEventTimeWindows returns consecutive windows of a fixed size. For example, windows of one minute start at each full
// minute.
func TumblingEventTimeWindows(size time.Duration) WindowAssigner {
	return SlidingEventTimeWindows(size, size)
}

// SlidingEventTimeWindows returns windows of a fixed size that start at intervals of the given slide. A value belongs to every
// window that contains its timestamp.
func SlidingEventTimeWindows(size, slide time.Duration) WindowAssigner {
	return WindowAssigner{window.Sliding(size, slide, false)}
}

// CalendarUnit is the length of [CalendarWindows].
type CalendarUnit int

// The units of the calendar. Weeks begin on Monday, and quarters in January, April, July and October.
const (
	Week    CalendarUnit = 0
	Month   CalendarUnit = 1
	Quarter CalendarUnit = 3
	Year    CalendarUnit = 12
)

// CalendarWindows returns a window of event time for each week, month, quarter or year, in UTC or in the zone of
// [WindowAssigner.In]. An offset shifts the windows on the zone's clock. Weeks may be shifted by any duration, and the other units
// only forward, by less than 28 days.
func CalendarWindows(unit CalendarUnit) WindowAssigner {
	if unit == Week {
		return WindowAssigner{window.Weeks()}
	}
	return WindowAssigner{window.Months(int(unit), false)}
}

// EventTimeSessionWindows returns windows that end when a key has received no value for the duration `gap`.
func EventTimeSessionWindows(gap time.Duration) WindowAssigner {
	return WindowAssigner{window.Sessions(gap, false)}
}

// TumblingProcessingTimeWindows is like [TumblingEventTimeWindows], but uses the cluster's clock.
func TumblingProcessingTimeWindows(size time.Duration) WindowAssigner {
	return SlidingProcessingTimeWindows(size, size)
}

// SlidingProcessingTimeWindows is like [SlidingEventTimeWindows], but uses the cluster's clock.
func SlidingProcessingTimeWindows(size, slide time.Duration) WindowAssigner {
	return WindowAssigner{window.Sliding(size, slide, true)}
}

// ProcessingTimeSessionWindows is like [EventTimeSessionWindows], but uses the cluster's clock.
func ProcessingTimeSessionWindows(gap time.Duration) WindowAssigner {
	return WindowAssigner{window.Sessions(gap, true)}
}

// CountWindows returns windows that each hold the given number of a key's values. A window that is incomplete when the stream ends
// has no result.
func CountWindows(size int) WindowAssigner { return SlidingCountWindows(size, size) }

// SlidingCountWindows returns overlapping count windows. Each window holds a key's newest `size` values, and consecutive windows
// are `slide` values apart. The first windows of a key may have fewer values.
func SlidingCountWindows(size, slide int) WindowAssigner {
	return WindowAssigner{window.Counted(size, slide)}
}

// Offset shifts the start of the windows. For example, days start at 06:00 with an offset of 6 hours.
func (a WindowAssigner) Offset(offset time.Duration) WindowAssigner {
	a.assigner.Offset = offset
	return a
}

// In returns an assigner whose windows are aligned with the local time of the given zone. A daily window then starts at local
// midnight, and has 23 or 25 hours when daylight saving time starts or ends.
func (a WindowAssigner) In(zone *time.Location) WindowAssigner {
	a.assigner.Zone = zone
	return a
}
