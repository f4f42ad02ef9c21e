package relational

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// maxTimelineBytes limits the memory for the rows or sessions of one key.
const maxTimelineBytes = 256 << 20

// sessions divides the rows of each key at their gaps. It reads all that a key has before the first change, and writes the difference
// at the step.
type sessions struct {
	*node
	gap     int64
	grouped bool
	groups  *groups
	horizon *horizon
	stored  *bag
	byKey   map[string]*timeline
	changed []*timeline
	// `size` is the memory of all timelines, and `largest` is the most that one of them has had.
	size, largest int

	expected []Ref
	scratch  []byte
}

// timeline is the state of one key.
type timeline struct {
	key   []byte
	spans []span
	// `stored` is what the state has, and `emitted` is what later operators have of the open sessions.
	stored  []entry
	emitted []counted
	// No span begins before `start`, and no session ends before `due`.
	start, due int64
	size       int
}

// span is a part of a session: either a counted row, or the group of the rows between two times.
type span struct {
	first, last int64
	row         []byte
	count       int64
	group       *group
}

// counted is an outcome with its weight.
type counted struct {
	outcome
	count int64
}

func newSessions(n *node) (s *sessions, err error) {
	spec := n.spec.GetSessions()
	s = &sessions{node: n, gap: spec.GetGap(), grouped: spec.GetGrouped(), horizon: n.horizons[0], byKey: map[string]*timeline{}}
	n.chain.track(&s.size)
	if s.groups, err = newGroups(n.chain, spec.GetAggregate()); err != nil {
		return nil, err
	}
	s.stored, err = n.bag(rowsState)
	return s, err
}

func (s *sessions) process(_ int, deltas []delta) error {
	s.expected = s.expected[:0]
	for _, d := range deltas {
		s.expected = append(s.expected, Ref{Key: d.key})
	}
	s.stored.Expect(s.expected)
	for i, d := range deltas {
		if err := s.add(d); err != nil {
			return err
		}
		if !s.isFull() {
			continue
		}
		if err := s.flush(); err != nil {
			return err
		}
		s.stored.Expect(s.expected[i:])
	}
	return nil
}

// isFull reports whether memory is short. The largest key does not count, or each of its rows would read it again.
func (s *sessions) isFull() bool { return s.chain.exceeds(s.size - s.largest) }

func (s *sessions) add(d delta) error {
	at := d.row[s.groups.keys].Int()
	cause := s.groups.check(d.row)
	if at >= value.EndOfTimestamps*value.Day-s.gap {
		cause = value.ErrTimestampRange
	}
	if cause != nil {
		return s.fail(cause, d.weight, s.spec.GetAppends())
	}
	t, err := s.timeline(d.key)
	if err != nil {
		return err
	}
	// Apart from closures, the dropped sessions of a key have ended before its open ones began.
	if s.horizon.isPast(at) && (at < t.start || !s.spec.GetAppends()) || s.horizon.isClosed(d.key, at, at) {
		s.horizon.countLate(at, d.weight)
		return nil
	}
	t.start = min(t.start, at)
	t.due = min(t.due, at+s.gap)
	if d.weight < 0 { // the session may now end just after this row
		t.due = min(t.due, at)
	}
	if !s.grouped {
		return s.addSpan(t, span{first: at, last: at, row: s.chain.encode(d.row), count: d.weight})
	}
	if n := len(t.spans) - 1; n < 0 || at+s.gap < t.spans[n].first || at > t.spans[n].last+s.gap {
		err = s.addSpan(t, span{first: at, last: at, count: 1, group: s.groups.empty()})
	}
	p := &t.spans[len(t.spans)-1]
	p.first = min(p.first, at)
	p.last = max(p.last, at)
	s.groups.add(p.group, d.row, d.weight)
	s.resize(t, t.size+s.groups.size)
	s.groups.size = 0
	return err
}

func (s *sessions) sizeOf(p span) int {
	return groupOverhead + callOverhead*len(s.groups.calls) + 2*len(p.row)
}

func (s *sessions) resize(t *timeline, size int) {
	s.size += size - t.size
	s.largest = max(s.largest, size)
	t.size = size
}

func (s *sessions) addSpan(t *timeline, p span) error {
	t.spans = append(t.spans, p)
	s.resize(t, t.size+s.sizeOf(p))
	if t.size > maxTimelineBytes {
		return fmt.Errorf("%w: the sessions of one key in %s exceed %d MiB; add a key, or declare event time", ErrTooLarge, s.spec.GetUid(), maxTimelineBytes>>20)
	}
	return nil
}

// timeline returns the timeline of a key, and reads it from state if this is its first change.
func (s *sessions) timeline(key []byte) (*timeline, error) {
	if t := s.byKey[string(key)]; t != nil {
		return t, nil
	}
	t := &timeline{key: bytes.Clone(key), start: never, due: never}
	s.byKey[string(key)] = t
	s.changed = append(s.changed, t)
	s.resize(t, groupOverhead)
	err := s.stored.scan(key, func(e entry) (bool, error) {
		p, err := s.decodeSpan(e)
		t.stored = append(t.stored, e)
		t.start = min(t.start, p.first)
		t.due = min(t.due, p.last+s.gap)
		return true, cmp.Or(err, s.addSpan(t, p), s.chain.pace(len(e.row)))
	})
	if err == nil && !s.horizon.isFinal() {
		t.emitted, err = s.results(t.spans)
	}
	return t, err
}

func (s *sessions) decodeSpan(e entry) (span, error) {
	at := fieldTime(e.field)
	if !s.grouped {
		return span{first: at, last: at, row: e.row, count: e.count}, nil
	}
	d := decoder{rest: e.row}
	p := span{first: at, last: at + d.int(), count: 1, group: s.groups.empty()}
	return p, p.group.merge(d.rest)
}

func (s *sessions) encodeSpan(p span) entry {
	if s.grouped {
		s.scratch = p.group.append(binary.AppendVarint(s.scratch[:0], p.last-p.first))
		p.row = s.chain.bytes.clone(s.scratch)
	}
	return s.chain.timedEntry(p.first, p.row, p.count)
}

func (s *sessions) step(uint64) error {
	if err := s.expire(); err != nil {
		return err
	}
	return s.flush()
}

func (s *sessions) expire() error {
	if err := s.horizon.fire(s.readDue); err != nil {
		return err
	}
	for _, t := range s.changed {
		if !s.horizon.isDead(t.due) {
			continue
		}
		if err := s.settle(t); err != nil {
			return err
		}
	}
	return s.storeAll(takeIf(&s.changed, func(t *timeline) bool { return len(t.spans) == 0 }))
}

func (s *sessions) readDue(_ []Timer, keys []Ref) (err error) {
	s.stored.Expect(keys)
	for i := 0; i < len(keys) && err == nil; i++ {
		if _, err = s.timeline(keys[i].Key); err == nil && s.isFull() {
			err = s.flush()
			s.stored.Expect(keys[i:])
		}
	}
	return err
}

func (s *sessions) flush() error {
	changed := s.changed
	s.changed = nil
	for _, t := range changed {
		if err := s.settle(t); err != nil {
			return err
		}
	}
	s.largest = 0
	return s.storeAll(changed)
}

// storeAll stores settled timelines, which the caller has removed from s.changed.
func (s *sessions) storeAll(all []*timeline) error {
	var keys []Ref
	for _, t := range all {
		if len(t.stored)+len(t.spans) > 0 {
			keys = append(keys, Ref{Key: t.key})
		}
	}
	s.stored.Expect(keys)
	for _, t := range all {
		delete(s.byKey, string(t.key))
		s.size -= t.size
		if err := s.store(t); err != nil {
			return err
		}
	}
	return nil
}

func (s *sessions) store(t *timeline) error {
	gone := map[string]entry{}
	for _, e := range t.stored {
		gone[string(e.field)] = e
	}
	for _, p := range t.spans {
		e := s.encodeSpan(p)
		if old := gone[string(e.field)]; old.count != e.count {
			old.field = e.field
			s.stored.replace(t.key, old, e)
		}
		delete(gone, string(e.field))
		s.horizon.noteStored(p.last + s.gap)
		if err := s.chain.pace(len(e.row)); err != nil {
			return err
		}
	}
	for _, e := range gone {
		s.stored.remove(t.key, e)
	}
	if len(t.spans) > 0 {
		s.horizon.remind(t.key, t.due)
	}
	return s.chain.pace(rowWork * len(gone))
}
