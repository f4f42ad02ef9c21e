package holdfast

import (
	"iter"

	"github.com/holdfast-io/holdfast/internal/engine/state"
)

// BroadcastStateDescriptor declares a map that every subtask has alike. V is as in
// ValueStateDescriptor.
type BroadcastStateDescriptor[K Key, V any] struct {
	// Name is unique in the operator, among its keyed states too. State is found again
	// by it.
	Name string
	// TypeVersion counts the changes of V, by the program's own count.
	TypeVersion uint32
	// Migrations convert what older versions of V wrote, when it is read. They need a TypeVersion.
	Migrations []Migration[V]
}

// BroadcastState is a map of the subtask. The program keeps it the same in all
// subtasks, by changing it with what all of them see; nothing checks that. A subtask
// that is restored gets the map that one subtask had. For the rest it is as
// OperatorListState.
type BroadcastState[K Key, V any] struct{ state *state.Broadcast[K, V] }

// GetBroadcastState declares a state and returns access to it. It is called in Open,
// and in each Open with the same descriptors. It is Flink's
// OperatorStateStore.getBroadcastState.
func GetBroadcastState[K Key, V any](ctx RuntimeContext, d BroadcastStateDescriptor[K, V]) (*BroadcastState[K, V], error) {
	s, err := state.NewBroadcast[K](ctx.operator(), state.Spec[V]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations})
	if err != nil {
		return nil, err
	}
	return &BroadcastState[K, V]{s}, nil
}

// Get is the value of a key; found is false where it has none.
func (s *BroadcastState[K, V]) Get(key K) (value V, found bool, err error) { return s.state.Get(key) }

// Contains tells whether there is a value of a key.
func (s *BroadcastState[K, V]) Contains(key K) (bool, error) { return s.state.Contains(key) }

// Put sets the value of a key.
func (s *BroadcastState[K, V]) Put(key K, value V) error { return s.state.Put(key, value) }

// PutAll sets the values of keys: maps.All of a map, or any sequence.
func (s *BroadcastState[K, V]) PutAll(entries iter.Seq2[K, V]) error {
	for key, value := range entries {
		if err := s.Put(key, value); err != nil {
			return err
		}
	}
	return nil
}

// Remove removes a key.
func (s *BroadcastState[K, V]) Remove(key K) error { return s.state.Remove(key) }

// Clear removes all keys.
func (s *BroadcastState[K, V]) Clear() error { return s.state.Clear() }

// Entries are the keys and values as they are now, in the order of the encoded keys.
func (s *BroadcastState[K, V]) Entries() (iter.Seq2[K, V], error) { return s.state.Entries() }
