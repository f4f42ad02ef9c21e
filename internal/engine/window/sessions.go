package window

import (
	"cmp"
	"errors"
	"math"
	"slices"
)

// bySession are windows that end when nothing comes for a while.
//
// A session that becomes longer keeps its timer, which sets another one when it fires too early.
type sessionWindows[T, V any] struct {
	*openWindows[T, V]
	gap  int64
	open []Window
}

func (p Part) session() Window { return Window{Start: p.Start, End: p.end} }

func (s *sessionWindows[T, V]) take(v T) (bool, error) {
	s.results = s.results[:0]
	at, reached := s.at(), s.reached()
	parts, err := s.Load()
	if err != nil {
		return true, err
	}
	s.open = s.open[:0]
	for _, p := range parts {
		s.open = append(s.open, p.session())
	}
	w, first, end := mergeSessions(s.open, Window{Start: at, End: Later(at, s.gap)})
	if s.givenUp(w, s.horizon()) {
		return false, nil
	}
	joined, awake, err := s.join(w, parts[first:end], reached)
	if err != nil {
		return true, err
	}
	parts = slices.Replace(parts, first, end, joined)
	s.parts = parts
	if err := s.add(&parts[first], v, at); err != nil {
		return true, err
	}
	closed := w.GivenUp(reached, s.lateness)
	switch {
	case closed:
		parts[first].changed = true
		err = errors.Join(s.revise(""), s.keepUntil(s.expiry(w)))
	case !awake:
		err = s.wake(s.next(w, reached))
	}
	if err == nil && !w.Fires(reached) {
		err = s.change(parts, first)
	}
	var revision *Revision
	again := w.Fires(reached) && !closed
	if again {
		revision = s.takeReplaced(w)
	}
	if err == nil {
		err = s.Save(parts)
	}
	if err == nil && again {
		err = s.complete(parts[first], revision)
	}
	return true, err
}

// join makes one session of several. awake reports that one of them has a timer that serves it.
func (s *sessionWindows[T, V]) join(w Window, parts []Part, reached int64) (joined Part, awake bool, err error) {
	joined = Part{Start: w.Start, end: w.End}
	next := s.next(w, reached)
	revises := len(parts) > 0 && parts[0].session().GivenUp(reached, s.lateness) // the first one closes first
	for _, p := range parts {
		was := p.session()
		closed := was.GivenUp(reached, s.lateness)
		awake = awake || !closed && s.next(was, reached) <= next
		joined.changed = joined.changed || p.changed && !was.Fires(reached)
		if pending := closed && p.changed; revises && was.Fires(reached) && !pending {
			s.replaced = append(s.replaced, was)
		}
	}
	switch len(parts) {
	case 0:
	case 1:
		joined.Acc = parts[0].Acc
	default:
		joined.Acc, err = s.contents.Merge(nil, parts)
	}
	return joined, awake, err
}

// takeReplaced removes the notes of the sessions that have become part of w, and returns them as a revision; nil if there are none.
func (s *sessionWindows[T, V]) takeReplaced(w Window) (revision *Revision) {
	s.replaced = slices.DeleteFunc(s.replaced, func(was Window) bool {
		if was.Start < w.Start || was.End > w.End {
			return false
		}
		revision = cmp.Or(revision, &Revision{})
		revision.Replaces = append(revision.Replaces, was)
		return true
	})
	if revision != nil {
		slices.SortFunc(revision.Replaces, func(a, b Window) int { return cmp.Compare(a.Start, b.Start) })
	}
	return revision
}

// next returns the first ms after reached with which something of a session is over.
func (s *sessionWindows[T, V]) next(w Window, reached int64) int64 {
	if !w.Fires(reached) {
		return w.MaxTime()
	}
	return s.expiry(w)
}

func (s *sessionWindows[T, V]) complete(p Part, revision *Revision) error {
	return s.give(p.session(), []Part{p}, p.Start, p.end, revision)
}

// emit gives the results of the sessions that due selects, and returns all sessions as they are then.
func (s *sessionWindows[T, V]) emit(due func(Part) bool, revised bool) ([]Part, error) {
	parts, err := s.Load()
	if err != nil {
		return nil, err
	}
	for i, p := range parts {
		if !due(p) {
			continue
		}
		revision := s.takeReplaced(p.session())
		if parts[i].changed = false; revised {
			revision = cmp.Or(revision, &Revision{})
		}
		if err := s.complete(p, revision); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

func (s *sessionWindows[T, V]) revised(string) error {
	reached := s.reached()
	parts, err := s.emit(func(p Part) bool { return p.changed && p.session().GivenUp(reached, s.lateness) }, true)
	if err != nil {
		return err
	}
	return s.Save(parts)
}

func (s *sessionWindows[T, V]) over(at int64, byData bool) error {
	parts, err := s.emit(func(p Part) bool { return p.end-1 == at && !byData }, false)
	if err != nil || len(parts) == 0 {
		return err
	}
	closedBy, horizon := at, min(at, s.horizon())
	if byData {
		closedBy = s.reached()
	}
	next, kept, closed := int64(math.MaxInt64), parts[:0], closedParts{}
	for _, p := range parts {
		switch w := p.session(); {
		case w.GivenUp(horizon, s.lateness):
			if err := s.contents.Drop(p.Start, p.end); err != nil {
				return err
			}
			continue
		case w.GivenUp(closedBy, s.lateness):
			closed.add(p, s.expiry(w))
		case !byData:
			next = min(next, s.next(w, at))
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

func (s *sessionWindows[T, V]) soFar() error {
	parts, err := s.Load()
	if err != nil {
		return err
	}
	reached := s.reached()
	for i, p := range parts {
		if p.changed && !p.session().Fires(reached) {
			parts[i].changed = false
			if err := s.complete(p, nil); err != nil {
				return err
			}
		}
	}
	return s.Save(parts)
}

// mergeSessions finds the sessions that a new one overlaps or touches: those from first on, before next, become one with it. Sessions are in
// order, and none of them touches another.
func mergeSessions(sessions []Window, w Window) (joined Window, first, next int) {
	for first < len(sessions) && sessions[first].End < w.Start {
		first++
	}
	for next = first; next < len(sessions) && sessions[next].Start <= w.End; next++ {
		w.Start, w.End = min(w.Start, sessions[next].Start), max(w.End, sessions[next].End)
	}
	return w, first, next
}
