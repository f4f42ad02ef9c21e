package holdfast

import (
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/aggregate"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ReduceFunction makes one value of two. It must be associative.
type ReduceFunction[T any] interface {
	Reduce(a, b T) (T, error)
}

// ReduceFunc makes a ReduceFunction of a plain function.
type ReduceFunc[T any] func(a, b T) (T, error)

// Reduce implements ReduceFunction.
func (f ReduceFunc[T]) Reduce(a, b T) (T, error) { return f(a, b) }

// ReducingStateDescriptor declares a state that keeps one value for each key: what a
// function makes of all that was added. T is as in ValueStateDescriptor.
//
// With Sum of integers, Min and Max the node does it: what is added goes there, and
// nothing is fetched until Get. Every other function runs here.
type ReducingStateDescriptor[T any] struct {
	// Name is unique in the operator. State is found again by it.
	Name   string
	Reduce ReduceFunction[T]
	// TypeVersion counts the changes of T, by the program's own count.
	TypeVersion uint32
	// Migrations convert what older versions of T wrote, when it is read. They need a TypeVersion.
	Migrations []Migration[T]
	// TTL is how long the value lives after something was added; the zero
	// StateTTLConfig: for ever.
	TTL StateTTLConfig
}

// ReducingState is what was added for the key of the record in hand. It may be used
// only while a record is processed, by the function that got it.
type ReducingState[T any] struct {
	value *state.Accumulator[T]
	fn    ReduceFunction[T]
}

// GetReducingState declares a state and returns access to it. It is called in Open,
// and in each Open with the same descriptors.
func GetReducingState[T any](ctx RuntimeContext, d ReducingStateDescriptor[T]) (*ReducingState[T], error) {
	if chain.IsNilValue(d.Reduce) {
		return nil, fmt.Errorf("state %q: %w", d.Name, errNoFunction)
	}
	value, err := state.NewAccumulator(ctx.operator(), d.spec(), holdfastv1.StateKind_STATE_KIND_REDUCING, aggregate.NodeOp(d.Reduce))
	return &ReducingState[T]{value, d.Reduce}, err
}

// Add adds a value.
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

// Get is the value of all that was added; found is false where nothing was.
func (s *ReducingState[T]) Get() (value T, found bool, err error) { return s.value.Get() }

// Clear forgets what was added.
func (s *ReducingState[T]) Clear() error { return s.value.Clear() }

var errNoFunction = errors.New("the state needs a function")

func (d ReducingStateDescriptor[T]) spec() state.Spec[T] {
	return state.Spec[T]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations, TTL: d.TTL.config}
}
