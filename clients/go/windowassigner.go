package holdfast

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/windows"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TimeWindow is the time from Start on, before End, in ms since 1970.
type TimeWindow struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

// MaxTimestamp is the last ms of the window: its results have this time.
func (w TimeWindow) MaxTimestamp() int64 { return w.End - 1 }

// String implements fmt.Stringer.
func (w TimeWindow) String() string {
	return fmt.Sprintf("[%s, %s)", time.UnixMilli(w.Start).UTC().Format(time.RFC3339Nano), time.UnixMilli(w.End).UTC().Format(time.RFC3339Nano))
}

// WindowAssigner says which windows there are.
type WindowAssigner struct {
	kind              windowKind
	processing        bool
	size, slide       time.Duration // of sessions the size is the gap
	offset            time.Duration
	zone              *time.Location
	counted, interval int64
}

type windowKind uint8

const (
	alignedWindows windowKind = iota
	sessionWindows
	countedWindows
)

// fields are how many of those of a windowPart are kept.
func (k windowKind) fields() int {
	return map[windowKind]int{alignedWindows: 1, sessionWindows: sessionFields, countedWindows: 4}[k]
}

// TumblingEventTimeWindows are windows of a size, one after the other: of a minute, they begin with each minute.
func TumblingEventTimeWindows(size time.Duration) WindowAssigner {
	return SlidingEventTimeWindows(size, size)
}

// SlidingEventTimeWindows are windows of a size, of which one begins each slide. A value is in all that have its time.
func SlidingEventTimeWindows(size, slide time.Duration) WindowAssigner {
	return WindowAssigner{size: size, slide: slide}
}

// EventTimeSessionWindows are windows that end when nothing comes for a key for a while.
func EventTimeSessionWindows(gap time.Duration) WindowAssigner {
	return WindowAssigner{kind: sessionWindows, size: gap}
}

// TumblingProcessingTimeWindows is [TumblingEventTimeWindows] by the clock of the cluster.
func TumblingProcessingTimeWindows(size time.Duration) WindowAssigner {
	return SlidingProcessingTimeWindows(size, size)
}

// SlidingProcessingTimeWindows is [SlidingEventTimeWindows] by the clock of the cluster.
func SlidingProcessingTimeWindows(size, slide time.Duration) WindowAssigner {
	return WindowAssigner{size: size, slide: slide, processing: true}
}

// ProcessingTimeSessionWindows is [EventTimeSessionWindows] by the clock of the cluster.
func ProcessingTimeSessionWindows(gap time.Duration) WindowAssigner {
	return WindowAssigner{kind: sessionWindows, size: gap, processing: true}
}

// CountWindows are windows of so many values of a key. What has begun when the stream ends gives no result.
func CountWindows(size int) WindowAssigner { return SlidingCountWindows(size, size) }

// SlidingCountWindows are the last size values of a key, after each slide of them; the first ones have fewer.
func SlidingCountWindows(size, slide int) WindowAssigner {
	return WindowAssigner{kind: countedWindows, counted: int64(size), interval: int64(slide)}
}

// Offset lets windows begin later: weeks begin on Monday with an offset of 4 days, since 1970 began on a Thursday.
func (a WindowAssigner) Offset(offset time.Duration) WindowAssigner {
	a.offset = offset
	return a
}

// In lets windows begin by the clock of a time zone: a day begins at midnight there, and has 23 or 25 hours when the clock is set.
func (a WindowAssigner) In(zone *time.Location) WindowAssigner {
	a.zone = zone
	return a
}

var errOffset = errors.New("only tumbling and sliding windows have an offset or a time zone")

func (a WindowAssigner) check() error {
	if a.kind != alignedWindows && (a.offset != 0 || a.zone != nil) {
		return errOffset
	}
	switch a.kind {
	case countedWindows:
		if a.counted < 1 || a.interval < 1 {
			return fmt.Errorf("windows by count need a size and a slide of at least 1, and have %d and %d", a.counted, a.interval)
		}
		return nil
	case sessionWindows:
		if a.size < time.Millisecond || a.size%time.Millisecond != 0 {
			return fmt.Errorf("the gap of sessions must be whole milliseconds from 1 on, and is %s", a.size)
		}
		return nil
	}
	_, err := a.aligned()
	return err
}

func (a WindowAssigner) aligned() (*windows.Aligned, error) {
	return windows.NewAligned(a.size, a.slide, a.offset, a.zone)
}

// definition describes the windows for the job's specification.
func (a WindowAssigner) definition() *holdfastv1.WindowDefinition {
	d := &holdfastv1.WindowDefinition{ProcessingTime: a.processing}
	switch a.kind {
	case countedWindows:
		d.Count, d.CountSlide = uint64(a.counted), uint64(a.interval)
	case sessionWindows:
		d.GapMs = milliseconds(a.size)
	default:
		d.SizeMs, d.SlideMs = milliseconds(a.size), milliseconds(a.slide)
		d.OffsetMs = uint64(floorMod(a.offset.Milliseconds(), max(a.slide.Milliseconds(), 1)))
		if a.zone != nil {
			d.TimeZone = a.zone.String()
		}
	}
	return d
}
