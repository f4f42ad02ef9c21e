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

// timeline stores the values of a key individually, as entries of a map. They are ordered by timestamp, and then by number.
type timeline[V any] struct {
	op     *chain.Operator
	values *state.Map[[]byte, V]
	place  []byte
}

func timelineOf[V any](op *chain.Operator, name string) (*timeline[V], error) {
	values, err := state.NewMap[[]byte](op, state.Spec[V]{Name: name})
	return &timeline[V]{op: op, values: values}, err
}

func (l *timeline[V]) key(at int64, n uint64) []byte {
	l.place = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(l.place[:0], uint64(at)^1<<63), n)
	return l.place
}

func (l *timeline[V]) put(at int64, n uint64, v V) error { return l.values.Put(l.key(at, n), v) }

// add stores a window's value, which is the n-th of its slice. In strict time, n is the order of arrival instead.
func (l *timeline[V]) add(at int64, n uint64, v V) error {
	if rt := l.op.Runtime; rt.StrictTime() {
		n = rt.NextNumber()
	}
	return l.put(at, n, v)
}

func (l *timeline[V]) remove(at int64, n uint64) error { return l.values.Remove(l.key(at, n)) }

// flagged is a bit in the numbers of values. In a plain table join it marks a revision, and in an as-of join a value that has been joined.
const flagged = 1 << 63

// append puts a value after the others of its time, and returns its number. The parameter flag is 0 or the constant flagged.
func (l *timeline[V]) append(at int64, flag uint64, v V) (n uint64, err error) {
	_, places, err := l.places(at, at)
	if err != nil {
		return 0, err
	}
	if len(places) > 0 {
		if n, err = l.following(at, places); err != nil {
			return 0, err
		}
	}
	return n | flag, l.put(at, n|flag, v)
}

// following returns a number that no map key with this timestamp uses, with or without the flag.
func (l *timeline[V]) following(at int64, places []string) (next uint64, err error) {
	plain, _ := slices.BinarySearch(places, string(l.key(at, flagged)))
	for _, i := range [...]int{plain - 1, len(places) - 1} {
		if i < 0 {
			continue
		}
		_, n, err := l.parse(places[i])
		if err != nil {
			return 0, err
		}
		next = max(next, n&^flagged+1)
	}
	return next, nil
}

// places returns the map keys of the values from one time to another, both included. All values of the current key are fetched and
// kept in order, so a record costs only the values that it reads.
func (l *timeline[V]) places(from, to int64) (workingcopy.Entry, []string, error) {
	e, err := l.values.Whole()
	if err != nil {
		return e, nil, err
	}
	first := string(l.key(from, 0)) // copied before key reuses its buffer
	return e, e.MapRange(first, string(l.key(to, math.MaxUint64))), nil
}

func (l *timeline[V]) parse(place string) (at int64, n uint64, err error) {
	if len(place) != 2*NumberBytes {
		return 0, 0, l.values.Wrap("read", fmt.Errorf("%w: a key has %d bytes", errWindowState, len(place)))
	}
	return int64(binary.BigEndian.Uint64([]byte(place)) ^ 1<<63), binary.BigEndian.Uint64([]byte(place[NumberBytes:])), nil
}

// timed is a value of a timeline.
type timed[V any] struct {
	at int64
	n  uint64
	v  V
}

// between returns the values from one time to another, both included.
func (l *timeline[V]) between(from, to int64) ([]timed[V], error) {
	e, places, err := l.places(from, to)
	if err != nil {
		return nil, err
	}
	found := make([]timed[V], len(places))
	for i, place := range places {
		f := &found[i]
		if f.at, f.n, err = l.parse(place); err != nil {
			return nil, err
		}
		value, _ := e.MapGet(place)
		if f.v, err = l.values.Decode(value); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// list returns the values that add has stored for a window, together with the provisional values.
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

// each calls the function visit with the time and the number of the values from one time to another, without decoding them.
func (l *timeline[V]) each(from, to int64, visit func(at int64, n uint64) error) error {
	_, places, err := l.places(from, to)
	if err != nil {
		return err
	}
	for _, place := range slices.Clone(places) { // visit may change the values
		at, n, err := l.parse(place)
		if err == nil {
			err = visit(at, n)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// has reports whether there is a value from one time to another.
func (l *timeline[V]) has(from, to int64) (bool, error) {
	_, places, err := l.places(from, to)
	return len(places) > 0, err
}

// The method first returns the earliest timestamp, at or after the given time, that has a value.
func (l *timeline[V]) first(from int64) (at int64, found bool, err error) {
	_, places, err := l.places(from, chain.EndOfTime)
	if err != nil || len(places) == 0 {
		return 0, false, err
	}
	at, _, err = l.parse(places[0])
	return at, true, err
}

// takePlaces removes the values in a range of time without decoding them, and returns their map keys.
func (l *timeline[V]) takePlaces(from, to int64) ([]string, error) {
	_, places, err := l.places(from, to)
	places = slices.Clone(places) // removing changes the sorted list that places points into
	for _, place := range places {
		l.place = append(l.place[:0], place...)
		if err == nil {
			err = l.values.Remove(l.place)
		}
	}
	return places, err
}

// drop removes the values in a range of time.
func (l *timeline[V]) drop(from, to int64) error {
	_, err := l.takePlaces(from, to)
	return err
}

// get returns the value for a map key, as returned by takePlaces.
func (l *timeline[V]) get(place string) (v timed[V], found bool, err error) {
	if v.at, v.n, err = l.parse(place); err == nil {
		v.v, found, err = l.values.Get(l.key(v.at, v.n))
	}
	return v, found, err
}
