package window

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// Window is the time range from Start (inclusive) to End (exclusive).
type Window struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

// String implements fmt.Stringer.
func (w Window) String() string {
	return fmt.Sprintf("[%s, %s)", time.UnixMilli(w.Start).UTC().Format(time.RFC3339Nano), time.UnixMilli(w.End).UTC().Format(time.RFC3339Nano))
}

// MaxTime returns the last millisecond of the window.
func (w Window) MaxTime() int64 { return w.End - 1 }

func (w Window) overlaps(other Window) bool { return w.Start < other.End && other.Start < w.End }

// Later returns the sum of a time and a duration, or the end of time if the sum overflows.
func Later(at, duration int64) int64 {
	if at > math.MaxInt64-duration {
		return math.MaxInt64
	}
	return at + duration
}

// Aligned computes tumbling and sliding windows, which start at the same times for all keys. Aligned cuts time into slices, so that
// each window consists of whole slices. An Aligned is not safe for concurrent use.
type Aligned struct {
	size, slide, offset int64
	// `step` is the length of a slice, except for slices that contain a change of the zone's UTC offset.
	step int64
	zone *time.Location
	// `months` is the length of a calendar window in months, or 0.
	months time.Month
	// `slice` and `window` cache the results of the last lookups.
	slice, window Window
}

// NewAligned returns windows of the given size that start at intervals of the given slide, counted from 1970 plus the offset. If
// `zone` is not nil, the windows follow that zone's local time instead of UTC.
func NewAligned(size, slide, offset time.Duration, zone *time.Location) (*Aligned, error) {
	a := &Aligned{size: size.Milliseconds(), slide: slide.Milliseconds(), offset: offset.Milliseconds(), zone: zone}
	switch {
	case a.size <= 0 || a.slide <= 0:
		return nil, errors.New("the size and the slide of windows must be at least 1 ms")
	case size%time.Millisecond != 0 || slide%time.Millisecond != 0 || offset%time.Millisecond != 0:
		return nil, errors.New("the size, the slide and the offset of windows must be whole milliseconds")
	case a.offset <= -a.slide || a.offset >= a.slide:
		return nil, fmt.Errorf("the window offset (%v) must be less than the slide (%v)", offset, slide)
	case zone != nil && a.size%a.slide != 0:
		return nil, fmt.Errorf("with a time zone, the window size (%v) must be a multiple of the slide (%v)", size, slide)
	}
	a.step = gcd(a.size, a.slide)
	return a, nil
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// Slice returns the slice that contains t.
func (a *Aligned) Slice(t int64) Window {
	if t < a.slice.Start || t >= a.slice.End {
		switch {
		case a.zone == nil || t > beyondClocks || t < -beyondClocks:
			start := floor(t, a.step, a.offset)
			a.slice = Window{start, start + a.step}
		case a.months > 0:
			a.slice = a.monthsAt(t)
		default:
			a.slice = a.local(t)
		}
	}
	return a.slice
}

// `floor` returns the latest time at or before t that equals a multiple of `step` plus `offset`.
func floor(t, step, offset int64) int64 {
	rest := (t - offset) % step
	if rest < 0 {
		rest += step
	}
	return t - rest
}

// FirstAfter returns the first window that ends after t.
func (a *Aligned) FirstAfter(t int64) Window {
	switch {
	case a.zone == nil && a.window.Start < a.window.End && a.window.End > t && a.window.End-a.slide <= t:
	case a.zone == nil:
		end := floor(t, a.slide, (a.offset+a.size)%a.slide) + a.slide
		a.window = Window{end - a.size, end}
	default:
		if s := a.Slice(t); s.End != a.window.End || a.window == (Window{}) {
			a.window = Window{s.Start, s.End}
			for range a.size/a.slide - 1 {
				a.window.Start = a.Slice(a.window.Start - 1).Start
			}
		}
	}
	return a.window
}

// Each calls f for the windows that contain t, in order, until f returns false.
func (a *Aligned) Each(t int64, f func(Window) bool) {
	for w := a.FirstAfter(t); w.Start <= t; w = a.FirstAfter(w.End) {
		if !f(w) {
			return
		}
	}
}

// LastOf returns the last window that contains t. ok is false if t falls into a gap between windows.
func (a *Aligned) LastOf(t int64) (last Window, ok bool) {
	if a.zone != nil {
		last = a.Slice(t)
		for range a.size/a.slide - 1 {
			last.End = a.Slice(last.End).End
		}
		return last, true
	}
	start := floor(t, a.slide, a.offset)
	last = Window{start, start + a.size}
	return last, t < last.End
}
