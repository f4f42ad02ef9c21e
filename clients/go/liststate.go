package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/state"

// ListStateDescriptor declares a state with a list for each key. [ValueStateDescriptor] lists the types that T may be. A large
// list is stored in parts, so the size limit of a value (128 KiB) applies to each element, not to the list.
type ListStateDescriptor[T any] struct {
	// Name identifies the state in checkpoints and savepoints. It must be unique among all states of the operator.
	Name string
	// TypeVersion is the version of T. Increase it when T changes.
	TypeVersion uint32
	// Migrations convert values of older versions of T as the values are read. Migrations require a TypeVersion.
	Migrations []Migration[T]
	// TTL sets the time to live of each element. By default nothing expires.
	TTL StateTTLConfig
}

// ListState is the list of the current key. Only the function that declared the state may use it, and only while processing a
// record or a timer. Adding elements does not fetch the list from the node.
type ListState[T any] struct{ state *state.List[T] }

// GetListState declares a list state and returns it. Call it in Open, with the same descriptor every time.
func GetListState[T any](ctx RuntimeContext, d ListStateDescriptor[T]) (*ListState[T], error) {
	s, err := state.NewList(ctx.operator(), d.spec())
	if err != nil {
		return nil, err
	}
	return &ListState[T]{s}, nil
}

// Get returns the list of the current key, which may be empty. The caller may modify the slice.
func (s *ListState[T]) Get() ([]T, error) { return s.state.Get() }

// Add appends an element to the list.
func (s *ListState[T]) Add(v T) error { return s.state.AddAll(v) }

// AddAll appends elements to the list.
func (s *ListState[T]) AddAll(values ...T) error { return s.state.AddAll(values...) }

// Update replaces the whole list. An empty slice clears the list.
func (s *ListState[T]) Update(values []T) error { return s.state.Update(values) }

// Clear removes the list of the current key.
func (s *ListState[T]) Clear() error { return s.state.Clear() }

func (d ListStateDescriptor[T]) spec() state.Spec[T] {
	return state.Spec[T]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations, TTL: d.TTL.config}
}
