package window

import (
	"errors"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/provisional"
)

// sessionWindows implements windows that end when a key has had no value for a given gap. This file forms the sessions, and
// sessionresults.go reports them.
//
// The stored parts are the sessions that the final values form. Provisional inputs may join several parts, so the sessions that
// emit results are computed from the parts and the provisional inputs together.
//
// A session that grows keeps its timer. When that timer fires too early, the operator sets a new timer.
type sessionWindows[T, V any] struct {
	*keyWindows[T, V]
	gap int64
	// remembersExpired is set if a record that belongs to an expired session is late.
	remembersExpired bool
	// extendsInPlace enables the shortcut extendNewest.
	extendsInPlace bool
	// buffer holds the result of sessionsOf.
	buffer []Window
}

func newSessionWindows[T, V any](k *keyWindows[T, V], a Assigner) *sessionWindows[T, V] {
	s := &sessionWindows[T, V]{keyWindows: k, gap: a.size.Milliseconds(), remembersExpired: k.lifetime.RemembersSessions()}
	s.openShortcuts()
	return s
}

func (p Part) session() Window { return Window{Start: p.Start, End: p.end} }

// sessionAt returns the session that a single value forms.
func (s *sessionWindows[T, V]) sessionAt(at int64) Window {
	return Window{Start: at, End: Later(at, s.gap)}
}

func (s *sessionWindows[T, V]) lastWindowOf(at int64) (Window, bool) { return s.sessionAt(at), true }

// sessionOfRecord returns the session that the current record forms by itself. A combined record has several values.
func (s *sessionWindows[T, V]) sessionOfRecord() Window {
	if c := s.combined; c != nil {
		return Window{Start: c.Earliest, End: Later(c.Latest, s.gap)}
	}
	return s.sessionAt(s.lifetime.TimeOfValue())
}

// loadSessions returns the parts and the sessions of the current key. Both are valid until the next call.
func (s *sessionWindows[T, V]) loadSessions() ([]Part, []Window, error) {
	parts, err := s.Load()
	if err != nil {
		return nil, nil, err
	}
	times, err := s.inputs.Times()
	return parts, s.sessionsOf(parts, times), err
}

// sessionsOf returns the sessions that the parts form together with values at the given times.
func (s *sessionWindows[T, V]) sessionsOf(parts []Part, times []int64) []Window {
	s.buffer = s.buffer[:0]
	for _, p := range parts {
		s.buffer = append(s.buffer, p.session())
	}
	for _, at := range times {
		w, first, end := mergeSessions(s.buffer, s.sessionAt(at))
		s.buffer = slices.Replace(s.buffer, first, end, w)
	}
	return s.buffer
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

func (s *sessionWindows[T, V]) add(v T) (bool, error) {
	own := s.sessionOfRecord()
	now := s.lifetime.Now()
	parts, err := s.Load()
	if err != nil {
		return true, err
	}
	if added, err := s.extendNewest(parts, v, own, now); added || err != nil {
		return true, err
	}
	times, err := s.inputs.Times()
	if err != nil {
		return true, err
	}
	sessions := s.sessionsOf(parts, times)
	merged, first, end := mergeSessions(sessions, own)
	absorbed := sessions[first:end]
	if now.IsLate(merged.MaxTime()) || s.mayBelongToExpired(own, absorbed, now) {
		return false, nil
	}
	if err := s.outdateAll(parts, absorbed, now); err != nil {
		return true, err
	}
	if !hasTimerFor(merged, absorbed, now) {
		if err := now.Watch(merged.MaxTime()); err != nil {
			return true, err
		}
	}
	parts, i, err := s.partOf(parts, own, now.Reached)
	if err == nil {
		err = s.addTo(&parts[i], v, own.Start)
	}
	if err != nil {
		return true, err
	}
	return true, s.saveChanged(parts, &parts[i], merged, now)
}

// mayBelongToExpired reports whether a record, which by itself forms the session `own`, could be part of an expired session. Such a
// session is remembered only until `own` has expired too. An older record is in time only if it lies within a live session.
func (s *sessionWindows[T, V]) mayBelongToExpired(own Window, absorbed []Window, now provisional.Moment) bool {
	if !s.remembersExpired || len(absorbed) > 0 && absorbed[0].Start <= own.Start {
		return false
	}
	return len(s.expired) > 0 && own.Start <= s.expired[0].End || now.IsLate(own.MaxTime())
}

// hasTimerFor reports whether one of the absorbed sessions has a timer that fires early enough for the merged session.
func hasTimerFor(merged Window, absorbed []Window, now provisional.Moment) bool {
	return slices.ContainsFunc(absorbed, func(w Window) bool {
		return now.Phase(w.MaxTime()) < provisional.Closed && now.PhaseEnd(w.MaxTime()) <= now.PhaseEnd(merged.MaxTime())
	})
}

// partOf merges the parts that touch w into one part. If there are none, it adds an empty part. The new part is unreported if an early
// result is pending for one of the old ones, which must therefore end after `reached`.
func (s *sessionWindows[T, V]) partOf(parts []Part, w Window, reached int64) (_ []Part, i int, err error) {
	for i < len(parts) && parts[i].end < w.Start {
		i++
	}
	joined, end := Part{Start: w.Start, end: w.End}, i
	for ; end < len(parts) && parts[end].Start <= w.End; end++ {
		p := parts[end]
		joined.Start, joined.end, joined.Acc = min(joined.Start, p.Start), max(joined.end, p.end), p.Acc
		joined.unreported = joined.unreported || p.unreported && p.session().MaxTime() > reached
	}
	if end-i > 1 {
		joined.Acc, err = s.contents.Merge(nil, parts[i:end])
	}
	s.parts = slices.Replace(parts, i, end, joined)
	return s.parts, i, err
}

func (s *sessionWindows[T, V]) inputsChanged(at int64, existed bool) error {
	parts, err := s.Load()
	if err != nil {
		return err
	}
	times, err := s.inputs.Times()
	if err != nil {
		return err
	}
	formerTimes := slices.DeleteFunc(slices.Clone(times), func(t int64) bool { return t == at })
	if existed {
		formerTimes = append(formerTimes, at)
	}
	now, former := s.lifetime.Now(), s.sessionsOf(parts, formerTimes)
	affected, first, end := mergeSessions(former, s.sessionAt(at))
	err = s.outdateAll(parts, former[first:end], now)
	for _, w := range s.sessionsOf(parts, times) { // a withdrawal may leave several sessions, or none
		if w.overlaps(affected) {
			err = errors.Join(err, s.scheduleResult(w, now), now.Watch(w.MaxTime()))
		}
	}
	if slices.ContainsFunc(s.outdated, affected.overlaps) {
		err = errors.Join(err, provisional.Revise().Set(s.Op))
	}
	return errors.Join(err, s.Save(parts))
}

func (s *sessionWindows[T, V]) fold(in provisional.Input) error {
	parts, err := s.Load()
	if err != nil {
		return err
	}
	parts, i, err := s.partOf(parts, s.sessionAt(in.Time), math.MinInt64)
	if err == nil {
		err = s.foldInto(&parts[i], in)
	}
	if err != nil {
		return err
	}
	return s.Save(parts)
}

func (s *sessionWindows[T, V]) advance(timer provisional.Timer) error {
	parts, sessions, err := s.loadSessions()
	if err != nil || len(sessions)+len(s.expired) == 0 {
		return err
	}
	now := s.lifetime.MomentOf(&timer)
	for _, w := range sessions {
		switch {
		case now.Closes && w.MaxTime() == now.Reached:
			err = s.reportClosing(parts, w)
		case !now.Closes && now.Phase(w.MaxTime()) == provisional.Open && s.replacesExpiring(w, timer.Time):
			err = s.reportInterim(parts, w)
		}
		if err != nil {
			return err
		}
	}
	return s.expire(parts, sessions, now)
}

// expire discards the expired sessions, and sets the next timers of the others.
func (s *sessionWindows[T, V]) expire(parts []Part, sessions []Window, now provisional.Moment) error {
	var closed provisional.ClosedState
	next := int64(math.MaxInt64)
	for _, w := range sessions {
		own := within(parts, w)
		switch phase := now.Phase(w.MaxTime()); {
		case phase == provisional.Expired:
			if err := s.contents.Drop(w.Start, w.End); err != nil {
				return err
			}
			parts = parts[len(own):] // sessions expire in order
			s.outdated = slices.DeleteFunc(s.outdated, w.overlaps)
			s.expired = append(s.expired[:0], w)
		case phase == provisional.Closed:
			closed.Add(w.MaxTime(), accumulatorBytes(own))
		case now.Closes:
			next = min(next, now.PhaseEnd(w.MaxTime()))
		}
	}
	if next < math.MaxInt64 {
		if err := s.lifetime.WakeAfter(next); err != nil {
			return err
		}
	}
	if err := errors.Join(s.lifetime.Keep(closed), s.watchExpired(len(parts) > 0)); err != nil {
		return err
	}
	return s.Save(parts)
}

// watchExpired forgets the expired session once a record at its end would be late anyway. Until then the key needs a timer, which it
// has if it has other parts.
func (s *sessionWindows[T, V]) watchExpired(hasParts bool) error {
	if len(s.expired) == 0 {
		return nil
	}
	last := s.sessionAt(s.expired[0].End).MaxTime()
	switch {
	case !s.remembersExpired || s.lifetime.Now().IsLate(last):
		s.expired = s.expired[:0]
	case !hasParts:
		return s.lifetime.WakeAtExpiry(last)
	}
	return nil
}

func accumulatorBytes(parts []Part) (bytes int) {
	for _, p := range parts {
		bytes += len(p.Acc)
	}
	return bytes
}
