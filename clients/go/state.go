package holdfast

import (
	stored "github.com/holdfast-io/holdfast/clients/go/internal/statecodec"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
)

// ValueStateDescriptor declares a state with one value for each key.
//
// T may be an integer (kept as int64), float64, bool, string, []byte, a proto
// message (by pointer), or anything that encoding/json can write and read.
type ValueStateDescriptor[T any] struct {
	// Name is unique in the operator. State is found again by it.
	Name string
	// Default is what Value returns for a key without a value.
	Default T
	// TypeVersion counts the changes of T, by the program's own count.
	TypeVersion uint32
	// Migrations convert what older versions of T wrote, when it is read. They need a TypeVersion.
	Migrations []Migration[T]
	// TTL is how long a value lives; the zero StateTTLConfig: for ever.
	TTL StateTTLConfig
}

// ValueState is the value of the key of the record in hand. It may be used only
// while a record is processed, by the function that got it.
type ValueState[T any] struct{ state *state.Value[T] }

// GetState declares a state and returns access to it. It is called in Open, and
// in each Open with the same descriptors.
func GetState[T any](ctx RuntimeContext, d ValueStateDescriptor[T]) (*ValueState[T], error) {
	s, err := state.NewValue(ctx.operator(), d.spec(), d.Default)
	if err != nil {
		return nil, err
	}
	return &ValueState[T]{s}, nil
}

// Value is the value of the current key, or the default.
func (s *ValueState[T]) Value() (T, error) { return s.state.Value() }

// Update sets the value of the current key.
func (s *ValueState[T]) Update(v T) error { return s.state.Update(v) }

// Clear removes the value of the current key.
func (s *ValueState[T]) Clear() error { return s.state.Clear() }

func (d ValueStateDescriptor[T]) spec() state.Spec[T] {
	return state.Spec[T]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations, TTL: d.TTL.config}
}

// Migration converts the values of an older version of the type of a state to T. MigrateFrom makes it.
type Migration[T any] = stored.Migration[T]

// MigrateFrom converts values that were written as version of the type of a state, which was Old then; 0 is the version of
// a state that declares none. They are converted whenever they are read, and stay as they are until they are written. So
// a large state begins as fast as ever, and the migration is needed as long as there may be such values.
func MigrateFrom[Old, T any](version uint32, convert func(old Old) (T, error)) Migration[T] {
	return statecodec.MigrateFrom(version, convert)
}
