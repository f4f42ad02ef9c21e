package window

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// A `timeline` stores the values of a key individually, as map entries. The values are ordered by timestamp, and then by number.
type timeline[V any] struct {
	op     *chain.Operator
	name   string
	values *state.Map[[]byte, V]
	buffer []byte
	// `found` is the buffer for the results of `near`.
	found []timed[V]
}

func timelineOf[V any](op *chain.Operator, name string) (*timeline[V], error) {
	values, err := state.NewMap[[]byte](op, state.Spec[V]{Name: name})
	return &timeline[V]{op: op, name: name, values: values}, err
}

func (l *timeline[V]) key(at int64, n uint64) []byte {
	l.buffer = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(l.buffer[:0], uint64(at)^1<<63), n)
	return l.buffer
}

func (l *timeline[V]) put(at int64, n uint64, v V) error { return l.values.Put(l.key(at, n), v) }

// `add` stores v as the n-th value of its slice. In strict time, n is the arrival order instead.
func (l *timeline[V]) add(at int64, n uint64, v V) error {
	if rt := l.op.Runtime; rt.StrictTime() {
		n = rt.NextNumber()
	}
	return l.put(at, n, v)
}

func (l *timeline[V]) remove(at int64, n uint64) error { return l.values.Remove(l.key(at, n)) }

// `flagged` is a bit in a value's number. In a plain table join, the bit marks a revision. In an as-of join, it marks a value that
// has been joined.
const flagged = 1 << 63

// `append` stores a value after the other values with the same timestamp, and returns the value's number. `flag` is 0 or `flagged`.
func (l *timeline[V]) append(at int64, flag uint64, v V) (n uint64, err error) {
	n, _, err = l.appendAfter(at, flag, v)
	return n, err
}

// appendAfter is like `append`, and also returns the time of the value before the new one, or BeginOfTime if there is no such
// value.
func (l *timeline[V]) appendAfter(at int64, flag uint64, v V) (n uint64, before int64, err error) {
	before, last, err := l.before(at, math.MaxUint64)
	if err != nil {
		return 0, 0, err
	}
	if before == at {
		n = last&^flagged + 1
	}
	if before == at && last&flagged != 0 { // the new number must also differ from those without the flag
		plainAt, plain, err := l.before(at, flagged)
		if err != nil {
			return 0, 0, err
		}
		if plainAt == at {
			n = max(n, plain+1)
		}
	}
	return n | flag, before, l.put(at, n|flag, v)
}

// `before` returns the timestamp and the number of the last value that precedes (at, n). The timestamp is BeginOfTime if there is
// no such value.
func (l *timeline[V]) before(at int64, n uint64) (int64, uint64, error) {
	_, c, err := l.seek(at, n)
	previous := c.Previous()
	if err != nil || !previous.Valid() {
		return chain.BeginOfTime, 0, err
	}
	return l.parse(previous.Key())
}

// `seek` returns the position of the first value at or after the given timestamp and number. All values of the current key are
// fetched once and kept in order, so a record pays only for the values that it reads.
func (l *timeline[V]) seek(at int64, n uint64) (workingcopy.Entry, workingcopy.Cursor, error) {
	e, err := l.values.Whole()
	if err != nil || e.MapLen() == 0 {
		return e, workingcopy.Cursor{}, err
	}
	return e, e.MapSeek(l.key(at, n)), nil
}

func (l *timeline[V]) parse(place []byte) (at int64, n uint64, err error) {
	if len(place) != 2*NumberBytes {
		return 0, 0, l.values.Wrap("read", fmt.Errorf("%w: a key has %d bytes", errWindowState, len(place)))
	}
	return int64(binary.BigEndian.Uint64(place) ^ 1<<63), binary.BigEndian.Uint64(place[NumberBytes:]), nil
}

// `timed` is a value of a timeline, with its timestamp and number.
type timed[V any] struct {
	at int64
	n  uint64
	v  V
}

// `between` returns the values with timestamps between `from` and `to`, inclusive.
func (l *timeline[V]) between(from, to int64) ([]timed[V], error) {
	return l.appendBetween(nil, from, to)
}

// `near` is like `between`, but the result of `near` is valid only until the next call.
func (l *timeline[V]) near(from, to int64) (_ []timed[V], err error) {
	const mostKept = 1024
	if cap(l.found) > mostKept {
		l.found = nil
	}
	l.found, err = l.appendBetween(l.found[:0], from, to)
	return l.found, err
}

func (l *timeline[V]) appendBetween(found []timed[V], from, to int64) ([]timed[V], error) {
	_, c, err := l.seek(from, 0)
	if err != nil {
		return nil, err
	}
	for ; c.Valid(); c = c.Next() {
		at, n, err := l.parse(c.Key())
		if err != nil || at > to {
			return found, err
		}
		v, err := l.values.Decode(c.Value())
		if err != nil {
			return nil, err
		}
		found = append(found, timed[V]{at, n, v})
	}
	return found, nil
}

// `list` returns the values that `add` has stored for a window, together with the provisional values.
func (l *timeline[V]) list(from, to int64, inputs []provisional.Input) (values []V, err error) {
	found, err := l.between(from, to)
	if err != nil {
		return nil, err
	}
	for _, in := range inputs {
		v, err := l.values.Decode(in.Data)
		if err != nil {
			return nil, err
		}
		found = append(found, timed[V]{in.Time, math.MaxUint64, v})
	}
	if l.op.Runtime.StrictTime() {
		slices.SortStableFunc(found, func(a, b timed[V]) int { return cmp.Compare(a.n, b.n) })
	} else if len(inputs) > 0 {
		slices.SortStableFunc(found, func(a, b timed[V]) int { return cmp.Compare(a.at, b.at) })
	}
	for _, f := range found {
		values = append(values, f.v)
	}
	return values, nil
}

// `each` calls `visit` with the timestamp and the number of each value between `from` and `to`. It does not decode the values.
func (l *timeline[V]) each(from, to int64, visit func(at int64, n uint64) error) error {
	places, err := l.places(from, to) // `visit` may change the values
	if err != nil {
		return err
	}
	for _, p := range places {
		if err := visit(p.at, p.n); err != nil {
			return err
		}
	}
	return nil
}

// A `place` identifies a value of a timeline.
type place struct {
	at int64
	n  uint64
}

func (p place) before(other place) bool { return p.at < other.at || p.at == other.at && p.n < other.n }

// `places` returns the places of the values with timestamps between `from` and `to`, inclusive.
func (l *timeline[V]) places(from, to int64) (places []place, err error) {
	_, c, err := l.seek(from, 0)
	if err != nil {
		return nil, err
	}
	for ; c.Valid(); c = c.Next() {
		at, n, err := l.parse(c.Key())
		if err != nil || at > to {
			return places, err
		}
		places = append(places, place{at, n})
	}
	return places, nil
}

// `has` reports whether any value has a timestamp between `from` and `to`.
func (l *timeline[V]) has(from, to int64) (bool, error) {
	at, found, err := l.first(from)
	return found && at <= to, err
}

// `first` returns the earliest timestamp, at or after the given time, that has a value.
func (l *timeline[V]) first(from int64) (at int64, found bool, err error) {
	_, c, err := l.seek(from, 0)
	if err != nil || !c.Valid() {
		return 0, false, err
	}
	at, _, err = l.parse(c.Key())
	return at, true, err
}

// `newest` returns a cursor at the last value at or before the given time. The cursor is not valid if there is no such value.
func (l *timeline[V]) newest(through int64) (workingcopy.Cursor, error) {
	_, c, err := l.seek(through, math.MaxUint64)
	return c.Previous(), err
}

// `drop` removes the values in the given time range.
func (l *timeline[V]) drop(from, to int64) error {
	for {
		e, c, err := l.seek(from, 0)
		if err != nil || !c.Valid() {
			return err
		}
		if at, _, err := l.parse(c.Key()); err != nil || at > to {
			return err
		}
		e.MapRemoveAt(c)
	}
}

// `get` returns the value at place p.
func (l *timeline[V]) get(p place) (timed[V], bool, error) {
	v, found, err := l.values.Get(l.key(p.at, p.n))
	return timed[V]{p.at, p.n, v}, found, err
}
