package holdfast

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/windows"
)

// sessions are windows that end when nothing comes for a while.
//
// A session that becomes longer keeps its timer, which sets another one when it fires too early.
type sessions[T, V any] struct {
	*openWindows[T, V]
	gap  int64
	open []windows.Window
}

func (p windowPart) session() windows.Window { return windows.Window{Start: p.start, End: p.end} }

func (s *sessions[T, V]) take(v T) (bool, error) {
	s.results = s.results[:0]
	at, reached := s.at(), s.reached()
	parts, err := s.load()
	if err != nil {
		return true, err
	}
	s.open = s.open[:0]
	for _, p := range parts {
		s.open = append(s.open, p.session())
	}
	w, first, end := windows.Join(s.open, windows.Window{Start: at, End: windows.Later(at, s.gap)})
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
		err = s.save(parts)
	}
	if err == nil && again {
		err = s.complete(parts[first], revision)
	}
	return true, err
}

// join makes one session of several. awake reports that one of them has a timer that serves it.
func (s *sessions[T, V]) join(w windows.Window, parts []windowPart, reached int64) (joined windowPart, awake bool, err error) {
	joined = windowPart{start: w.Start, end: w.End}
	next := s.next(w, reached)
	revises := len(parts) > 0 && parts[0].session().GivenUp(reached, s.lateness) // the first one closes first
	for _, p := range parts {
		was := p.session()
		closed := was.GivenUp(reached, s.lateness)
		awake = awake || !closed && s.next(was, reached) <= next
		joined.changed = joined.changed || p.changed && !was.Fires(reached)
		if pending := closed && p.changed; revises && was.Fires(reached) && !pending {
			s.replaced = append(s.replaced, TimeWindow(was))
		}
	}
	switch len(parts) {
	case 0:
	case 1:
		joined.acc = parts[0].acc
	default:
		joined.acc, err = s.contents.merge(nil, parts)
	}
	return joined, awake, err
}

// takeReplaced removes the notes of the sessions that have become part of w, and returns them as a revision; nil if there are none.
func (s *sessions[T, V]) takeReplaced(w windows.Window) (revision *Revision) {
	s.replaced = slices.DeleteFunc(s.replaced, func(was TimeWindow) bool {
		if was.Start < w.Start || was.End > w.End {
			return false
		}
		revision = cmp.Or(revision, &Revision{})
		revision.Replaces = append(revision.Replaces, was)
		return true
	})
	if revision != nil {
		slices.SortFunc(revision.Replaces, func(a, b TimeWindow) int { return cmp.Compare(a.Start, b.Start) })
	}
	return revision
}

// next is the first ms after reached with which something of a session is over.
func (s *sessions[T, V]) next(w windows.Window, reached int64) int64 {
	if !w.Fires(reached) {
		return w.MaxTime()
	}
	return s.expiry(w)
}

func (s *sessions[T, V]) complete(p windowPart, revision *Revision) error {
	return s.give(TimeWindow{p.start, p.end}, []windowPart{p}, p.start, p.end, revision)
}

// emit gives the results of the sessions that due selects, and returns all sessions as they are then.
func (s *sessions[T, V]) emit(due func(windowPart) bool, revised bool) ([]windowPart, error) {
	parts, err := s.load()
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

func (s *sessions[T, V]) revised(string) error {
	reached := s.reached()
	parts, err := s.emit(func(p windowPart) bool { return p.changed && p.session().GivenUp(reached, s.lateness) }, true)
	if err != nil {
		return err
	}
	return s.save(parts)
}

func (s *sessions[T, V]) over(at int64, byData bool) error {
	parts, err := s.emit(func(p windowPart) bool { return p.end-1 == at && !byData }, false)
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
			if err := s.contents.drop(p.start, p.end); err != nil {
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
	return s.save(kept)
}

func (s *sessions[T, V]) soFar() error {
	parts, err := s.load()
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
	return s.save(parts)
}
