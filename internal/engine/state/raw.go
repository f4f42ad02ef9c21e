package state

import (
	"cmp"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Raw is a keyed state of a program in the simple mode. Its values are bytes, whatever type the program declares. Exactly one of
// Value, List and Map is set.
type Raw struct {
	op    *chain.Operator
	index int
	ttl   bool
	Value *Value[[]byte]
	List  *List[[]byte]
	Map   *Map[[]byte, []byte]
}

// NewRaw adds a state to an operator.
func NewRaw(op *chain.Operator, d *holdfastv1.StateDescriptor) (s Raw, err error) {
	declared := declaration{name: d.GetName(), kind: d.GetKind(), typ: d.GetType(), migrates: d.GetMigrates()}
	if ttl := d.GetTtl(); ttl != nil { // only the program knows what its function reads, so nothing is refreshed here
		declared.ttl = TTL{
			Set: true, Duration: time.Duration(ttl.GetTtlMs()) * time.Millisecond,
			ReturnExpired: ttl.GetVisibility() == holdfastv1.TtlVisibility_TTL_VISIBILITY_RETURN_EXPIRED_IF_NOT_CLEANED_UP,
		}
	}
	s = Raw{op: op, index: len(op.States), ttl: declared.ttl.Set}
	raw := statecodec.Codec[[]byte]{
		Encode: func(dst, v []byte) ([]byte, error) { return append(dst, v...), nil },
		Decode: func(b []byte) ([]byte, error) { return b, nil },
	}
	switch d.GetKind() {
	case holdfastv1.StateKind_STATE_KIND_LIST:
		declared.op, s.List = statevalue.OpAppend, &List[[]byte]{op: op, index: s.index, codec: raw}
		if s.ttl {
			s.List.perItem = statevalue.TimeBytes
		}
	case holdfastv1.StateKind_STATE_KIND_MAP:
		declared.op = statevalue.OpMapPut
		s.Map = &Map[[]byte, []byte]{op: op, index: s.index, encodeKey: statecodec.KeyEncoder[[]byte](), keys: raw, values: raw, ttl: s.ttl}
	default:
		s.Value = &Value[[]byte]{op: op, index: s.index, codec: raw, ttl: s.ttl}
	}
	if _, err = declare(op, declared); err != nil {
		return s, fmt.Errorf("state %q: %w", d.GetName(), err)
	}
	op.States[s.index] = d
	return s, nil
}

// readMap calls the function `add` with each key and value.
func (s *Raw) readMap(add func([]byte) error) error {
	if e := s.op.Current[s.index]; e.Divided() && !s.ttl { // otherwise each call would fetch all pages from the host
		if err := readWhole(s.op, e); err != nil {
			return err
		}
	}
	entries, err := s.Map.Entries()
	if err != nil {
		return err
	}
	for key, value := range entries {
		if err := cmp.Or(add(key), add(value)); err != nil {
			return err
		}
	}
	return s.op.Runtime.Err()
}

// Set replaces the state of the current key; nil clears the state.
func (s *Raw) Set(value []byte) error {
	switch {
	case s.Value != nil && value == nil:
		return s.Value.Clear()
	case s.Value != nil:
		return s.Value.Update(value)
	}
	var elements [][]byte
	for len(value) > 0 {
		e, rest, err := statevalue.NextElement(value, false)
		if err != nil {
			return s.op.StateError(s.index, "set", err)
		}
		elements, value = append(elements, e.Value), rest
	}
	if s.List != nil {
		return s.List.Update(elements)
	}
	err := s.Map.Clear()
	for ; len(elements) > 1 && err == nil; elements = elements[2:] {
		err = s.Map.Put(elements[0], elements[1])
	}
	return err
}

// Read returns the value of the current key in a state that is neither a list nor a map.
func (s *Raw) Read() (value []byte, found bool, err error) {
	e := s.op.Current[s.index]
	if s.ttl {
		value, found, err = e.Read()
		return value, found, s.op.StateError(s.index, "read", err)
	}
	value, found = e.Value()
	return value, found, nil
}

// Each calls the function `add` with each element of the current key's list, or with each key and value of the current key's map.
func (s *Raw) Each(add func([]byte) error) (err error) {
	switch e := s.op.Current[s.index]; {
	case s.List == nil:
		err = s.readMap(add)
	case e.Divided():
		err = dividedElements(s.op, e, s.ttl, add)
	default:
		err = e.Elements(add)
	}
	return s.op.StateError(s.index, "read", err)
}
