package window

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/aggregate"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
)

// Contents decides what a window stores for its values of type T, and computes the window's result of type V.
type Contents[T, V any] interface {
	// Open is called once in each attempt, before the first value. `typ` names the accumulator type.
	Open(op *chain.Operator) (typ string, err error)
	// Accumulate adds v to the old accumulator, and appends the result to dst. The old accumulator is nil for the first value, and
	// may share memory with dst.
	Accumulate(dst, old []byte, v T, place int64) ([]byte, error)
	// Merge appends the combined accumulator of several parts to dst.
	Merge(dst []byte, parts []Part) ([]byte, error)
	// SetAside returns the stored form of a provisional value, which is not added to any accumulator until it is final.
	SetAside(v T) ([]byte, error)
	// Include is like Accumulate, for a value that was set aside.
	Include(dst, old []byte, in provisional.Input) ([]byte, error)
	// Result returns the result for parts and provisional inputs. Together, `parts` and `inputs` hold the values whose positions
	// are in [from, to).
	Result(parts []Part, inputs []provisional.Input, from, to int64) (V, error)
	// Drop deletes the values whose positions are in [from, to).
	Drop(from, to int64) error
}

// DeferredContents are contents that collect values and add them to the stored accumulators later, many at once.
type DeferredContents interface {
	// Bind gives the contents access to the state that holds the accumulators.
	Bind(stored StoredParts)
	// Settle adds the collected values only if a result requires those values. Flush adds the values unconditionally.
	Settle() error
	Flush() error
	// Accumulators decodes a result for a dead letter.
	Accumulators(result []byte) []any
}

// withInputs returns the given parts together with the accumulators of the individual provisional values, in time order.
func withInputs(parts []Part, inputs []provisional.Input) []Part {
	if len(inputs) == 0 {
		return parts
	}
	all := slices.Clone(parts)
	for _, in := range inputs {
		all = append(all, Part{Start: in.Time, Acc: in.Data})
	}
	slices.SortStableFunc(all, func(a, b Part) int { return cmp.Compare(a.Start, b.Start) })
	return all
}

// `include` merges the old accumulator with the accumulator of a value that was set aside, and appends the result.
func include(merge func([]byte, []Part) ([]byte, error), dst, old []byte, in provisional.Input) ([]byte, error) {
	if old == nil {
		return append(dst, in.Data...), nil
	}
	return merge(dst, []Part{{Acc: old}, {Acc: in.Data}})
}

// Aggregated keeps the accumulator of an AggregateFunction.
type Aggregated[T, ACC, OUT any] struct {
	Fn    aggregate.Function[T, ACC, OUT]
	codec statecodec.Codec[ACC]
	// `values` is set if provisional inputs are stored as values instead of accumulators. This avoids calling Merge, which may do
	// nothing in a program whose windows never merge.
	values *statecodec.Codec[T]
}

// Open implements Contents.
func (a *Aggregated[T, ACC, OUT]) Open(op *chain.Operator) (string, error) {
	if aggregate.Kind(a.Fn, "") == "" && op.Values == nil {
		if values, err := state.CodecOf[T](op, "of its provisional inputs", 0, nil); err == nil {
			a.values = &values
		}
	}
	var err error
	a.codec, err = state.CodecOf[ACC](op, "windows", 0, nil)
	op.AccumulatorSchema = a.codec.Schema
	return a.codec.Name, err
}

// Accumulate implements Contents.
func (a *Aggregated[T, ACC, OUT]) Accumulate(dst, old []byte, v T, _ int64) ([]byte, error) {
	acc, err := a.begin(old)
	if err != nil {
		return dst, err
	}
	return a.codec.Encode(dst, a.Fn.Add(v, acc))
}

// `begin` returns an accumulator that the caller may modify.
func (a *Aggregated[T, ACC, OUT]) begin(old []byte) (ACC, error) {
	if old != nil {
		return a.codec.Decode(old)
	}
	acc := a.Fn.CreateAccumulator()
	if !a.codec.Mutable || state.IsNil(acc) {
		return acc, nil
	}
	b, err := a.codec.Encode(nil, acc) // it may be one for all
	if err == nil {
		acc, err = a.codec.Decode(b)
	}
	return acc, err
}

func (a *Aggregated[T, ACC, OUT]) together(parts []Part) (all ACC, err error) {
	for i, p := range parts {
		acc, err := a.codec.Decode(p.Acc)
		if err != nil {
			return all, err
		}
		if i > 0 {
			acc = a.Fn.Merge(all, acc)
		}
		all = acc
	}
	return all, nil
}

// Merge implements Contents.
func (a *Aggregated[T, ACC, OUT]) Merge(dst []byte, parts []Part) ([]byte, error) {
	acc, err := a.together(parts)
	if err != nil {
		return dst, err
	}
	return a.codec.Encode(dst, acc)
}

// SetAside implements Contents. A value that cannot be added fails now, as a record.
func (a *Aggregated[T, ACC, OUT]) SetAside(v T) ([]byte, error) {
	acc, err := a.Accumulate(nil, nil, v, 0)
	if err != nil || a.values == nil {
		return acc, err
	}
	return a.values.Encode(nil, v)
}

// Include implements Contents.
func (a *Aggregated[T, ACC, OUT]) Include(dst, old []byte, in provisional.Input) ([]byte, error) {
	if a.values == nil {
		return include(a.Merge, dst, old, in)
	}
	v, err := a.values.Decode(in.Data)
	if err != nil {
		return dst, err
	}
	return a.Accumulate(dst, old, v, in.Time)
}

// Result implements Contents.
func (a *Aggregated[T, ACC, OUT]) Result(parts []Part, inputs []provisional.Input, _, _ int64) (result OUT, err error) {
	if a.values == nil {
		parts, inputs = withInputs(parts, inputs), nil
	}
	acc, err := a.together(parts)
	if len(parts) == 0 {
		acc, err = a.begin(nil)
	}
	if err != nil {
		return result, err
	}
	for _, in := range inputs {
		v, err := a.values.Decode(in.Data)
		if err != nil {
			return result, err
		}
		acc = a.Fn.Add(v, acc)
	}
	return a.Fn.GetResult(acc), nil
}

// Drop implements Contents.
func (a *Aggregated[T, ACC, OUT]) Drop(int64, int64) error { return nil }

// Reduced stores the result of a ReduceFunction over the values.
type Reduced[T any] struct {
	Fn    aggregate.Reducer[T]
	codec statecodec.Codec[T]
}

// Open implements Contents.
func (r *Reduced[T]) Open(op *chain.Operator) (string, error) {
	var err error
	r.codec, err = state.CodecOf[T](op, "windows", 0, nil)
	op.AccumulatorSchema = r.codec.Schema
	return r.codec.Name, err
}

// Accumulate implements Contents.
func (r *Reduced[T]) Accumulate(dst, old []byte, v T, _ int64) ([]byte, error) {
	if old != nil {
		before, err := r.codec.Decode(old)
		if err == nil {
			v, err = r.Fn.Reduce(before, v)
		}
		if err != nil {
			return dst, err
		}
	}
	return r.codec.Encode(dst, v)
}

// Merge implements Contents.
func (r *Reduced[T]) Merge(dst []byte, parts []Part) ([]byte, error) {
	v, err := r.Result(parts, nil, 0, 0)
	if err != nil {
		return dst, err
	}
	return r.codec.Encode(dst, v)
}

// SetAside implements Contents.
func (r *Reduced[T]) SetAside(v T) ([]byte, error) { return r.codec.Encode(nil, v) }

// Include implements Contents.
func (r *Reduced[T]) Include(dst, old []byte, in provisional.Input) ([]byte, error) {
	return include(r.Merge, dst, old, in)
}

// Result implements Contents.
func (r *Reduced[T]) Result(parts []Part, inputs []provisional.Input, _, _ int64) (all T, err error) {
	for i, p := range withInputs(parts, inputs) {
		v, err := r.codec.Decode(p.Acc)
		if err == nil && i > 0 {
			v, err = r.Fn.Reduce(all, v)
		}
		if err != nil {
			return all, err
		}
		all = v
	}
	return all, nil
}

// Drop implements Contents.
func (r *Reduced[T]) Drop(int64, int64) error { return nil }

// Listed stores the values individually. The accumulator counts the values.
type Listed[T any] struct{ values *timeline[T] }

// ElementsState names the state that holds the individual values of windows whose function gets all values.
const ElementsState = "window-values"

// Open implements Contents.
func (l *Listed[T]) Open(op *chain.Operator) (typ string, err error) {
	l.values, err = timelineOf[T](op, ElementsState)
	return "int64", err
}

// Accumulate implements Contents.
func (l *Listed[T]) Accumulate(dst, old []byte, v T, place int64) ([]byte, error) {
	n := counted(old)
	return binary.LittleEndian.AppendUint64(dst, n+1), l.values.add(place, n, v)
}

// `counted` decodes an accumulator that holds a count.
func counted(acc []byte) uint64 {
	if acc == nil {
		return 0
	}
	return binary.LittleEndian.Uint64(acc)
}

// Merge implements Contents.
func (l *Listed[T]) Merge(dst []byte, parts []Part) ([]byte, error) {
	return mergeCounted(dst, parts), nil
}

func mergeCounted(dst []byte, parts []Part) []byte {
	n := uint64(0)
	for _, p := range parts {
		n += counted(p.Acc)
	}
	return binary.LittleEndian.AppendUint64(dst, n)
}

// SetAside implements Contents.
func (l *Listed[T]) SetAside(v T) ([]byte, error) { return l.values.values.Encode(nil, v) }

// Include implements Contents.
func (l *Listed[T]) Include(dst, old []byte, in provisional.Input) ([]byte, error) {
	v, err := l.values.values.Decode(in.Data)
	if err != nil {
		return dst, err
	}
	return l.Accumulate(dst, old, v, in.Time)
}

// Result implements Contents.
func (l *Listed[T]) Result(_ []Part, inputs []provisional.Input, from, to int64) ([]T, error) {
	return l.values.list(from, to-1, inputs)
}

// Drop implements Contents.
func (l *Listed[T]) Drop(from, to int64) error {
	return l.values.drop(from, to-1)
}
