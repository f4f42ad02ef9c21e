package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/state"

// ListStateDescriptor declares a state with a list for each key. T is as in
// ValueStateDescriptor. A large list is kept in parts: only each element is bounded by the limit
// of a value (128 KiB).
type ListStateDescriptor[T any] struct {
	// Name is unique in the operator. State is found again by it.
	Name string
	// TypeVersion counts the changes of T, by the program's own count.
	TypeVersion uint32
	// Migrations convert what older versions of T wrote, when it is read. They need a TypeVersion.
	Migrations []Migration[T]
	// TTL is how long an element lives; the zero StateTTLConfig: for ever.
	TTL StateTTLConfig
}

// ListState is the list of the key of the record in hand. It may be used only while a
// record is processed, by the function that got it. A program that only adds never
// reads: elements go to the node without the list being fetched.
type ListState[T any] struct{ state *state.List[T] }

// GetListState declares a state and returns access to it. It is called in Open, and in
// each Open with the same descriptors.
func GetListState[T any](ctx RuntimeContext, d ListStateDescriptor[T]) (*ListState[T], error) {
	s, err := state.NewList(ctx.operator(), d.spec())
	if err != nil {
		return nil, err
	}
	return &ListState[T]{s}, nil
}

// Get is the list of the current key, empty where it has none. The slice is the
// caller's.
func (s *ListState[T]) Get() ([]T, error) { return s.state.Get() }

// Add puts an element at the end of the list.
func (s *ListState[T]) Add(v T) error { return s.state.AddAll(v) }

// AddAll puts elements at the end of the list.
func (s *ListState[T]) AddAll(values ...T) error { return s.state.AddAll(values...) }

// Update replaces the whole list. No values are Clear.
func (s *ListState[T]) Update(values []T) error { return s.state.Update(values) }

// Clear removes the list of the current key.
func (s *ListState[T]) Clear() error { return s.state.Clear() }

func (d ListStateDescriptor[T]) spec() state.Spec[T] {
	return state.Spec[T]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations, TTL: d.TTL.config}
}
