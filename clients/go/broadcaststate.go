package holdfast

import (
	"iter"

	"github.com/holdfast-io/holdfast/internal/engine/state"
)

// BroadcastStateDescriptor declares a map that is replicated to every subtask. [ValueStateDescriptor] lists the types that V may
// be.
type BroadcastStateDescriptor[K Key, V any] struct {
	// Name identifies the state in checkpoints and savepoints. It must be unique among all states of the operator.
	Name string
	// TypeVersion is the version of V. Increase it when V changes.
	TypeVersion uint32
	// Migrations convert values of older versions of V as the values are read. Migrations require a TypeVersion.
	Migrations []Migration[V]
}

// BroadcastState is a map that belongs to a subtask, not to a key. The program must keep all copies equal, by changing the map
// only in response to values that all subtasks receive; Holdfast does not check this. After a restore, each subtask has the copy
// of one earlier subtask. The limits and rules of [OperatorListState] also apply.
type BroadcastState[K Key, V any] struct{ state *state.Broadcast[K, V] }

// GetBroadcastState declares a broadcast state and returns it, like Flink's OperatorStateStore.getBroadcastState. Call it in Open,
// with the same descriptor every time.
func GetBroadcastState[K Key, V any](ctx RuntimeContext, d BroadcastStateDescriptor[K, V]) (*BroadcastState[K, V], error) {
	s, err := state.NewBroadcast[K](ctx.operator(), state.Spec[V]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations})
	if err != nil {
		return nil, err
	}
	return &BroadcastState[K, V]{s}, nil
}

// Get returns the value for a key. The result `found` is false if the map does not contain the key.
func (s *BroadcastState[K, V]) Get(key K) (value V, found bool, err error) { return s.state.Get(key) }

// Contains reports whether the map contains key.
func (s *BroadcastState[K, V]) Contains(key K) (bool, error) { return s.state.Contains(key) }

// Put sets the value for key.
func (s *BroadcastState[K, V]) Put(key K, value V) error { return s.state.Put(key, value) }

// PutAll sets the values for several keys. To pass a Go map, use maps.All.
func (s *BroadcastState[K, V]) PutAll(entries iter.Seq2[K, V]) error {
	for key, value := range entries {
		if err := s.Put(key, value); err != nil {
			return err
		}
	}
	return nil
}

// Remove removes key from the map.
func (s *BroadcastState[K, V]) Remove(key K) error { return s.state.Remove(key) }

// Clear removes all keys.
func (s *BroadcastState[K, V]) Clear() error { return s.state.Clear() }

// Entries iterates over the map's current entries, in the order of the encoded keys.
func (s *BroadcastState[K, V]) Entries() (iter.Seq2[K, V], error) { return s.state.Entries() }
