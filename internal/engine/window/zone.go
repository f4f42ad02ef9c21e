package window

import (
	"strings"
	"time"
)

const day = int64(24 * time.Hour / time.Millisecond)

// beyondClocks is the distance from 1970, in ms, beyond which slices ignore the time zone. For such times, the search for a slice's
// end would overflow.
const beyondClocks = 1 << 62

// LoadZone returns the time zone with the given IANA name, or a fixed zone such as UTC+08:00.
func LoadZone(name string) (*time.Location, error) {
	if offset, isFixed := strings.CutPrefix(name, "UTC"); isFixed {
		if at, err := time.Parse("-07:00", offset); err == nil {
			_, seconds := at.Zone()
			return time.FixedZone(name, seconds), nil
		}
	}
	return time.LoadLocation(name)
}

// `local` returns the slice that contains t if slices follow the local time of a zone. A slice begins when the local clock first
// shows the slice's start, or skips over that start. If the UTC offset changes by whole slices, the slices continue as if the
// offset had not changed, so the hour that occurs twice has two windows.
func (a *Aligned) local(t int64) Window {
	if a.step < day && a.even(t) {
		start := floor(t+a.utcOffset(t), a.step, a.offset) - a.utcOffset(t)
		return Window{start, start + a.step}
	}
	shown := floor(t+a.utcOffset(t), a.step, a.offset)
	for a.shows(shown) <= t {
		shown += a.step
	}
	end := a.shows(shown)
	for a.shows(shown) > t {
		shown -= a.step
	}
	return Window{a.shows(shown), end}
}

// `even` reports whether the UTC offset around t is constant, or changes by whole slices.
func (a *Aligned) even(t int64) bool {
	at := a.utcOffset(t)
	return (a.utcOffset(t-a.step-day)-at)%a.step == 0 && (a.utcOffset(t+a.step+day)-at)%a.step == 0
}

// utcOffset returns how far local time is ahead of UTC at t.
func (a *Aligned) utcOffset(t int64) int64 {
	_, seconds := time.UnixMilli(t).In(a.zone).Zone()
	return int64(seconds) * 1000
}

// `shows` returns the first instant at which the local clock shows the given time or a later one.
func (a *Aligned) shows(clock int64) int64 {
	before, after := a.utcOffset(clock-day), a.utcOffset(clock+day)
	old, current := clock-before, clock-after
	switch {
	case before == after || a.utcOffset(old) == before:
		return old
	case current >= old || a.utcOffset(current) == after:
		return current
	}
	// The local clock skipped this time. Search for the instant of the jump, which lies in the range (current, old].
	for old-current > 1 {
		if middle := current + (old-current)/2; a.utcOffset(middle) == after {
			old = middle
		} else {
			current = middle
		}
	}
	return old
}
