package window

import "github.com/holdfast-io/holdfast/internal/engine/provisional"

// This file, combine.go and the files held*.go and *pack*.go exist only for speed. No result depends on them, and tests can turn them
// off (chain.Operator.TakesShortcuts).

// sliceShortcuts says which shortcuts the windows of an operator take.
type sliceShortcuts struct {
	// inPlace is set if a value for an open slice changes nothing but a number.
	inPlace bool
	// loadsRanges is set if only the slices that are needed are decoded.
	loadsRanges bool
}

func (s *slicedWindows[T, V]) openShortcuts() {
	if !s.Op.TakesShortcuts() {
		return
	}
	s.inPlace = s.Format.numbers && !s.lifetime.HasLateness() && !s.lifetime.HasEarlyResults()
	s.loadsRanges = s.deferred == nil // it may change the parts between loading and saving
	s.openHeldSlices()
}

// loadRange returns at least the slices that start in a range of time, and the next one.
func (s *slicedWindows[T, V]) loadRange(from, through int64) ([]Part, error) {
	if s.loadsRanges {
		return s.loadSlices(from, through)
	}
	return s.Load()
}

// fewSlices is the number of slices up to which copying them all is quicker than splicing.
const fewSlices = 8

// addInPlace adds a value to an existing slice whose windows are all open, which is all that most values need.
func (s *slicedWindows[T, V]) addInPlace(v T, at int64, slice Window) (added bool, err error) {
	if !s.inPlace || slice.MaxTime() <= s.Op.Time.Watermark && !s.lifetime.InProcessingTime() {
		return false, nil
	}
	e, err := s.Op.Entry(s.Index)
	if err != nil {
		return false, err
	}
	held, _ := e.Value()
	place := s.Format.find(held, slice.Start)
	if place < 0 {
		return false, nil
	}
	if len(held) > fewSlices*numberSlice {
		s.scratch, err = s.accumulate(s.scratch[:0], held[place:place+NumberBytes], v, at)
		if err == nil {
			e.Splice(place, place+NumberBytes, s.scratch)
		}
		return true, err
	}
	s.scratch = append(s.scratch[:0], held...)
	acc := s.scratch[place : place+NumberBytes : place+NumberBytes]
	if _, err = s.accumulate(acc[:0], acc, v, at); err == nil {
		e.Put(s.scratch)
	}
	return true, err
}

func (s *sessionWindows[T, V]) openShortcuts() {
	s.extendsInPlace = s.Op.TakesShortcuts() && !s.lifetime.HasEarlyResults() && !s.inputs.Exist()
}

// extendNewest adds a value that changes nothing but the end and the accumulator of the newest session, as most values do. `own` is the
// session that the value forms by itself.
func (s *sessionWindows[T, V]) extendNewest(parts []Part, v T, own Window, now provisional.Moment) (added bool, err error) {
	if !s.extendsInPlace || len(parts) == 0 {
		return false, nil
	}
	newest := &parts[len(parts)-1]
	last := newest.session().MaxTime()
	if own.Start < newest.Start || own.Start > newest.end || last <= now.Reached || s.lifetime.WasDiscarded(last) {
		return false, nil
	}
	newest.end = max(newest.end, own.End)
	if err := s.addTo(newest, v, own.Start); err != nil {
		return true, err
	}
	return true, s.Save(parts)
}
