package window

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// timeline keeps values of a key one by one, as entries of a map: by their times, and of one time by their numbers.
type timeline[V any] struct {
	op     *chain.Operator
	values *state.Map[[]byte, V]
	place  []byte
	// arrived is the number of the newest value, where values are numbered in the order of their arrival.
	arrived uint64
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

// add puts a value of a window, the n-th of its slice. In strict time the number tells the order of arrival instead: it starts from the clock
// and the attempt, so that it also rises across restarts.
func (l *timeline[V]) add(at int64, n uint64, v V) error {
	if rt := l.op.Runtime; rt.StrictTime() {
		l.arrived = max(l.arrived+1, (uint64(rt.ProcessingTime())+rt.Attempt())<<20)
		n = l.arrived
	}
	return l.put(at, n, v)
}

func (l *timeline[V]) remove(at int64, n uint64) error { return l.values.Remove(l.key(at, n)) }

// append puts a value after the others of its time, and returns its number.
func (l *timeline[V]) append(at int64, v V) (n uint64, err error) { return l.appendFrom(at, 0, v) }

// revisedValues is the lowest number of values that follow from a revision.
const revisedValues = 1 << 63

// appendFrom is append among the values whose numbers begin at 0, or among those that begin at revisedValues.
func (l *timeline[V]) appendFrom(at int64, first uint64, v V) (n uint64, err error) {
	_, places, err := l.places(at, at)
	revised, _ := slices.BinarySearch(places, string(l.key(at, revisedValues)))
	if n = first; first == 0 {
		places = places[:revised]
	} else {
		places = places[revised:]
	}
	if err == nil && len(places) > 0 {
		_, n, err = l.parse(places[len(places)-1])
		n++
	}
	if err != nil {
		return 0, err
	}
	return n, l.put(at, n, v)
}

// places returns the keys of the values from one time to another, both included. All values of the key come into the working copy, and stay
// there in order: a record costs what it reads, however many others wait.
func (l *timeline[V]) places(from, to int64) (workingcopy.Entry, []string, error) {
	e, err := l.values.Whole()
	if err != nil {
		return e, nil, err
	}
	first := string(l.key(from, 0)) // before key uses its bytes again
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

// list returns the values of a window, which add has put.
func (l *timeline[V]) list(from, to int64) (values []V, err error) {
	found, err := l.between(from, to)
	if l.op.Runtime.StrictTime() {
		slices.SortStableFunc(found, func(a, b timed[V]) int { return cmp.Compare(a.n, b.n) })
	}
	for _, f := range found {
		values = append(values, f.v)
	}
	return values, err
}

// first returns the earliest time from one on that has a value.
func (l *timeline[V]) first(from int64) (at int64, found bool, err error) {
	_, places, err := l.places(from, chain.EndOfTime)
	if err != nil || len(places) == 0 {
		return 0, false, err
	}
	at, _, err = l.parse(places[0])
	return at, true, err
}

// takePlaces removes the values of some times without decoding them, and returns their keys.
func (l *timeline[V]) takePlaces(from, to int64) ([]string, error) {
	_, places, err := l.places(from, to)
	places = slices.Clone(places) // removing changes the order that they are part of
	for _, place := range places {
		if l.place = append(l.place[:0], place...); err == nil {
			err = l.values.Remove(l.place)
		}
	}
	return places, err
}

// drop removes the values of some times.
func (l *timeline[V]) drop(from, to int64) error {
	_, err := l.takePlaces(from, to)
	return err
}

// take removes the values of some times, and returns them.
func (l *timeline[V]) take(from, to int64) ([]timed[V], error) {
	found, err := l.between(from, to)
	if err != nil {
		return nil, err
	}
	return found, l.drop(from, to)
}

// get returns the value with a key of takePlaces.
func (l *timeline[V]) get(place string) (v timed[V], found bool, err error) {
	if v.at, v.n, err = l.parse(place); err == nil {
		v.v, found, err = l.values.Get(l.key(v.at, v.n))
	}
	return v, found, err
}
