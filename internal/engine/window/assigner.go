package window

import (
	"errors"
	"fmt"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Assigner defines the windows of an operator.
type Assigner struct {
	kind              windowKind
	processing        bool
	size, slide       time.Duration // for sessions, `size` is the gap
	Offset            time.Duration
	Zone              *time.Location
	counted, interval int64
	// `months` is the length of calendar windows in months. For weeks, the offset counts from Monday.
	months int
	weeks  bool
}

type windowKind uint8

const (
	byTime windowKind = iota
	bySession
	byCount
)

// `fields` returns how many fields of a Part are stored.
func (k windowKind) fields() int {
	return map[windowKind]int{byTime: 1, bySession: sessionFields, byCount: 4}[k]
}

// Sliding returns windows of the given size that start at intervals of the given slide. If `processing` is set, the windows follow
// the clock instead of event time.
func Sliding(size, slide time.Duration, processing bool) Assigner {
	return Assigner{size: size, slide: slide, processing: processing}
}

// Sessions returns windows that end when a key has had no value for the given gap.
func Sessions(gap time.Duration, processing bool) Assigner {
	return Assigner{kind: bySession, size: gap, processing: processing}
}

// Counted returns count windows. `size` is how many of a key's newest values a window covers, and `slide` is the number of values
// between two windows.
func Counted(size, slide int) Assigner {
	return Assigner{kind: byCount, counted: int64(size), interval: int64(slide)}
}

// IsByCount reports whether the windows count values.
func (a Assigner) IsByCount() bool { return a.kind == byCount }

var errOffset = errors.New("only tumbling and sliding windows have an offset or a time zone")

func (a Assigner) check() error {
	if a.kind != byTime && (a.Offset != 0 || a.Zone != nil) {
		return errOffset
	}
	switch a.kind {
	case byCount:
		if a.counted < 1 || a.interval < 1 {
			return fmt.Errorf("count windows need a size and a slide of at least 1, got %d and %d", a.counted, a.interval)
		}
		return nil
	case bySession:
		if a.size < time.Millisecond || a.size%time.Millisecond != 0 {
			return fmt.Errorf("the gap of session windows must be a whole number of milliseconds and at least 1 ms, got %s", a.size)
		}
		return nil
	}
	_, err := a.aligned()
	return err
}

func (a Assigner) aligned() (*Aligned, error) {
	switch {
	case a.months != 0:
		return newMonths(a.months, a.Offset, a.Zone)
	case a.weeks:
		return NewAligned(week, week, (firstMonday+a.Offset)%week, a.Zone)
	}
	return NewAligned(a.size, a.slide, a.Offset, a.Zone)
}

// `definition` describes the windows for the job's specification.
func (a Assigner) definition() *holdfastv1.WindowDefinition {
	d := &holdfastv1.WindowDefinition{ProcessingTime: a.processing}
	switch a.kind {
	case byCount:
		d.Count, d.CountSlide = uint64(a.counted), uint64(a.interval)
	case bySession:
		d.GapMs = milliseconds(a.size)
	default:
		d.SizeMs, d.SlideMs, d.Months = milliseconds(a.size), milliseconds(a.slide), uint32(a.months)
		if windows, err := a.aligned(); err == nil { // check reports the error
			d.OffsetMs = uint64(floorMod(windows.offset, windows.slide))
		}
		if a.Zone != nil {
			d.TimeZone = a.Zone.String()
		}
	}
	return d
}

func floorMod(n, by int64) int64 { return (n%by + by) % by }

func milliseconds(d time.Duration) uint64 { return uint64(d.Milliseconds()) }

func duration(ms uint64) time.Duration { return time.Duration(ms) * time.Millisecond }

// assignerOf is the inverse of Assigner.definition.
func assignerOf(d *holdfastv1.WindowDefinition) (a Assigner, err error) {
	switch {
	case d.GetCount() > 0:
		return Counted(int(d.GetCount()), int(d.GetCountSlide())), nil
	case d.GetGapMs() > 0:
		return Sessions(duration(d.GetGapMs()), d.GetProcessingTime()), nil
	}
	a = Sliding(duration(d.GetSizeMs()), duration(d.GetSlideMs()), d.GetProcessingTime())
	a.months, a.Offset = int(d.GetMonths()), duration(d.GetOffsetMs())
	if d.GetTimeZone() != "" {
		a.Zone, err = LoadZone(d.GetTimeZone())
	}
	return a, err
}
