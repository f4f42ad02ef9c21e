package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/aggregate"

// Number is the constraint for the values of the built-in aggregates, such as [Sum] and [Average].
type Number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~float32 | ~float64
}

// Sum returns a function that adds numbers. Sums of integers are stored as int64 and wrap around on overflow. To add a field of
// each value, use [SumOf].
func Sum[T Number]() ReduceFunction[T] { return aggregate.Sum[T]() }

// Min returns a function that keeps the smallest number.
func Min[T Number]() ReduceFunction[T] { return aggregate.Min[T]() }

// Max returns a function that keeps the largest number.
func Max[T Number]() ReduceFunction[T] { return aggregate.Max[T]() }

// Count returns a function that counts values.
func Count[IN any]() AggregateFunction[IN, int64, int64] { return aggregate.Count[IN]() }

// Mean is the accumulator of [Average] and [AverageOf].
type Mean struct {
	Sum   float64 `json:"sum"`
	Count int64   `json:"count"`
}

// Average returns a function that computes the arithmetic mean of numbers.
func Average[IN Number]() AggregateFunction[IN, Mean, float64] {
	return AverageOf(func(v IN) IN { return v })
}

// SumOf returns a function that sums a number taken from each element of a stream. The function `value` extracts that number.
func SumOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, N, N] {
	return aggregate.SumOf(value)
}

// MinOf returns a function that keeps the minimum of a number taken from each element of a stream. The function `value` extracts that
// number.
func MinOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, N, N] {
	return aggregate.MinOf(value)
}

// MaxOf returns a function that keeps the maximum of a number taken from each element of a stream. The function `value` extracts that
// number.
func MaxOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, N, N] {
	return aggregate.MaxOf(value)
}

// AverageOf returns a function that computes the arithmetic mean of a number taken from each element of a stream. The function
// `value` extracts that number.
func AverageOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, Mean, float64] {
	return aggregate.AverageOf[Mean](value)
}

// SkipNil aggregates a nullable field as SQL does. fn receives only the non-nil values, and the result is nil if there are none.
//
//	holdfast.SkipNil(func(f Flight) *float64 { return f.Delay }, holdfast.Average[float64]())
func SkipNil[IN, V, ACC, OUT any](value func(IN) *V, fn AggregateFunction[V, ACC, OUT]) AggregateFunction[IN, *ACC, *OUT] {
	return aggregate.SkipNil[IN, V, ACC, OUT](value, fn)
}
