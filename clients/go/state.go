package holdfast

import (
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
)

// ValueStateDescriptor declares a state with one value for each key.
//
// T may be an integer type (stored as int64), float64, bool, string, []byte, a pointer to a proto message, or any type that
// encoding/json can encode and decode.
type ValueStateDescriptor[T any] struct {
	// Name identifies the state in checkpoints and savepoints. It must be unique among all states of the operator.
	Name string
	// Default is returned by [ValueState.Value] for a key that has no value.
	Default T
	// TypeVersion is the version of T. Increase it when T changes.
	TypeVersion uint32
	// Migrations convert values of older versions of T as the values are read. Migrations require a TypeVersion.
	Migrations []Migration[T]
	// TTL sets the time to live of a value. By default nothing expires.
	TTL StateTTLConfig
}

// ValueState is the value of the current key. Only the function that declared the state may use it, and only while processing a
// record or a timer.
type ValueState[T any] struct{ state *state.Value[T] }

// GetState declares a value state and returns it. Call it in Open, with the same descriptor every time.
func GetState[T any](ctx RuntimeContext, d ValueStateDescriptor[T]) (*ValueState[T], error) {
	s, err := state.NewValue(ctx.operator(), d.spec(), d.Default)
	if err != nil {
		return nil, err
	}
	return &ValueState[T]{s}, nil
}

// Value returns the value of the current key, or the descriptor's Default if the key has none.
func (s *ValueState[T]) Value() (T, error) { return s.state.Value() }

// Update sets the value of the current key.
func (s *ValueState[T]) Update(v T) error { return s.state.Update(v) }

// Clear removes the value of the current key.
func (s *ValueState[T]) Clear() error { return s.state.Clear() }

func (d ValueStateDescriptor[T]) spec() state.Spec[T] {
	return state.Spec[T]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations, TTL: d.TTL.config}
}

// Migration converts stored values from an older version of a state's type to T. Create one with [MigrateFrom].
type Migration[T any] = statecodec.Migration[T]

// MigrateFrom returns a migration for values that were stored with the given TypeVersion, when the state's type was Old. A state
// without a TypeVersion has version 0.
//
// A value is converted each time it is read, and keeps its old form until it is written. So a job with large state starts without
// delay, but it needs the migration for as long as old values may exist.
func MigrateFrom[Old, T any](version uint32, convert func(old Old) (T, error)) Migration[T] {
	return statecodec.MigrateFrom(version, convert)
}
