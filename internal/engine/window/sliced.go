package window

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/provisional"
)

// slicedWindows implements tumbling and sliding windows. A value is added to one slice, and a window adds up its slices.
//
// A new slice sets a timer for the end of the first window that contains the slice. Each such timer sets the timer for the end of
// the next window. A slice whose windows are all closed waits for a data-time timer.
type slicedWindows[T, V any] struct {
	*openWindows[T, V]
	windows *Aligned
}

func (s *slicedWindows[T, V]) take(v T) (bool, error) {
	at := s.at()
	slice := s.windows.Slice(at)
	if s.Format.numbers && s.lateness == 0 && s.every == 0 && (s.processing || slice.MaxTime() > s.Op.Time.Watermark) {
		if found, err := s.addInPlace(v, at, slice.Start); found || err != nil {
			return true, err
		}
	}
	last, ok := s.windows.LastOf(at)
	reached, horizon := s.reached(), s.horizon()
	if !ok { // the value is between two windows, so its own time decides whether it is late, as in Flink
		return s.processing || !s.Op.Runtime.StrictTime() || Later(at, s.lateness) > horizon, nil
	}
	if s.givenUp(last, horizon) {
		return false, nil
	}
	from, through := slice.Start, slice.Start
	if slice.Fires(reached) { // its windows may emit results
		from, through = math.MinInt64, last.MaxTime()
	} else if s.apart != nil {
		if added, err := s.addToHeld(v, at, slice.Start, last); added || err != nil {
			return true, err
		}
	}
	parts, err := s.loadRange(from, through)
	if err != nil {
		return true, err
	}
	parts, i, found := s.partOf(parts, slice.Start)
	if !found {
		if err := s.watch(slice.Start, last, reached); err != nil {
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

// loadRange returns at least the slices that start in a range of time, and the next one.
func (s *slicedWindows[T, V]) loadRange(from, through int64) ([]Part, error) {
	if s.deferred != nil { // it may change the parts between loading and saving
		return s.Load()
	}
	return s.loadSlices(from, through)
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

// `watch` sets the next timer of a slice. `last` is the slice's last window.
func (s *slicedWindows[T, V]) watch(start int64, last Window, reached int64) error {
	if last.GivenUp(reached, s.lateness) {
		return s.keepUntil(s.expiry(last))
	}
	return s.wake(s.next(start, reached))
}

func (s *slicedWindows[T, V]) skips(at int64) bool {
	_, ok := s.windows.LastOf(at)
	return !ok
}

func (s *slicedWindows[T, V]) admits(at int64) bool {
	last, ok := s.windows.LastOf(at)
	return ok && !s.givenUp(last, s.horizon())
}

func (s *slicedWindows[T, V]) hasInputs(int64) (bool, error) { return false, nil }

func (s *slicedWindows[T, V]) inputsChanged(at int64, _ bool) error {
	last, _ := s.windows.LastOf(at)
	reached := s.reached()
	err := s.watch(s.windows.Slice(at).Start, last, reached)
	s.windows.Each(at, func(w Window) bool {
		fired := w.Fires(reached)
		switch {
		case err != nil:
		case fired && w.MaxTime() > s.closedThrough:
			err = s.revise(strconv.FormatInt(w.Start, 10))
		case !fired && s.every > 0:
			err = s.earlyAt(s.time.Named(earlyTimers + ":" + strconv.FormatInt(w.Start, 10)))
		}
		return err == nil && (fired || s.every > 0)
	})
	return err
}

// `fold` adds a final input to its slice. It sets no timer, because the slice has had its timers since the input arrived.
func (s *slicedWindows[T, V]) fold(in provisional.Input) error {
	parts, err := s.Load()
	if err != nil {
		return err
	}
	parts, i, _ := s.partOf(parts, s.windows.Slice(in.Time).Start)
	if err := s.include(&parts[i], in); err != nil {
		return err
	}
	return s.Save(parts)
}

// addInPlace adds a value to an existing slice, which is all that most values need.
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

// fewSlices is the number of slices up to which copying them all is quicker than splicing.
const fewSlices = 8

// `again` handles the windows that were already complete when a value arrived, but have not expired. A window that is within the
// allowed lateness emits a result immediately. Any other window is revised.
func (s *slicedWindows[T, V]) again(parts []Part, at, reached, horizon int64) (err error) {
	s.windows.Each(at, func(w Window) bool {
		switch {
		case !w.Fires(reached) || s.givenUp(w, horizon):
		case w.GivenUp(reached, s.lateness):
			err = s.revise(strconv.FormatInt(w.Start, 10))
		default:
			err = s.replace(parts, w, occasion{optional: true})
		}
		return err == nil && w.Fires(reached)
	})
	return err
}

func (s *slicedWindows[T, V]) revised(window string) error {
	parts, w, err := s.named(window)
	if err != nil {
		return err
	}
	return s.replace(parts, w, occasion{})
}

// `named` returns the current key's parts, and the window whose start is encoded in the given timer name.
func (s *slicedWindows[T, V]) named(window string) ([]Part, Window, error) {
	start, err := strconv.ParseInt(window, 10, 64)
	if err != nil {
		return nil, Window{}, errWindowState
	}
	parts, err := s.Load()
	w, _ := s.windows.LastOf(start)
	return parts, w, err
}

// `replace` withdraws a window's earlier results, and emits the window's new result as a revision.
func (s *slicedWindows[T, V]) replace(parts []Part, w Window, why occasion) error {
	s.withdraw(w)
	why.revision = &Revision{}
	return s.complete(w, within(parts, w), why)
}

// `within` returns the parts that begin in window w.
func within(parts []Part, w Window) []Part {
	from := 0
	for from < len(parts) && parts[from].Start < w.Start {
		from++
	}
	to := from
	for to < len(parts) && parts[to].Start < w.End {
		to++
	}
	return parts[from:to]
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

// `next` returns the first millisecond after `reached` at which a window that contains the slice ends. If all those windows have
// ended, `next` returns the time at which the last one expires.
func (s *slicedWindows[T, V]) next(start, reached int64) int64 {
	if w := s.windows.FirstAfter(max(start, reached+1)); w.Start <= start {
		return w.MaxTime()
	}
	last, _ := s.windows.LastOf(start)
	return s.expiry(last)
}

func (s *slicedWindows[T, V]) over(at int64, byData bool) error {
	closedBy, horizon := at, min(at, s.horizon())
	if byData {
		closedBy = s.reached()
	}
	parts, err := s.loadRange(math.MinInt64, max(at, closedBy)) // later slices have their own timers
	if err != nil {
		return err
	}
	w := s.windows.FirstAfter(at)
	regular := w.MaxTime() == at && !byData // otherwise the timer is for an expiry
	switch {
	case regular && s.every > 0: // the state does not record whether the window has had an early result
		err = s.replace(parts, w, occasion{optional: true})
	case regular:
		err = s.complete(w, within(parts, w), firstResult)
	}
	if err == nil && s.inputs.Exist() {
		parts, err = s.withUnstored(parts)
	}
	if err != nil || len(parts) == 0 {
		return err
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
			closed.add([]Part{p}, s.expiry(last))
		case !byData && (!regular || s.windows.FirstAfter(p.Start).MaxTime() <= at): // otherwise the slice has its own timer
			next = min(next, s.next(p.Start, at))
		}
		if !p.unstored {
			kept = append(kept, p)
		}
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

func (s *slicedWindows[T, V]) soFar(window string) error {
	early := occasion{early: true, optional: true}
	if window != "" {
		parts, w, err := s.named(strings.TrimPrefix(window, ":"))
		if err != nil || w.Fires(s.reached()) {
			return err
		}
		return s.replace(parts, w, early)
	}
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
		if err := s.replace(parts, w, early); err != nil {
			return err
		}
	}
	return s.Save(parts)
}
