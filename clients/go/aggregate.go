package holdfast

import (
	"math"
	"reflect"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// Number is what Sum, Min, Max and Average work on.
type Number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~float32 | ~float64
}

// numberReduce is a ReduceFunction that nodes have, too.
type numberReduce[T Number] struct {
	op     statevalue.Op
	name   string
	reduce func(a, b T) T
}

func (n numberReduce[T]) Reduce(a, b T) (T, error) { return n.reduce(a, b), nil }
func (n numberReduce[T]) nodeOp() statevalue.Op    { return n.op }
func (n numberReduce[T]) kind() string             { return n.name }

// Sum adds numbers up. Sums of integers are kept as int64 and wrap around.
func Sum[T Number]() ReduceFunction[T] {
	return numberReduce[T]{statevalue.OpAdd, "sum", func(a, b T) T { return a + b }}
}

// Min keeps the smallest number.
func Min[T Number]() ReduceFunction[T] {
	return numberReduce[T]{statevalue.OpMin, "min", func(a, b T) T { return min(a, b) }}
}

// Max keeps the largest number.
func Max[T Number]() ReduceFunction[T] {
	return numberReduce[T]{statevalue.OpMax, "max", func(a, b T) T { return max(a, b) }}
}

type counter[IN any] struct{}

func (counter[IN]) CreateAccumulator() int64  { return 0 }
func (counter[IN]) Add(_ IN, acc int64) int64 { return acc + 1 }
func (counter[IN]) GetResult(acc int64) int64 { return acc }
func (counter[IN]) Merge(a, b int64) int64    { return a + b }
func (counter[IN]) nodeOp() statevalue.Op     { return statevalue.OpAdd }
func (counter[IN]) kind() string              { return "count" }

// Count counts values.
func Count[IN any]() AggregateFunction[IN, int64, int64] { return counter[IN]{} }

// Mean is the accumulator of Average.
type Mean struct {
	Sum   float64 `json:"sum"`
	Count int64   `json:"count"`
}

type average[IN Number] struct{}

func (average[IN]) kind() string            { return "average" }
func (average[IN]) CreateAccumulator() Mean { return Mean{} }
func (average[IN]) Add(v IN, acc Mean) Mean { return Mean{acc.Sum + float64(v), acc.Count + 1} }
func (average[IN]) Merge(a, b Mean) Mean    { return Mean{a.Sum + b.Sum, a.Count + b.Count} }
func (average[IN]) GetResult(acc Mean) float64 {
	return acc.Sum / float64(acc.Count)
}

// Average is the arithmetic mean of numbers.
func Average[IN Number]() AggregateFunction[IN, Mean, float64] { return average[IN]{} }

// folding is an AggregateFunction for numbers in values, which is kept as a number.
type folding[IN any, N Number] struct {
	name  string
	value func(IN) N
	first N
	fold  func(a, b N) N
}

func (f folding[IN, N]) kind() string          { return f.name }
func (f folding[IN, N]) CreateAccumulator() N  { return f.first }
func (f folding[IN, N]) Add(value IN, acc N) N { return f.fold(acc, f.value(value)) }
func (f folding[IN, N]) GetResult(acc N) N     { return acc }
func (f folding[IN, N]) Merge(a, b N) N        { return f.fold(a, b) }

// SumOf adds up the numbers that a function takes from values.
func SumOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, N, N] {
	return folding[IN, N]{"sum", value, 0, func(a, b N) N { return a + b }}
}

// MinOf is the smallest of the numbers that a function takes from values.
func MinOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, N, N] {
	_, highest := bounds[N]()
	return folding[IN, N]{"min", value, highest, func(a, b N) N { return min(a, b) }}
}

// MaxOf is the largest of the numbers that a function takes from values.
func MaxOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, N, N] {
	lowest, _ := bounds[N]()
	return folding[IN, N]{"max", value, lowest, func(a, b N) N { return max(a, b) }}
}

// bounds are the lowest and the highest number of a type.
func bounds[N Number]() (lowest, highest N) {
	low, high := reflect.ValueOf(&lowest).Elem(), reflect.ValueOf(&highest).Elem()
	switch bits := low.Type().Size() * 8; {
	case low.CanFloat():
		low.SetFloat(math.Inf(-1))
		high.SetFloat(math.Inf(1))
	case low.CanInt():
		low.SetInt(math.MinInt64 >> (64 - bits))
		high.SetInt(math.MaxInt64 >> (64 - bits))
	default:
		high.SetUint(math.MaxUint64 >> (64 - bits))
	}
	return lowest, highest
}

// averageOf is average for numbers in values.
type averageOf[IN any, N Number] struct {
	average[N]
	value func(IN) N
}

func (a averageOf[IN, N]) Add(value IN, acc Mean) Mean { return a.average.Add(a.value(value), acc) }

// AverageOf is the arithmetic mean of the numbers that a function takes from values.
func AverageOf[IN any, N Number](value func(IN) N) AggregateFunction[IN, Mean, float64] {
	return averageOf[IN, N]{value: value}
}

// aggregateKind names what a function computes, for the definition of a window. own is the name for a function of the program.
func aggregateKind(fn any, own string) string {
	if builtIn, ok := fn.(interface{ kind() string }); ok {
		return builtIn.kind()
	}
	return own
}
