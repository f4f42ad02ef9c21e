package window

import (
	"cmp"
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/provisional"
)

// The bounds of a session are its origin, and they change as it grows, merges or splits. A key therefore lists the bounds whose results
// are out of date in StoredParts.outdated. The next result that overlaps such bounds withdraws and names them.

// outdate records that the result under the given bounds, if there is one, is out of date. It has to be replaced before downstream
// operators take it as final.
func (s *sessionWindows[T, V]) outdate(w Window) error {
	if !slices.Contains(s.outdated, w) {
		s.outdated = append(s.outdated, w)
	}
	if !s.results.CanWithdraw() {
		return nil
	}
	return s.lifetime.WakeAtExpiry(w.MaxTime())
}

// outdateAll outdates the results of sessions that are about to change.
func (s *sessionWindows[T, V]) outdateAll(parts []Part, sessions []Window, now provisional.Moment) (err error) {
	for _, w := range sessions {
		emits := now.Phase(w.MaxTime()) != provisional.Open || s.lifetime.HasEarlyResults()
		if emits && !s.owesResult(parts, w) {
			err = errors.Join(err, s.outdate(w))
		}
	}
	return err
}

// owesResult reports whether a session has changed since its last result.
func (s *sessionWindows[T, V]) owesResult(parts []Part, w Window) bool {
	return hasUnreported(within(parts, w)) || slices.ContainsFunc(s.outdated, w.overlaps)
}

func hasUnreported(parts []Part) bool {
	return slices.ContainsFunc(parts, func(p Part) bool { return p.unreported })
}

// withdrawOutdated withdraws the outdated results that w replaces, and returns their bounds as a revision. It returns nil if there are none.
func (s *sessionWindows[T, V]) withdrawOutdated(w Window) *Revision {
	var replaces []Window
	for _, former := range s.outdated {
		if former.overlaps(w) {
			s.withdraw(former)
			replaces = append(replaces, former)
		}
	}
	if replaces == nil {
		return nil
	}
	s.outdated = slices.DeleteFunc(s.outdated, w.overlaps)
	slices.SortFunc(replaces, func(a, b Window) int { return cmp.Compare(a.Start, b.Start) })
	return &Revision{Replaces: replaces}
}

// saveChanged saves the parts after one of them, in session w, has got a value. It reports or schedules the session's next result.
func (s *sessionWindows[T, V]) saveChanged(parts []Part, changed *Part, w Window, now provisional.Moment) (err error) {
	switch now.Phase(w.MaxTime()) {
	case provisional.Open:
		err = s.scheduleEarly(changed)
	case provisional.InLateness:
		revision := cmp.Or(s.withdrawOutdated(w), &Revision{})
		if err := s.Save(parts); err != nil {
			return err
		}
		return s.report(parts, Pane{w, revision}, provisional.Allowed)
	default:
		changed.unreported = true
		err = provisional.Revise().Set(s.Op)
	}
	if err != nil {
		return err
	}
	return s.Save(parts)
}

// scheduleResult makes a session whose provisional inputs have changed owe a result, unless it is still to emit its first.
func (s *sessionWindows[T, V]) scheduleResult(w Window, now provisional.Moment) error {
	switch {
	case now.Phase(w.MaxTime()) != provisional.Open:
		return s.outdate(w)
	case s.lifetime.HasEarlyResults():
		return errors.Join(s.outdate(w), s.setEarlyTimer())
	}
	return nil
}

// reportSession reports the result of a session, in place of the outdated results that it overlaps.
func (s *sessionWindows[T, V]) reportSession(parts []Part, pane Pane, reason provisional.Reason) error {
	own := within(parts, pane.Window)
	for i := range own {
		own[i].unreported = false
	}
	pane.Revision = cmp.Or(s.withdrawOutdated(pane.Window), pane.Revision)
	return s.report(own, pane, reason)
}

// reportClosing reports a session that the watermark has just reached.
func (s *sessionWindows[T, V]) reportClosing(parts []Part, w Window) error {
	if s.lifetime.HasEarlyResults() && !s.owesResult(parts, w) {
		s.outdated = append(s.outdated, w) // its last early result
	}
	reason := provisional.Due
	if s.lifetime.HasEarlyResults() || s.lifetime.HasLateness() {
		reason = provisional.Allowed
	}
	return s.reportSession(parts, Pane{Window: w}, reason)
}

// replacesExpiring reports whether session w replaces a result that data time is about to make final.
func (s *sessionWindows[T, V]) replacesExpiring(w Window, dataTime int64) bool {
	return s.results.CanWithdraw() && slices.ContainsFunc(s.outdated, func(former Window) bool {
		return former.overlaps(w) && s.lifetime.Expiry(former.MaxTime()) <= dataTime
	})
}

// reportInterim reports an open session whose outdated results have to be withdrawn now. Otherwise a table downstream would have no row
// for that session.
func (s *sessionWindows[T, V]) reportInterim(parts []Part, w Window) error {
	if s.lifetime.HasEarlyResults() {
		return s.reportSession(parts, Pane{Window: w}, provisional.Early)
	}
	if err := s.reportSession(parts, Pane{Window: w}, provisional.Due); err != nil {
		return err
	}
	return s.outdate(w)
}

func (s *sessionWindows[T, V]) revise(provisional.Timer) error {
	parts, sessions, err := s.loadSessions()
	if err != nil {
		return err
	}
	now := s.lifetime.Now()
	for _, w := range sessions {
		phase := now.Phase(w.MaxTime())
		hasNewValues := phase >= provisional.Closed && hasUnreported(within(parts, w))
		hasNewInputs := phase != provisional.Open && s.inputs.Exist() && slices.Contains(s.outdated, w)
		if hasNewValues || hasNewInputs {
			if err := s.reportSession(parts, Pane{w, &Revision{}}, provisional.Due); err != nil {
				return err
			}
		}
	}
	s.withdrawEmptied(sessions)
	return s.Save(parts)
}

// withdrawEmptied withdraws the outdated results that no session will replace, because all their inputs were withdrawn.
func (s *sessionWindows[T, V]) withdrawEmptied(sessions []Window) {
	s.outdated = slices.DeleteFunc(s.outdated, func(former Window) bool {
		emptied := !slices.ContainsFunc(sessions, former.overlaps)
		if emptied {
			s.withdraw(former)
		}
		return emptied
	})
}

func (s *sessionWindows[T, V]) reportEarly(provisional.Timer) error {
	parts, sessions, err := s.loadSessions()
	if err != nil {
		return err
	}
	now := s.lifetime.Now()
	for _, w := range sessions {
		if now.Phase(w.MaxTime()) == provisional.Open && s.owesResult(parts, w) {
			if err := s.reportSession(parts, Pane{Window: w}, provisional.Early); err != nil {
				return err
			}
		}
	}
	return s.Save(parts)
}
