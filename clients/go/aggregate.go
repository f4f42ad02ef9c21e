package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/aggregate"

// Number is what Sum, Min, Max and Average work on.
type Number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~float32 | ~float64
}

// Sum adds numbers up. Sums of integers are kept as int64 and wrap around.
func Sum[T Number]() ReduceFunction[T] { return aggregate.Sum[T]() }

// Min keeps the smallest number.
func Min[T Number]() ReduceFunction[T] { return aggregate.Min[T]() }

// Max keeps the largest number.
func Max[T Number]() ReduceFunction[T] { return aggregate.Max[T]() }

// Count counts values.
func Count[IN any]() AggregateFunction[IN, int64, int64] { return aggregate.Count[IN]() }

// Mean is the accumulator of Average.
type Mean struct {
	Sum   float64 `json:"sum"`
	Count int64   `json:"count"`
}

// Average is the arithmetic mean of numbers.
func Average[IN Number]() AggregateFunction[IN, Mean, float64] {
	return AverageOf(func(v IN) IN { return v })
}

// SumOf adds up the numbers that a function takes from values.
func SumOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, N, N] {
	return aggregate.SumOf(value)
}

// MinOf is the smallest of the numbers that a function takes from values.
func MinOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, N, N] {
	return aggregate.MinOf(value)
}

// MaxOf is the largest of the numbers that a function takes from values.
func MaxOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, N, N] {
	return aggregate.MaxOf(value)
}

// AverageOf is the arithmetic mean of the numbers that a function takes from values.
func AverageOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, Mean, float64] {
	return aggregate.AverageOf[Mean](value)
}
