package window

import (
	"cmp"
	"math"
	"slices"
	"strconv"
)

// slicedWindows are tumbling and sliding windows. A value is added to one slice, and a window adds up its slices.
//
// A slice sets a timer for the end of its first window when it begins. Each timer sets the one for the next end. A slice
// whose windows are all closed waits for a timer of data time.
type slicedWindows[T, V any] struct {
	*openWindows[T, V]
	windows *Aligned
}

func (s *slicedWindows[T, V]) take(v T) (bool, error) {
	s.results = s.results[:0]
	at := s.at()
	slice := s.windows.Slice(at)
	if s.Format.numbers && s.lateness == 0 && s.every == 0 && (s.processing || slice.MaxTime() > s.Op.Time.Watermark) {
		if found, err := s.addInPlace(v, at, slice.Start); found || err != nil {
			return true, err
		}
	}
	last, ok := s.windows.LastOf(at)
	reached, horizon := s.reached(), s.horizon()
	if !ok { // it is between two windows, and Flink calls it late by its own time
		return s.processing || !s.Op.Runtime.StrictTime() || Later(at, s.lateness) > reached, nil
	}
	if s.givenUp(last, horizon) {
		return false, nil
	}
	parts, err := s.Load()
	if err != nil {
		return true, err
	}
	i, found := slices.BinarySearchFunc(parts, slice.Start, func(p Part, start int64) int { return cmp.Compare(p.Start, start) })
	if !found {
		parts = slices.Insert(parts, i, Part{Start: slice.Start})
		s.parts = parts
		if last.GivenUp(reached, s.lateness) {
			err = s.keepUntil(s.expiry(last))
		} else {
			err = s.wake(s.next(slice.Start, reached))
		}
		if err != nil {
			return true, err
		}
	}
	if err = s.add(&parts[i], v, at); err == nil {
		err = s.change(parts, i)
	}
	if err == nil {
		err = s.Save(parts)
	}
	if err == nil && slice.Fires(reached) {
		err = s.again(parts, at, reached, horizon)
	}
	return true, err
}

// addInPlace adds to a slice that is there, which is all that most values need.
func (s *slicedWindows[T, V]) addInPlace(v T, at, start int64) (found bool, err error) {
	e, err := s.Op.Entry(s.Index)
	if err != nil {
		return false, err
	}
	held, _ := e.Value()
	place := s.Format.find(held, start)
	if place < 0 {
		return false, nil
	}
	s.scratch = append(s.scratch[:0], held...)
	acc := s.scratch[place : place+NumberBytes : place+NumberBytes]
	if _, err = s.accumulate(acc[:0], acc, v, at); err == nil {
		e.Put(s.scratch)
	}
	return true, err
}

// again handles the windows that were complete before a value came, and are not given up. Within their lateness they give a result at once;
// after it they are revised.
func (s *slicedWindows[T, V]) again(parts []Part, at, reached, horizon int64) (err error) {
	s.windows.Each(at, func(w Window) bool {
		switch {
		case !w.Fires(reached) || s.givenUp(w, horizon):
		case w.GivenUp(reached, s.lateness):
			err = s.revise(strconv.FormatInt(w.Start, 10))
		default:
			err = s.complete(parts, w, nil)
		}
		return err == nil && w.Fires(reached)
	})
	return err
}

func (s *slicedWindows[T, V]) revised(window string) error {
	start, err := strconv.ParseInt(window, 10, 64)
	if err != nil {
		return errWindowState
	}
	parts, err := s.Load()
	if err != nil {
		return err
	}
	w, _ := s.windows.LastOf(start)
	return s.complete(parts, w, &Revision{})
}

// complete gives the result of a window, if there is a value in it.
func (s *slicedWindows[T, V]) complete(parts []Part, w Window, revision *Revision) error {
	from := 0
	for from < len(parts) && parts[from].Start < w.Start {
		from++
	}
	to := from
	for to < len(parts) && parts[to].Start < w.End {
		to++
	}
	if from == to {
		return nil
	}
	return s.give(w, parts[from:to], w.Start, w.End, revision)
}

// next returns the first ms after reached with which something of a slice is over: a window, or the lateness of the last one.
func (s *slicedWindows[T, V]) next(start, reached int64) int64 {
	if w := s.windows.FirstAfter(max(start, reached+1)); w.Start <= start {
		return w.MaxTime()
	}
	last, _ := s.windows.LastOf(start)
	return s.expiry(last)
}

func (s *slicedWindows[T, V]) over(at int64, byData bool) error {
	parts, err := s.Load()
	if err != nil || len(parts) == 0 {
		return err
	}
	w := s.windows.FirstAfter(at)
	regular := w.MaxTime() == at && !byData // else something is given up
	if regular {
		if err := s.complete(parts, w, nil); err != nil {
			return err
		}
	}
	closedBy, horizon := at, min(at, s.horizon())
	if byData {
		closedBy = s.reached()
	}
	next, kept, closed := int64(math.MaxInt64), parts[:0], closedParts{}
	for _, p := range parts {
		switch last, _ := s.windows.LastOf(p.Start); {
		case last.GivenUp(horizon, s.lateness):
			if err := s.contents.Drop(p.Start, s.windows.Slice(p.Start).End); err != nil {
				return err
			}
			continue
		case last.GivenUp(closedBy, s.lateness):
			closed.add(p, s.expiry(last))
		case !byData && (!regular || s.windows.FirstAfter(p.Start).MaxTime() <= at): // else it has its own timer
			next = min(next, s.next(p.Start, at))
		}
		kept = append(kept, p)
	}
	if next < math.MaxInt64 {
		if err := s.wake(next); err != nil {
			return err
		}
	}
	if err := s.keep(closed); err != nil {
		return err
	}
	return s.Save(kept)
}

func (s *slicedWindows[T, V]) soFar() error {
	parts, err := s.Load()
	if err != nil {
		return err
	}
	reached := s.reached()
	var open []Window
	for i := range parts {
		if !parts[i].changed {
			continue
		}
		parts[i].changed = false
		s.windows.Each(parts[i].Start, func(w Window) bool {
			if !w.Fires(reached) && !slices.Contains(open, w) {
				open = append(open, w)
			}
			return true
		})
	}
	for _, w := range open {
		if err := s.complete(parts, w, nil); err != nil {
			return err
		}
	}
	return s.Save(parts)
}
