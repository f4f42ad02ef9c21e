package state

import (
	"fmt"
	"iter"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/stateschema"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Map gives access to the map of the current key. Putting and removing do not fetch the map.
type Map[K, V any] struct {
	op        *chain.Operator
	index     int
	encodeKey func(dst []byte, key K) []byte
	keys      statecodec.Codec[K]
	values    statecodec.Codec[V]
	ttl       bool
	scratch   []byte
	value     []byte
}

// NewMap declares a state with a map for each key.
func NewMap[K, V any](op *chain.Operator, d Spec[V]) (*Map[K, V], error) {
	keys, err := statecodec.New[K]()
	if err != nil {
		return nil, fmt.Errorf("state %q: keys: %w", d.Name, err)
	}
	values, err := elementCodec(op, d)
	if err != nil {
		return nil, fmt.Errorf("state %q: %w", d.Name, err)
	}
	s := &Map[K, V]{op: op, encodeKey: statecodec.KeyEncoder[K](), keys: keys, values: values, ttl: d.TTL.Set}
	s.index, err = declare(op, declaration{
		name: d.Name, kind: holdfastv1.StateKind_STATE_KIND_MAP, typ: values.Name, keyType: keys.Name,
		schema: stateschema.OfMap(keys.Schema, values.Schema), version: d.Version, migrates: values.Migrates, ttl: d.TTL, op: statevalue.OpMapPut,
	})
	if err != nil {
		return nil, fmt.Errorf("state %q: %w", d.Name, err)
	}
	return s, nil
}

// Get returns the value for key, and whether there is one.
func (s *Map[K, V]) Get(key K) (value V, found bool, err error) {
	b, found, err := s.look(key)
	if err != nil || !found {
		return value, false, err
	}
	value, err = s.values.Decode(b)
	return value, true, s.Wrap("get", err)
}

// Contains reports whether the map contains the given key.
func (s *Map[K, V]) Contains(key K) (bool, error) {
	_, found, err := s.look(key)
	return found, err
}

// `look` finds a value, and fetches the map only if necessary.
func (s *Map[K, V]) look(key K) (value []byte, found bool, err error) {
	e, err := s.op.Entry(s.index)
	if err != nil {
		return nil, false, err
	}
	s.scratch = s.encodeKey(s.scratch[:0], key)
	k := string(s.scratch)
	if !e.MapKnows(k) {
		if e, err = s.op.Known(s.index); err == nil {
			err = cell(s.op, e, k)
		}
		if err != nil {
			return nil, false, err
		}
	}
	value, found = e.MapGet(k)
	return value, found, nil
}

// Put sets the value of a key of the map.
func (s *Map[K, V]) Put(key K, value V) error {
	e, err := s.op.Entry(s.index)
	if err != nil {
		return err
	}
	s.scratch = s.encodeKey(s.scratch[:0], key)
	k := string(s.scratch)
	if s.value, err = s.values.Encode(s.value[:0], value); err == nil {
		err = s.op.Runtime.CheckValueBytes(e.CellBytes(k, s.value))
	}
	if err != nil {
		return s.Wrap("put", err)
	}
	e.MapPut(k, s.value)
	return nil
}

// Remove removes a key of the map.
func (s *Map[K, V]) Remove(key K) error {
	e, err := s.op.Entry(s.index)
	if err != nil {
		return err
	}
	s.scratch = s.encodeKey(s.scratch[:0], key)
	e.MapRemove(string(s.scratch))
	return nil
}

// Clear removes the map of the current key.
func (s *Map[K, V]) Clear() error {
	e, err := s.op.Entry(s.index)
	if err != nil {
		return err
	}
	e.MapClear()
	return nil
}

// IsEmpty reports whether the map has no entry.
func (s *Map[K, V]) IsEmpty() (bool, error) {
	e, err := s.op.Known(s.index)
	if err != nil || !e.Divided() {
		return err == nil && (e.MapLen() == 0 || s.ttl && len(e.MapKeys()) == 0), err
	}
	for _, err := range dividedEntries(s.op, e, s.ttl) {
		return false, s.Wrap("is empty", err)
	}
	return true, nil
}

// mapEntry is a copy of an entry for an iteration, during which the map may change.
type mapEntry[K, V any] struct {
	key   K
	value V
}

// Entries iterates over the map as it is now, in the order of the encoded keys. A large map is fetched page by page, so the
// iteration must finish within the current record.
func (s *Map[K, V]) Entries() (iter.Seq2[K, V], error) {
	e, err := s.op.Known(s.index)
	if err != nil {
		return nil, err
	}
	if e.Divided() {
		return s.dividedEntries(e), nil
	}
	all, err := s.decodeAll(e)
	if err != nil {
		return nil, s.Wrap("entries", err)
	}
	return func(yield func(K, V) bool) {
		for _, en := range all {
			if !yield(en.key, en.value) {
				return
			}
		}
	}, nil
}

func (s *Map[K, V]) decodeAll(e workingcopy.Entry) ([]mapEntry[K, V], error) {
	var all []mapEntry[K, V]
	for _, k := range e.MapKeys() {
		b, found := e.MapGet(k)
		if !found {
			continue // it was over a moment ago
		}
		key, err := s.keys.Decode([]byte(k))
		if err != nil {
			return nil, fmt.Errorf("a key: %w", err)
		}
		value, err := s.values.Decode(b)
		if err != nil {
			return nil, err
		}
		all = append(all, mapEntry[K, V]{key, value})
	}
	return all, nil
}

// Wrap adds the name of the state and the failed action to an error. It returns nil if err is nil.
func (s *Map[K, V]) Wrap(what string, err error) error {
	return s.op.StateError(s.index, what, err)
}

// Whole brings the map of the current key into the working copy, and returns the map's working-copy entry. The state must have no
// TTL.
func (s *Map[K, V]) Whole() (workingcopy.Entry, error) {
	e, err := s.op.Known(s.index)
	if err == nil && e.Divided() {
		err = s.Wrap("read", readWhole(s.op, e))
	}
	return e, err
}

// UsesOnlyThis is chain.Operator.UsesOnly for this map.
func (s *Map[K, V]) UsesOnlyThis() { s.op.UsesOnly(s.index) }

// Want adds the map of the current key to the next Get, unless the working copy has it.
func (s *Map[K, V]) Want() error {
	e, err := s.op.Entry(s.index)
	if err == nil {
		e.Want()
	}
	return err
}

// Encode appends a value as the map would store it.
func (s *Map[K, V]) Encode(dst []byte, v V) ([]byte, error) {
	dst, err := s.values.Encode(dst, v)
	return dst, s.Wrap("put", err)
}

// Decode decodes a value from the entry that Whole has returned, or from Encode.
func (s *Map[K, V]) Decode(b []byte) (V, error) {
	v, err := s.values.Decode(b)
	return v, s.Wrap("read", err)
}

// Prefetch registers `needs`, a function that returns the map key that a stream value will need.
func (s *Map[K, V]) Prefetch(needs func(v any) (K, bool)) {
	s.op.Ahead = append(s.op.Ahead, chain.Ahead{State: s.index, Entry: func(v any) (string, bool) {
		key, ok := needs(v)
		if !ok {
			return "", false
		}
		return string(s.encodeKey(nil, key)), true
	}})
}
