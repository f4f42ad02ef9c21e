package window

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/provisional"
)

// sessionWindows implements windows that end when a key has had no value for a given gap.
//
// The stored parts are the sessions that the final values form. Provisional inputs may join several parts, so the sessions that
// emit results are computed from the parts and the provisional inputs together. If a session changes after emitting a result, the
// session's former bounds stay in state until a new result replaces the old result.
//
// A session that grows keeps its timer. When that timer fires too early, the operator sets a new timer.
type sessionWindows[T, V any] struct {
	*openWindows[T, V]
	gap  int64
	open []Window
}

func (p Part) session() Window { return Window{Start: p.Start, End: p.end} }

// `alone` returns the session of a single value.
func (s *sessionWindows[T, V]) alone(at int64) Window {
	return Window{Start: at, End: Later(at, s.gap)}
}

// `load` returns the parts and the sessions of the current key. Both are valid until the next call.
func (s *sessionWindows[T, V]) load() ([]Part, []Window, error) {
	parts, err := s.Load()
	if err != nil {
		return nil, nil, err
	}
	sessions, err := s.withInputs(parts)
	return parts, sessions, err
}

// withInputs returns the sessions that the parts form together with the provisional inputs.
func (s *sessionWindows[T, V]) withInputs(parts []Part) ([]Window, error) {
	if !s.inputs.Exist() {
		return s.sessionsOf(parts, nil), nil
	}
	times, err := s.inputs.Times()
	return s.sessionsOf(parts, times), err
}

// sessionsOf returns the sessions that the parts form together with values at the given times.
func (s *sessionWindows[T, V]) sessionsOf(parts []Part, times []int64) []Window {
	s.open = s.open[:0]
	for _, p := range parts {
		s.open = append(s.open, p.session())
	}
	for _, at := range times {
		w, first, end := mergeSessions(s.open, s.alone(at))
		s.open = slices.Replace(s.open, first, end, w)
	}
	return s.open
}

// `current` returns the session that the current record forms by itself. A combined record has several values.
func (s *sessionWindows[T, V]) current() Window {
	if c := s.combined; c != nil {
		return Window{Start: c.Earliest, End: Later(c.Latest, s.gap)}
	}
	return s.alone(s.at())
}

func (s *sessionWindows[T, V]) take(v T) (bool, error) {
	own := s.current()
	at := own.Start
	reached := s.reached()
	parts, err := s.Load()
	if err != nil {
		return true, err
	}
	if newest := len(parts) - 1; newest >= 0 && s.onlyGrows(parts[newest].session(), at, reached) {
		parts[newest].end = max(parts[newest].end, own.End)
		if err := s.add(&parts[newest], v, at); err != nil {
			return true, err
		}
		return true, s.Save(parts)
	}
	sessions, err := s.withInputs(parts)
	if err != nil {
		return true, err
	}
	w, first, end := mergeSessions(sessions, own)
	if s.givenUp(w, s.horizon()) {
		return false, nil
	}
	awake, err := s.supersede(parts, sessions[first:end], w, reached)
	if err != nil {
		return true, err
	}
	parts, i, err := s.partOf(parts, own, reached)
	if err == nil {
		err = s.add(&parts[i], v, at)
	}
	if err != nil {
		return true, err
	}
	closed := w.GivenUp(reached, s.lateness)
	switch {
	case closed:
		parts[i].changed = true
		err = errors.Join(s.revise(""), s.keepUntil(s.expiry(w)))
	case !awake:
		err = s.wake(s.next(w, reached))
	}
	if err == nil && !w.Fires(reached) {
		err = s.change(parts, i)
	}
	if err != nil {
		return true, err
	}
	if closed || !w.Fires(reached) {
		return true, s.Save(parts)
	}
	why := occasion{revision: cmp.Or(s.takeReplaced(w), &Revision{}), optional: true}
	if err := s.Save(parts); err != nil {
		return true, err
	}
	return true, s.complete(w, within(parts, w), why)
}

// onlyGrows reports whether a value with this timestamp changes nothing but the end and the accumulator of the newest session, as
// most values do.
func (s *sessionWindows[T, V]) onlyGrows(newest Window, at, reached int64) bool {
	return newest.Start <= at && at <= newest.End && newest.MaxTime() > max(reached, s.closedThrough) && s.every == 0 && !s.inputs.Exist()
}

// `supersede` records that some sessions are merged into w. The result `awake` is true if one of those sessions already has a timer
// that w can use.
func (s *sessionWindows[T, V]) supersede(parts []Part, sessions []Window, w Window, reached int64) (awake bool, err error) {
	next := s.next(w, reached)
	for _, was := range sessions {
		awake = awake || !was.GivenUp(reached, s.lateness) && s.next(was, reached) <= next
		if (was.Fires(reached) || s.every > 0) && !s.isStale(parts, was) {
			err = errors.Join(err, s.note(was))
		}
	}
	return awake, err
}

// isStale reports whether a session has changed since its last result.
func (s *sessionWindows[T, V]) isStale(parts []Part, w Window) bool {
	return hasChanged(within(parts, w)) || slices.ContainsFunc(s.replaced, w.overlaps)
}

func hasChanged(parts []Part) bool {
	return slices.ContainsFunc(parts, func(p Part) bool { return p.changed })
}

func (w Window) overlaps(other Window) bool { return w.Start < other.End && other.Start < w.End }

// `note` adds the bounds `was` to the sessions whose results must be replaced. The replacement has to happen before downstream
// operators treat the old result as final.
func (s *sessionWindows[T, V]) note(was Window) error {
	if !slices.Contains(s.replaced, was) {
		s.replaced = append(s.replaced, was)
	}
	if !s.stamps.Stamps() {
		return nil
	}
	return s.keepUntil(s.expiry(was))
}

// partOf merges the parts that touch w into one part. If there are none, it adds an empty part.
func (s *sessionWindows[T, V]) partOf(parts []Part, w Window, reached int64) (_ []Part, i int, err error) {
	for i < len(parts) && parts[i].end < w.Start {
		i++
	}
	joined, end := Part{Start: w.Start, end: w.End}, i
	for ; end < len(parts) && parts[end].Start <= w.End; end++ {
		p := parts[end]
		joined.Start, joined.end, joined.Acc = min(joined.Start, p.Start), max(joined.end, p.end), p.Acc
		joined.changed = joined.changed || p.changed && !p.session().Fires(reached)
	}
	if end-i > 1 {
		joined.Acc, err = s.contents.Merge(nil, parts[i:end])
	}
	s.parts = slices.Replace(parts, i, end, joined)
	return s.parts, i, err
}

func (s *sessionWindows[T, V]) skips(int64) bool { return false }

func (s *sessionWindows[T, V]) admits(at int64) bool { return !s.givenUp(s.alone(at), s.horizon()) }

func (s *sessionWindows[T, V]) hasInputs(at int64) (bool, error) {
	times, err := s.inputs.Times()
	return slices.Contains(times, at), err
}

func (s *sessionWindows[T, V]) inputsChanged(at int64, had bool) error {
	parts, err := s.Load()
	if err != nil {
		return err
	}
	times, err := s.inputs.Times()
	if err != nil {
		return err
	}
	before := slices.DeleteFunc(slices.Clone(times), func(t int64) bool { return t == at })
	if had {
		before = append(before, at)
	}
	reached, sessions := s.reached(), s.sessionsOf(parts, before)
	whole, first, end := mergeSessions(sessions, s.alone(at))
	if _, err := s.supersede(parts, sessions[first:end], whole, reached); err != nil {
		return err
	}
	for _, w := range s.sessionsOf(parts, times) { // a withdrawal may leave several sessions, or none
		if w.overlaps(whole) {
			err = errors.Join(err, s.renew(w, reached))
		}
	}
	if slices.ContainsFunc(s.replaced, whole.overlaps) {
		err = errors.Join(err, s.revise(""))
	}
	return errors.Join(err, s.Save(parts))
}

// `renew` schedules the next result of a session whose provisional inputs have changed. To mark the session as stale, it records
// the session's own bounds as replaced.
func (s *sessionWindows[T, V]) renew(w Window, reached int64) (err error) {
	switch {
	case w.Fires(reached):
		err = s.note(w)
	case s.every > 0:
		err = errors.Join(s.note(w), s.earlyAt(s.early))
	}
	if w.GivenUp(reached, s.lateness) {
		return errors.Join(err, s.keepUntil(s.expiry(w)))
	}
	return errors.Join(err, s.wake(s.next(w, reached)))
}

func (s *sessionWindows[T, V]) fold(in provisional.Input) error {
	parts, err := s.Load()
	if err != nil {
		return err
	}
	parts, i, err := s.partOf(parts, s.alone(in.Time), math.MinInt64)
	if err == nil {
		err = s.include(&parts[i], in)
	}
	if err != nil {
		return err
	}
	return s.Save(parts)
}

// takeReplaced removes from `s.replaced` the sessions that w replaces, withdraws their results, and returns the sessions as a
// revision. It returns nil if there are none.
func (s *sessionWindows[T, V]) takeReplaced(w Window) (revision *Revision) {
	s.replaced = slices.DeleteFunc(s.replaced, func(was Window) bool {
		if !was.overlaps(w) {
			return false
		}
		s.withdraw(was)
		revision = cmp.Or(revision, &Revision{})
		revision.Replaces = append(revision.Replaces, was)
		return true
	})
	if revision != nil {
		slices.SortFunc(revision.Replaces, func(a, b Window) int { return cmp.Compare(a.Start, b.Start) })
	}
	return revision
}

// `next` returns the first ms after the given time at which a session closes or expires.
func (s *sessionWindows[T, V]) next(w Window, reached int64) int64 {
	if !w.Fires(reached) {
		return w.MaxTime()
	}
	return s.expiry(w)
}

// `emit` emits the result of session w. If w replaces earlier sessions, the result is a revision of those sessions. Otherwise
// why.revision applies.
func (s *sessionWindows[T, V]) emit(parts []Part, w Window, why occasion) error {
	own := within(parts, w)
	for i := range own {
		own[i].changed = false
	}
	if len(s.replaced) > 0 {
		why.revision = cmp.Or(s.takeReplaced(w), why.revision)
	}
	return s.complete(w, own, why)
}

func (s *sessionWindows[T, V]) revised(string) error {
	parts, sessions, err := s.load()
	if err != nil {
		return err
	}
	reached := s.reached()
	for _, w := range sessions {
		pending := w.GivenUp(reached, s.lateness) && hasChanged(within(parts, w))
		if pending || s.inputs.Exist() && w.Fires(reached) && slices.Contains(s.replaced, w) {
			if err := s.emit(parts, w, occasion{revision: &Revision{}}); err != nil {
				return err
			}
		}
	}
	s.replaced = slices.DeleteFunc(s.replaced, func(was Window) bool {
		gone := !slices.ContainsFunc(sessions, was.overlaps)
		if gone {
			s.withdraw(was)
		}
		return gone
	})
	return s.Save(parts)
}

// `finish` emits the result of a session that the watermark has just reached.
func (s *sessionWindows[T, V]) finish(parts []Part, w Window) error {
	if s.every > 0 && !s.isStale(parts, w) {
		s.replaced = append(s.replaced, w)
	}
	return s.emit(parts, w, occasion{optional: s.every > 0 || s.lateness > 0})
}

// `outlives` reports whether the open session w replaces a result that data time is about to make final.
func (s *sessionWindows[T, V]) outlives(w Window, dataTime int64) bool {
	return s.stamps.Stamps() && !w.Fires(s.reached()) &&
		slices.ContainsFunc(s.replaced, func(was Window) bool { return was.overlaps(w) && s.expiry(was) <= dataTime })
}

// standIn emits an interim result for an open session that replaces earlier results. Otherwise a table downstream would have no row
// for that session.
func (s *sessionWindows[T, V]) standIn(parts []Part, w Window) error {
	if err := s.emit(parts, w, occasion{early: s.every > 0, optional: s.every > 0}); err != nil || s.every > 0 {
		return err
	}
	return s.note(w)
}

func (s *sessionWindows[T, V]) over(at int64, byData bool) error {
	parts, sessions, err := s.load()
	if err != nil || len(sessions) == 0 {
		return err
	}
	for _, w := range sessions {
		switch {
		case !byData && w.MaxTime() == at:
			err = s.finish(parts, w)
		case byData && s.outlives(w, at):
			err = s.standIn(parts, w)
		}
		if err != nil {
			return err
		}
	}
	return s.tidy(parts, sessions, at, byData)
}

// `tidy` drops the expired sessions, and sets the timers of the others.
func (s *sessionWindows[T, V]) tidy(parts []Part, sessions []Window, at int64, byData bool) error {
	closedBy, horizon := at, min(at, s.horizon())
	if byData {
		closedBy = s.reached()
	}
	next, closed := int64(math.MaxInt64), closedParts{}
	for _, w := range sessions {
		switch own := within(parts, w); {
		case w.GivenUp(horizon, s.lateness):
			if err := s.contents.Drop(w.Start, w.End); err != nil {
				return err
			}
			parts = parts[len(own):] // sessions expire in order
			s.replaced = slices.DeleteFunc(s.replaced, w.overlaps)
		case w.GivenUp(closedBy, s.lateness):
			closed.add(own, s.expiry(w))
		case !byData:
			next = min(next, s.next(w, at))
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
	return s.Save(parts)
}

func (s *sessionWindows[T, V]) soFar(string) error {
	parts, sessions, err := s.load()
	if err != nil {
		return err
	}
	reached := s.reached()
	for _, w := range sessions {
		if !w.Fires(reached) && s.isStale(parts, w) {
			if err := s.emit(parts, w, occasion{early: true, optional: true}); err != nil {
				return err
			}
		}
	}
	return s.Save(parts)
}

// mergeSessions merges a new session with the sessions that it overlaps or touches. Those sessions have indexes in [first, next).
// The given sessions must be sorted, and none may touch another.
func mergeSessions(sessions []Window, w Window) (joined Window, first, next int) {
	for first < len(sessions) && sessions[first].End < w.Start {
		first++
	}
	for next = first; next < len(sessions) && sessions[next].Start <= w.End; next++ {
		w.Start, w.End = min(w.Start, sessions[next].Start), max(w.End, sessions[next].End)
	}
	return w, first, next
}
