package holdfast

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/holdfast-io/holdfast/clients/go/internal/workingcopy"
)

// timeline keeps values of a key one by one, as entries of a map: by their times, and of one time by their numbers.
type timeline[V any] struct {
	values *MapState[[]byte, V]
	place  []byte
}

func timelineOf[V any](ctx RuntimeContext, name string) (*timeline[V], error) {
	values, err := GetMapState(ctx, MapStateDescriptor[[]byte, V]{Name: name})
	return &timeline[V]{values: values}, err
}

// beginOfTime is before every time, and the first watermark.
const beginOfTime, endOfTime = math.MinInt64, math.MaxInt64

func (l *timeline[V]) key(at int64, n uint64) []byte {
	l.place = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(l.place[:0], uint64(at)^1<<63), n)
	return l.place
}

func (l *timeline[V]) put(at int64, n uint64, v V) error { return l.values.Put(l.key(at, n), v) }

func (l *timeline[V]) remove(at int64, n uint64) error { return l.values.Remove(l.key(at, n)) }

// append puts a value behind the others of its time, and returns its number.
func (l *timeline[V]) append(at int64, v V) (n uint64, err error) {
	_, places, err := l.places(at, at)
	if err == nil && len(places) > 0 {
		_, n, err = l.parse(places[len(places)-1])
		n++
	}
	if err != nil {
		return 0, err
	}
	return n, l.put(at, n, v)
}

// places are the keys of the values from one time to another, both included. All values of the key come into the working copy, and stay
// there in order: a record costs what it reads, however many others wait.
func (l *timeline[V]) places(from, to int64) (workingcopy.Entry, []string, error) {
	op := l.values.op
	e, err := op.known(l.values.index)
	if err == nil && e.Divided() {
		err = l.values.wrap("read", op.readWhole(e))
	}
	if err != nil {
		return e, nil, err
	}
	first := string(l.key(from, 0)) // before key uses its bytes again
	return e, e.MapRange(first, string(l.key(to, math.MaxUint64))), nil
}

func (l *timeline[V]) parse(place string) (at int64, n uint64, err error) {
	if len(place) != 2*numberBytes {
		return 0, 0, l.values.wrap("read", fmt.Errorf("%w: a key has %d bytes", errWindowState, len(place)))
	}
	return int64(binary.BigEndian.Uint64([]byte(place)) ^ 1<<63), binary.BigEndian.Uint64([]byte(place[numberBytes:])), nil
}

// timed is a value of a timeline.
type timed[V any] struct {
	at int64
	n  uint64
	v  V
}

// between are the values from one time to another, both included.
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
		if f.v, err = l.values.values.Decode(value); err != nil {
			return nil, l.values.wrap("read", err)
		}
	}
	return found, nil
}

// list is between without times.
func (l *timeline[V]) list(from, to int64) (values []V, err error) {
	found, err := l.between(from, to)
	for _, f := range found {
		values = append(values, f.v)
	}
	return values, err
}

// take removes the values of some times, and returns them.
func (l *timeline[V]) take(from, to int64) ([]timed[V], error) {
	found, err := l.between(from, to)
	for _, f := range found {
		if err := l.remove(f.at, f.n); err != nil {
			return nil, err
		}
	}
	return found, err
}
