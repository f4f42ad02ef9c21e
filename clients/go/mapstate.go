package holdfast

import (
	"iter"

	"github.com/holdfast-io/holdfast/internal/engine/state"
)

// MapStateDescriptor declares a state with a map for each key of the stream. [ValueStateDescriptor] lists the types that V may be.
// A large map is stored entry by entry, so the size limit of a value (128 KiB) applies to each entry, not to the map.
type MapStateDescriptor[K Key, V any] struct {
	// Name identifies the state in checkpoints and savepoints. It must be unique among all states of the operator.
	Name string
	// TypeVersion is the version of V. Increase it when V changes.
	TypeVersion uint32
	// Migrations convert values of older versions of V as the values are read. Migrations require a TypeVersion.
	Migrations []Migration[V]
	// TTL sets the time to live of each entry. By default nothing expires.
	TTL StateTTLConfig
}

// MapState is the map of the stream's current key. Only the function that declared the state may use it, and only while processing
// a record or a timer. Putting and removing entries does not fetch the map from the node.
type MapState[K Key, V any] struct{ state *state.Map[K, V] }

// GetMapState declares a map state and returns it. Call it in Open, with the same descriptor every time.
func GetMapState[K Key, V any](ctx RuntimeContext, d MapStateDescriptor[K, V]) (*MapState[K, V], error) {
	s, err := state.NewMap[K](ctx.operator(), d.spec())
	if err != nil {
		return nil, err
	}
	return &MapState[K, V]{s}, nil
}

// Get returns the value for a key. The result `found` is false if the map does not contain the key.
func (s *MapState[K, V]) Get(key K) (value V, found bool, err error) { return s.state.Get(key) }

// Contains reports whether the map contains key.
func (s *MapState[K, V]) Contains(key K) (bool, error) { return s.state.Contains(key) }

// Put sets the value for key.
func (s *MapState[K, V]) Put(key K, value V) error { return s.state.Put(key, value) }

// PutAll sets the values for several keys. To pass a Go map, use maps.All.
func (s *MapState[K, V]) PutAll(entries iter.Seq2[K, V]) error {
	for key, value := range entries {
		if err := s.Put(key, value); err != nil {
			return err
		}
	}
	return nil
}

// Remove removes key from the map.
func (s *MapState[K, V]) Remove(key K) error { return s.state.Remove(key) }

// Clear removes the map of the current key.
func (s *MapState[K, V]) Clear() error { return s.state.Clear() }

// IsEmpty reports whether the map has no entries.
func (s *MapState[K, V]) IsEmpty() (bool, error) { return s.state.IsEmpty() }

// Entries iterates over the map's current entries, in the order of the encoded keys. A large map is fetched page by page during the
// iteration, so finish iterating before the operator's function returns.
func (s *MapState[K, V]) Entries() (iter.Seq2[K, V], error) { return s.state.Entries() }

// Keys iterates over the keys of the map, like [MapState.Entries].
func (s *MapState[K, V]) Keys() (iter.Seq[K], error) {
	all, err := s.Entries()
	if err != nil {
		return nil, err
	}
	return func(yield func(K) bool) {
		all(func(key K, _ V) bool { return yield(key) })
	}, nil
}

// Values iterates over the values of the map, like [MapState.Entries].
func (s *MapState[K, V]) Values() (iter.Seq[V], error) {
	all, err := s.Entries()
	if err != nil {
		return nil, err
	}
	return func(yield func(V) bool) {
		all(func(_ K, value V) bool { return yield(value) })
	}, nil
}

func (d MapStateDescriptor[K, V]) spec() state.Spec[V] {
	return state.Spec[V]{Name: d.Name, Version: d.TypeVersion, Migrations: d.Migrations, TTL: d.TTL.config}
}

// Prefetch speeds up reads from large maps by fetching the entries for many stream values together. Given a stream value, `entry`
// must return the map key that the operator's function will read. `entry` must have no side effects. Prefetch does not change
// results. Call Prefetch in Open.
func Prefetch[IN any, K Key, V any](s *MapState[K, V], entry func(v IN) K) {
	s.state.Prefetch(func(v any) (key K, ok bool) {
		in, ok := v.(IN)
		if ok {
			key = entry(in)
		}
		return key, ok
	})
}
