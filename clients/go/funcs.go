package holdfast

import "reflect"

// MapFunc adapts a plain function to [MapFunction].
type MapFunc[IN, OUT any] func(value IN) (OUT, error)

// Map implements MapFunction.
func (f MapFunc[IN, OUT]) Map(value IN) (OUT, error) { return f(value) }

// MapOf returns fn as a [MapFunc]. Unlike a conversion, it infers the types.
func MapOf[IN, OUT any](fn func(IN) (OUT, error)) MapFunc[IN, OUT] { return fn }

// FlatMapFunc adapts a plain function to [FlatMapFunction].
type FlatMapFunc[IN, OUT any] func(value IN, out Collector[OUT]) error

// FlatMap implements FlatMapFunction.
func (f FlatMapFunc[IN, OUT]) FlatMap(value IN, out Collector[OUT]) error { return f(value, out) }

// FlatMapOf returns fn as a [FlatMapFunc]. Unlike a conversion, it infers the types.
func FlatMapOf[IN, OUT any](fn func(IN, Collector[OUT]) error) FlatMapFunc[IN, OUT] { return fn }

// FilterFunc adapts a plain function to [FilterFunction].
type FilterFunc[T any] func(value T) (bool, error)

// Filter implements FilterFunction.
func (f FilterFunc[T]) Filter(value T) (bool, error) { return f(value) }

// FilterOf returns fn as a [FilterFunc]. Unlike a conversion, it infers the type.
func FilterOf[T any](fn func(T) (bool, error)) FilterFunc[T] { return fn }

// ProcessFunc adapts a plain function to [KeyedProcessFunction].
type ProcessFunc[K Key, IN, OUT any] func(value IN, key K, out Collector[OUT]) error

// ProcessElement implements KeyedProcessFunction.
func (f ProcessFunc[K, IN, OUT]) ProcessElement(value IN, key K, out Collector[OUT]) error {
	return f(value, key, out)
}

// CoFlatMapFuncs adapts two plain functions, one for each input, to [CoFlatMapFunction].
type CoFlatMapFuncs[IN1, IN2, OUT any] struct {
	First  FlatMapFunc[IN1, OUT]
	Second FlatMapFunc[IN2, OUT]
}

// FlatMap1 implements CoFlatMapFunction.
func (f CoFlatMapFuncs[IN1, IN2, OUT]) FlatMap1(value IN1, out Collector[OUT]) error {
	return f.First(value, out)
}

// FlatMap2 implements CoFlatMapFunction.
func (f CoFlatMapFuncs[IN1, IN2, OUT]) FlatMap2(value IN2, out Collector[OUT]) error {
	return f.Second(value, out)
}

// CoProcessFuncs adapts two plain functions, one for each input, to [KeyedCoProcessFunction].
type CoProcessFuncs[K Key, IN1, IN2, OUT any] struct {
	First  ProcessFunc[K, IN1, OUT]
	Second ProcessFunc[K, IN2, OUT]
}

// ProcessElement1 implements KeyedCoProcessFunction.
func (f CoProcessFuncs[K, IN1, IN2, OUT]) ProcessElement1(value IN1, key K, out Collector[OUT]) error {
	return f.First(value, key, out)
}

// ProcessElement2 implements KeyedCoProcessFunction.
func (f CoProcessFuncs[K, IN1, IN2, OUT]) ProcessElement2(value IN2, key K, out Collector[OUT]) error {
	return f.Second(value, key, out)
}

// MapWithState calls fn with each value and the state of the value's key, and then stores the state as fn modified it. The state of
// a new key is the zero value of S, and a state that is set to the zero value is deleted.
//
// The state is a [ValueState] named "state". For several states, a time to live or timers, write a [RichFunction].
func MapWithState[K Key, IN, S, OUT any](s *KeyedStream[K, IN], uid string, fn func(value IN, state *S) (OUT, error)) *DataStream[OUT] {
	if fn == nil {
		return FlatMap[IN, OUT](s, uid, nil) // reports the missing function
	}
	return FlatMapWithState(s, uid, func(value IN, state *S, out Collector[OUT]) error {
		result, err := fn(value, state)
		if err == nil {
			out.Collect(result)
		}
		return err
	})
}

// FlatMapWithState is like [MapWithState] for a function that emits any number of results.
func FlatMapWithState[K Key, IN, S, OUT any](s *KeyedStream[K, IN], uid string, fn func(value IN, state *S, out Collector[OUT]) error) *DataStream[OUT] {
	if fn == nil {
		return FlatMap[IN, OUT](s, uid, nil)
	}
	return FlatMap(s, uid, &withState[IN, S, OUT]{fn: fn})
}

// withState is the operator function that implements FlatMapWithState.
type withState[IN, S, OUT any] struct {
	fn     func(IN, *S, Collector[OUT]) error
	stored *ValueState[S]
}

// Open implements RichFunction.
func (f *withState[IN, S, OUT]) Open(ctx RuntimeContext) (err error) {
	f.stored, err = GetState(ctx, ValueStateDescriptor[S]{Name: "state"})
	return err
}

// FlatMap implements FlatMapFunction.
func (f *withState[IN, S, OUT]) FlatMap(value IN, out Collector[OUT]) error {
	state, err := f.stored.Value()
	if err == nil {
		err = f.fn(value, &state, out)
	}
	switch {
	case err != nil:
		return err
	case reflect.ValueOf(&state).Elem().IsZero():
		return f.stored.Clear()
	}
	return f.stored.Update(state)
}
