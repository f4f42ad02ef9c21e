package window

import (
	"cmp"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/provisional"
)

// slicedWindows implements tumbling and sliding windows. A value is added to one slice, and a window adds up its slices.
//
// A new slice sets a timer for the end of the first window that contains the slice. Each such timer sets the timer for the end of
// the next window. A slice whose windows are all closed waits for a data-time timer.
type slicedWindows[T, V any] struct {
	*keyWindows[T, V]
	windows *Aligned
	sliceShortcuts
}

func newSlicedWindows[T, V any](k *keyWindows[T, V], a Assigner) (*slicedWindows[T, V], error) {
	windows, err := a.aligned()
	if err != nil {
		return nil, err
	}
	s := &slicedWindows[T, V]{keyWindows: k, windows: windows}
	s.openShortcuts()
	return s, nil
}

func (s *slicedWindows[T, V]) lastWindowOf(at int64) (Window, bool) { return s.windows.LastOf(at) }

func (s *slicedWindows[T, V]) add(v T) (bool, error) {
	at := s.lifetime.TimeOfValue()
	slice := s.windows.Slice(at)
	if added, err := s.addInPlace(v, at, slice); added || err != nil {
		return true, err
	}
	last, inWindow := s.windows.LastOf(at)
	now := s.lifetime.Now()
	if !inWindow { // the value's own time decides whether it is late, as in Flink
		return s.lifetime.InProcessingTime() || !s.Op.Runtime.StrictTime() || now.Phase(at) != provisional.Expired, nil
	}
	if now.IsLate(last.MaxTime()) {
		return false, nil
	}
	if now.Phase(slice.MaxTime()) == provisional.Open {
		if added, err := s.addToHeld(v, at, slice.Start, now); added || err != nil {
			return true, err
		}
		_, err := s.addToSlice(v, at, now, slice.Start, slice.Start)
		return true, err
	}
	parts, err := s.addToSlice(v, at, now, math.MinInt64, last.MaxTime())
	if err != nil {
		return true, err
	}
	return true, s.updateReported(parts, at, now)
}

// addToSlice adds a value to its slice, and returns at least the slices that start in the given range.
func (s *slicedWindows[T, V]) addToSlice(v T, at int64, now provisional.Moment, from, through int64) ([]Part, error) {
	parts, err := s.loadRange(from, through)
	if err != nil {
		return nil, err
	}
	parts, i, found := s.partOf(parts, s.windows.Slice(at).Start)
	if !found {
		if err := s.watch(parts[i].Start, now); err != nil {
			return nil, err
		}
	}
	if err := s.addTo(&parts[i], v, at); err != nil {
		return nil, err
	}
	if err := s.scheduleEarly(&parts[i]); err != nil {
		return nil, err
	}
	return parts, s.Save(parts)
}

// updateReported handles the windows of a new value that have emitted their result already.
func (s *slicedWindows[T, V]) updateReported(parts []Part, at int64, now provisional.Moment) (err error) {
	s.windows.Each(at, func(w Window) bool {
		phase := now.Phase(w.MaxTime())
		switch {
		case now.IsLate(w.MaxTime()):
		case phase == provisional.Closed:
			err = provisional.Revise().About(w.Start).Set(s.Op)
		case phase == provisional.InLateness:
			err = s.replace(parts, w, provisional.Allowed)
		}
		return err == nil && phase != provisional.Open
	})
	return err
}

// partOf finds the part of the slice that begins at the given start, and adds an empty part if there is none.
func (s *slicedWindows[T, V]) partOf(parts []Part, start int64) (_ []Part, i int, found bool) {
	i, found = slices.BinarySearchFunc(parts, start, func(p Part, start int64) int { return cmp.Compare(p.Start, start) })
	if !found {
		parts = slices.Insert(parts, i, Part{Start: start})
		s.parts = parts
	}
	return parts, i, found
}

// watch sets the next timer of the slice that begins at the given start.
func (s *slicedWindows[T, V]) watch(start int64, now provisional.Moment) error {
	return now.Watch(s.awaited(start, now).MaxTime())
}

// awaited returns the window for which a slice waits: its first open window, or else its last window.
func (s *slicedWindows[T, V]) awaited(start int64, now provisional.Moment) Window {
	last, _ := s.windows.LastOf(start)
	if now.Phase(last.MaxTime()) != provisional.Open {
		return last
	}
	return s.windows.FirstAfter(max(start, now.Reached+1))
}

func (s *slicedWindows[T, V]) inputsChanged(at int64, _ bool) error {
	now := s.lifetime.Now()
	err := s.watch(s.windows.Slice(at).Start, now)
	s.windows.Each(at, func(w Window) bool {
		open := now.Phase(w.MaxTime()) == provisional.Open
		switch {
		case err != nil, open && !s.lifetime.HasEarlyResults():
			return false
		case open:
			err = s.setEarlyTimerOf(w)
		case !s.lifetime.WasDiscarded(w.MaxTime()):
			err = provisional.Revise().About(w.Start).Set(s.Op)
		}
		return true
	})
	return err
}

// setEarlyTimerOf schedules an early result for a window in which no part has changed.
func (s *slicedWindows[T, V]) setEarlyTimerOf(w Window) error {
	timer, err := s.lifetime.NextEarly()
	if err != nil {
		return err
	}
	return timer.About(w.Start).Set(s.Op)
}

// fold sets no timer, because the slice has had its timers since the input arrived.
func (s *slicedWindows[T, V]) fold(in provisional.Input) error {
	parts, err := s.Load()
	if err != nil {
		return err
	}
	parts, i, _ := s.partOf(parts, s.windows.Slice(in.Time).Start)
	if err := s.foldInto(&parts[i], in); err != nil {
		return err
	}
	return s.Save(parts)
}

func (s *slicedWindows[T, V]) revise(timer provisional.Timer) error {
	if !timer.HasSubject {
		return errWindowState
	}
	parts, err := s.Load()
	if err != nil {
		return err
	}
	w, _ := s.windows.LastOf(timer.Subject)
	return s.replace(parts, w, provisional.Due)
}

func (s *slicedWindows[T, V]) advance(timer provisional.Timer) error {
	now := s.lifetime.MomentOf(&timer)
	parts, err := s.loadRange(math.MinInt64, now.Reached) // later slices have their own timers
	if err != nil {
		return err
	}
	var w Window
	if now.Closes {
		w = s.windows.FirstAfter(now.Reached)
	}
	closes := now.Closes && w.MaxTime() == now.Reached // otherwise the timer is for an expiry
	switch {
	case closes && s.lifetime.HasEarlyResults(): // the state does not record whether the window has had an early result
		err = s.replace(parts, w, provisional.Allowed)
	case closes:
		err = s.report(parts, Pane{Window: w}, provisional.Due)
	}
	if err == nil && s.inputs.Exist() {
		parts, err = s.withUnstored(parts)
	}
	if err != nil || len(parts) == 0 {
		return err
	}
	return s.expire(parts, now, closes)
}

// withUnstored adds an unstored part for each slice that has only provisional inputs.
func (s *slicedWindows[T, V]) withUnstored(parts []Part) ([]Part, error) {
	times, err := s.inputs.Times()
	for _, at := range times {
		var i int
		var found bool
		if parts, i, found = s.partOf(parts, s.windows.Slice(at).Start); !found {
			parts[i].unstored = true
		}
	}
	return parts, err
}

// expire discards the slices whose windows have all expired, and sets the next timers of the others. closedWindow is set if the timer
// has just closed a window.
func (s *slicedWindows[T, V]) expire(parts []Part, now provisional.Moment, closedWindow bool) error {
	var closed provisional.ClosedState
	next, kept := int64(math.MaxInt64), parts[:0]
	for _, p := range parts {
		last, _ := s.windows.LastOf(p.Start)
		switch phase := now.Phase(last.MaxTime()); {
		case phase == provisional.Expired:
			if err := s.contents.Drop(p.Start, s.windows.Slice(p.Start).End); err != nil {
				return err
			}
			continue
		case phase == provisional.Closed:
			closed.Add(last.MaxTime(), len(p.Acc))
		case now.Closes && (!closedWindow || s.windows.FirstAfter(p.Start).MaxTime() <= now.Reached): // otherwise the slice has its own timer
			next = min(next, now.PhaseEnd(s.awaited(p.Start, now).MaxTime()))
		}
		if !p.unstored {
			kept = append(kept, p)
		}
	}
	if next < math.MaxInt64 {
		if err := s.lifetime.WakeAfter(next); err != nil {
			return err
		}
	}
	if err := s.lifetime.Keep(closed); err != nil {
		return err
	}
	return s.Save(kept)
}

func (s *slicedWindows[T, V]) reportEarly(timer provisional.Timer) error {
	parts, err := s.Load()
	if err != nil {
		return err
	}
	now := s.lifetime.Now()
	if timer.HasSubject {
		w, _ := s.windows.LastOf(timer.Subject)
		if now.Phase(w.MaxTime()) != provisional.Open {
			return nil
		}
		return s.replace(parts, w, provisional.Early)
	}
	for _, w := range s.takeUnreported(parts, now) {
		if err := s.replace(parts, w, provisional.Early); err != nil {
			return err
		}
	}
	return s.Save(parts)
}

// takeUnreported returns the open windows that have unreported parts, and marks all parts as reported.
func (s *slicedWindows[T, V]) takeUnreported(parts []Part, now provisional.Moment) (open []Window) {
	for i := range parts {
		if !parts[i].unreported {
			continue
		}
		parts[i].unreported = false
		s.windows.Each(parts[i].Start, func(w Window) bool {
			if now.Phase(w.MaxTime()) == provisional.Open && !slices.Contains(open, w) {
				open = append(open, w)
			}
			return true
		})
	}
	return open
}
