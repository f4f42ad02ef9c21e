package holdfast

import (
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/aggregate"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ReduceFunction combines two values into one. It must be associative.
type ReduceFunction[T any] interface {
	Reduce(a, b T) (T, error)
}

// ReduceFunc adapts a plain function to [ReduceFunction].
type ReduceFunc[T any] func(a, b T) (T, error)

// Reduce implements ReduceFunction.
func (f ReduceFunc[T]) Reduce(a, b T) (T, error) { return f(a, b) }

// ReducingStateDescriptor declares a state that combines all values added for a key into one value. [ValueStateDescriptor] lists
// the types that T may be.
//
// With [Min], [Max] and the [Sum] of integers, the node combines the values, so nothing is fetched until Get is called. All other
// functions run in the program.
type ReducingStateDescriptor[T any] struct {
	// Name identifies the state in checkpoints and savepoints. It must be unique among all states of the operator.
	Name   string
	Reduce ReduceFunction[T]
	// TypeVersion is the version of T. Increase it when T changes.
	TypeVersion uint32
	// Migrations convert values of older versions of T as the values are read. Migrations require a TypeVersion.
	Migrations []Migration[T]
	// TTL sets the time to live of the value, counted from the last Add. By default nothing expires.
	TTL StateTTLConfig
}

// ReducingState combines the values added for the current key. Only the function that declared the state may use it, and only while
// processing a record or a timer.
type ReducingState[T any] struct {
	value *state.Accumulator[T]
	fn    ReduceFunction[T]
}

// GetReducingState declares a reducing state and returns it. Call it in Open, with the same descriptor every time.
func GetReducingState[T any](ctx RuntimeContext, d ReducingStateDescriptor[T]) (*ReducingState[T], error) {
	if chain.IsNilValue(d.Reduce) {
		return nil, fmt.Errorf("state %q: %w", d.Name, errNoFunction)
	}
	value, err := state.NewAccumulator(ctx.operator(), d.spec(), holdfastv1.StateKind_STATE_KIND_REDUCING, aggregate.NodeOp(d.Reduce))
	return &ReducingState[T]{value, d.Reduce}, err
}

// Add combines v with the value of the current key.
func (s *ReducingState[T]) Add(v T) error {
	if s.value.OnNode() {
		return s.value.Apply(v)
	}
	old, found, err := s.value.Get()
	if err != nil {
		return err
	}
	if found {
		if v, err = s.fn.Reduce(old, v); err != nil {
			return err
		}
	}
	return s.value.Put(v)
}

// Get returns the combined value of the current key. The result `found` is false if no value has been added.
func (s *ReducingState[T]) Get() (value T, found bool, err error) { return s.value.Get() }

// Clear removes the value of the current key.
func (s *ReducingState[T]) Clear() error { return s.value.Clear() }

var errNoFunction = errors.New("the state descriptor needs a function")

func (d ReducingStateDescriptor[T]) spec() state.Spec[T] {
	return state.Spec[T]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations, TTL: d.TTL.config}
}
