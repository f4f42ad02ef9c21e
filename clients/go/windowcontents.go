package holdfast

import (
	"encoding/binary"

	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
)

// contents is what is kept of the values in a window, and what it makes of them in the end.
type contents[T, V any] interface {
	// open is called once in each attempt, before the first value. typ names the type of accumulators.
	open(ctx RuntimeContext) (typ string, err error)
	// add appends to dst the accumulator with one more value. old is nil where it is the first one, and may have the memory of dst.
	add(dst, old []byte, v T, place int64) ([]byte, error)
	// merge appends to dst one accumulator of several.
	merge(dst []byte, parts []windowPart) ([]byte, error)
	// result is that of the values in parts, whose places are from one to another.
	result(parts []windowPart, from, to int64) (V, error)
	// drop forgets values.
	drop(from, to int64) error
}

// aggregated keeps the accumulator of an AggregateFunction.
type aggregated[T, ACC, OUT any] struct {
	fn    AggregateFunction[T, ACC, OUT]
	codec statecodec.Codec[ACC]
}

func (a *aggregated[T, ACC, OUT]) open(ctx RuntimeContext) (string, error) {
	var err error
	a.codec, err = codecOf[ACC](ctx.operator(), "of its windows", 0, nil)
	return a.codec.Name, err
}

func (a *aggregated[T, ACC, OUT]) add(dst, old []byte, v T, _ int64) ([]byte, error) {
	acc, err := a.begin(old)
	if err != nil {
		return dst, err
	}
	return a.codec.Encode(dst, a.fn.Add(v, acc))
}

// begin is an accumulator that may be changed.
func (a *aggregated[T, ACC, OUT]) begin(old []byte) (ACC, error) {
	if old != nil {
		return a.codec.Decode(old)
	}
	acc := a.fn.CreateAccumulator()
	if !a.codec.Mutable || isNil(acc) {
		return acc, nil
	}
	b, err := a.codec.Encode(nil, acc) // it may be one for all
	if err == nil {
		acc, err = a.codec.Decode(b)
	}
	return acc, err
}

func (a *aggregated[T, ACC, OUT]) together(parts []windowPart) (all ACC, err error) {
	for i, p := range parts {
		acc, err := a.codec.Decode(p.acc)
		if err != nil {
			return all, err
		}
		if i > 0 {
			acc = a.fn.Merge(all, acc)
		}
		all = acc
	}
	return all, nil
}

func (a *aggregated[T, ACC, OUT]) merge(dst []byte, parts []windowPart) ([]byte, error) {
	acc, err := a.together(parts)
	if err != nil {
		return dst, err
	}
	return a.codec.Encode(dst, acc)
}

func (a *aggregated[T, ACC, OUT]) result(parts []windowPart, _, _ int64) (v OUT, err error) {
	acc, err := a.together(parts)
	if err != nil {
		return v, err
	}
	return a.fn.GetResult(acc), nil
}

func (a *aggregated[T, ACC, OUT]) drop(int64, int64) error { return nil }

// reduced keeps what a ReduceFunction has made of the values.
type reduced[T any] struct {
	fn    ReduceFunction[T]
	codec statecodec.Codec[T]
}

func (r *reduced[T]) open(ctx RuntimeContext) (string, error) {
	var err error
	r.codec, err = codecOf[T](ctx.operator(), "of its windows", 0, nil)
	return r.codec.Name, err
}

func (r *reduced[T]) add(dst, old []byte, v T, _ int64) ([]byte, error) {
	if old != nil {
		before, err := r.codec.Decode(old)
		if err == nil {
			v, err = r.fn.Reduce(before, v)
		}
		if err != nil {
			return dst, err
		}
	}
	return r.codec.Encode(dst, v)
}

func (r *reduced[T]) merge(dst []byte, parts []windowPart) ([]byte, error) {
	v, err := r.result(parts, 0, 0)
	if err != nil {
		return dst, err
	}
	return r.codec.Encode(dst, v)
}

func (r *reduced[T]) result(parts []windowPart, _, _ int64) (all T, err error) {
	for i, p := range parts {
		v, err := r.codec.Decode(p.acc)
		if err == nil && i > 0 {
			v, err = r.fn.Reduce(all, v)
		}
		if err != nil {
			return all, err
		}
		all = v
	}
	return all, nil
}

func (r *reduced[T]) drop(int64, int64) error { return nil }

// listed keeps the values one by one. The accumulator counts them.
type listed[T any] struct{ values *timeline[T] }

// elementsState has the values of windows whose function sees them all.
const elementsState = "window-values"

func (l *listed[T]) open(ctx RuntimeContext) (typ string, err error) {
	l.values, err = timelineOf[T](ctx, elementsState)
	return "int64", err
}

func (l *listed[T]) add(dst, old []byte, v T, place int64) ([]byte, error) {
	n := counted(old)
	return binary.LittleEndian.AppendUint64(dst, n+1), l.values.add(place, n, v)
}

// counted is an accumulator that counts.
func counted(acc []byte) uint64 {
	if acc == nil {
		return 0
	}
	return binary.LittleEndian.Uint64(acc)
}

func (l *listed[T]) merge(dst []byte, parts []windowPart) ([]byte, error) {
	return mergeCounted(dst, parts), nil
}

func mergeCounted(dst []byte, parts []windowPart) []byte {
	n := uint64(0)
	for _, p := range parts {
		n += counted(p.acc)
	}
	return binary.LittleEndian.AppendUint64(dst, n)
}

func (l *listed[T]) result(_ []windowPart, from, to int64) ([]T, error) {
	return l.values.list(from, to-1)
}

func (l *listed[T]) drop(from, to int64) error {
	return l.values.drop(from, to-1)
}
