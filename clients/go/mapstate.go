package holdfast

import (
	"iter"

	"github.com/holdfast-io/holdfast/internal/engine/state"
)

// MapStateDescriptor declares a state with a map for each key of the stream. V is as in
// ValueStateDescriptor. A large map is kept by entry: only each entry is bounded by the limit
// of a value (128 KiB).
type MapStateDescriptor[K Key, V any] struct {
	// Name is unique in the operator. State is found again by it.
	Name string
	// TypeVersion counts the changes of V, by the program's own count.
	TypeVersion uint32
	// Migrations convert what older versions of V wrote, when it is read. They need a TypeVersion.
	Migrations []Migration[V]
	// TTL is how long an entry lives; the zero StateTTLConfig: for ever.
	TTL StateTTLConfig
}

// MapState is the map of the key of the record in hand. It may be used only while a
// record is processed, by the function that got it. A program that only puts and
// removes never reads: the changes go to the node without the map being fetched.
type MapState[K Key, V any] struct{ state *state.Map[K, V] }

// GetMapState declares a state and returns access to it. It is called in Open, and in
// each Open with the same descriptors.
func GetMapState[K Key, V any](ctx RuntimeContext, d MapStateDescriptor[K, V]) (*MapState[K, V], error) {
	s, err := state.NewMap[K](ctx.operator(), d.spec())
	if err != nil {
		return nil, err
	}
	return &MapState[K, V]{s}, nil
}

// Get is the value of a key of the map; found is false where it has none.
func (s *MapState[K, V]) Get(key K) (value V, found bool, err error) { return s.state.Get(key) }

// Contains tells whether the map has a key.
func (s *MapState[K, V]) Contains(key K) (bool, error) { return s.state.Contains(key) }

// Put sets the value of a key of the map.
func (s *MapState[K, V]) Put(key K, value V) error { return s.state.Put(key, value) }

// PutAll sets the values of keys: maps.All of a map, or any sequence.
func (s *MapState[K, V]) PutAll(entries iter.Seq2[K, V]) error {
	for key, value := range entries {
		if err := s.Put(key, value); err != nil {
			return err
		}
	}
	return nil
}

// Remove removes a key of the map.
func (s *MapState[K, V]) Remove(key K) error { return s.state.Remove(key) }

// Clear removes the map of the current key.
func (s *MapState[K, V]) Clear() error { return s.state.Clear() }

// IsEmpty tells whether the map has no entry.
func (s *MapState[K, V]) IsEmpty() (bool, error) { return s.state.IsEmpty() }

// Entries are the keys and values of the map as they are now, in the order of the
// encoded keys. A large map is read in pages, as the iteration comes to them: it must end
// with the record in hand.
func (s *MapState[K, V]) Entries() (iter.Seq2[K, V], error) { return s.state.Entries() }

// Keys are the keys of the map as they are now.
func (s *MapState[K, V]) Keys() (iter.Seq[K], error) {
	all, err := s.Entries()
	if err != nil {
		return nil, err
	}
	return func(yield func(K) bool) {
		all(func(key K, _ V) bool { return yield(key) })
	}, nil
}

// Values are the values of the map as they are now.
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

// Prefetch tells which entry of its map a function is going to look at for a value of the stream. The entries of many
// records are fetched at once then, instead of one by one as they are needed: that counts where maps are large. It changes no
// result. It is called in Open, and entry must have no side effects.
func Prefetch[IN any, K Key, V any](s *MapState[K, V], entry func(v IN) K) {
	s.state.Prefetch(func(v any) (key K, ok bool) {
		in, ok := v.(IN)
		if ok {
			key = entry(in)
		}
		return key, ok
	})
}
