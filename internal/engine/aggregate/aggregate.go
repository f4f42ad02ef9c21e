package aggregate

import (
	"math"
	"reflect"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// Function folds any number of values into an accumulator. It has the methods of holdfast.AggregateFunction.
type Function[IN, ACC, OUT any] interface {
	CreateAccumulator() ACC
	Add(value IN, accumulator ACC) ACC
	GetResult(accumulator ACC) OUT
	Merge(a, b ACC) ACC
}

// Reducer combines two values into one. It has the method of holdfast.ReduceFunction.
type Reducer[T any] interface {
	Reduce(a, b T) (T, error)
}

// Number is the constraint for the values of the built-in aggregates.
type Number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~float32 | ~float64
}

// numberReduce is a built-in ReduceFunction that the nodes can also apply themselves.
type numberReduce[T Number] struct {
	op     statevalue.Op
	name   string
	reduce func(a, b T) T
}

func (n numberReduce[T]) Reduce(a, b T) (T, error) { return n.reduce(a, b), nil }
func (n numberReduce[T]) nodeOp() statevalue.Op    { return n.op }
func (n numberReduce[T]) kind() string             { return n.name }

// Sum adds numbers up. Sums of integers are kept as int64 and wrap around.
func Sum[T Number]() Reducer[T] {
	return numberReduce[T]{statevalue.OpAdd, "sum", func(a, b T) T { return a + b }}
}

// Min keeps the smallest number.
func Min[T Number]() Reducer[T] {
	return numberReduce[T]{statevalue.OpMin, "min", func(a, b T) T { return min(a, b) }}
}

// Max keeps the largest number.
func Max[T Number]() Reducer[T] {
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
func Count[IN any]() Function[IN, int64, int64] { return counter[IN]{} }

// Mean is the accumulator of an average.
type Mean struct {
	Sum   float64 `json:"sum"`
	Count int64   `json:"count"`
}

type average[IN any, N Number, M meanLike] struct{ value func(IN) N }

func (average[IN, N, M]) kind() string         { return "average" }
func (average[IN, N, M]) CreateAccumulator() M { return M{} }
func (a average[IN, N, M]) Add(v IN, acc M) M  { return a.Merge(acc, M{float64(a.value(v)), 1}) }

func (average[IN, N, M]) Merge(a, b M) M {
	x, y := Mean(a), Mean(b)
	return M{x.Sum + y.Sum, x.Count + y.Count}
}

func (average[IN, N, M]) GetResult(acc M) float64 {
	return Mean(acc).Sum / float64(Mean(acc).Count)
}

// folding is an AggregateFunction that extracts a number from each value. Its accumulator is a single number.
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

// SumOf adds up the numbers that `value` extracts from the inputs.
func SumOf[IN any, N Number](value func(IN) N) Function[IN, N, N] {
	return folding[IN, N]{"sum", value, 0, func(a, b N) N { return a + b }}
}

// MinOf keeps the smallest of the numbers that `value` extracts from the inputs.
func MinOf[IN any, N Number](value func(IN) N) Function[IN, N, N] {
	_, highest := bounds[N]()
	return folding[IN, N]{"min", value, highest, func(a, b N) N { return min(a, b) }}
}

// MaxOf keeps the largest of the numbers that `value` extracts from the inputs.
func MaxOf[IN any, N Number](value func(IN) N) Function[IN, N, N] {
	lowest, _ := bounds[N]()
	return folding[IN, N]{"max", value, lowest, func(a, b N) N { return max(a, b) }}
}

// bounds returns the lowest and the highest number of type N.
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

// AverageOf returns the arithmetic mean of the numbers that `value` extracts from the inputs. M is the accumulator type.
func AverageOf[M meanLike, IN any, N Number](value func(IN) N) Function[IN, M, float64] {
	return average[IN, N, M]{value}
}

// Kind returns the name of the built-in function fn, for use in a window's definition. If fn is not built in, Kind returns `own`.
func Kind(fn any, own string) string {
	if builtIn, ok := fn.(interface{ kind() string }); ok {
		return builtIn.kind()
	}
	return own
}

// Commutes reports whether fn is a built-in function whose accumulator is a number that does not depend on the order of the values.
// A sum of floats does depend on the order, because of rounding.
func Commutes[IN, ACC, OUT any](fn Function[IN, ACC, OUT]) bool {
	switch Kind(fn, "") {
	case "count", "min", "max":
		return true
	case "sum":
		return !reflect.ValueOf(*new(ACC)).CanFloat()
	}
	return false
}

// meanLike is Mean, or the public type with the same fields.
type meanLike interface {
	~struct {
		Sum   float64 `json:"sum"`
		Count int64   `json:"count"`
	}
}

// NodeOp returns the operation that a node can run in place of fn, or 0 if fn must run in the program.
func NodeOp(fn any) statevalue.Op {
	if builtIn, ok := fn.(interface{ nodeOp() statevalue.Op }); ok {
		return builtIn.nodeOp()
	}
	return 0
}
