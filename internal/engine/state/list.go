package state

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// List gives access to the list of the current key. Adding does not fetch the list.
type List[T any] struct {
	op      *chain.Operator
	index   int
	codec   statecodec.Codec[T]
	perItem int // overhead of each element, in bytes
	scratch []byte
	item    []byte
	// `held` is nil unless elements can be held.
	held *heldLists[T]
}

// NewList declares a state with a list for each key.
func NewList[T any](op *chain.Operator, d Spec[T]) (*List[T], error) {
	c, err := elementCodec(op, d)
	if err != nil {
		return nil, fmt.Errorf("state %q: %w", d.Name, err)
	}
	s := &List[T]{op: op, codec: c}
	if d.TTL.Set {
		s.perItem = statevalue.TimeBytes
	}
	s.index, err = declare(op, declaration{
		name: d.Name, kind: holdfastv1.StateKind_STATE_KIND_LIST, typ: c.Name, schema: c.Schema, version: d.Version,
		migrates: c.Migrates, ttl: d.TTL, op: statevalue.OpAppend,
	})
	if err != nil {
		return nil, fmt.Errorf("state %q: %w", d.Name, err)
	}
	if c.Name == "json" && !d.TTL.Set {
		s.held = newHeldLists(op, s.append)
	}
	return s, nil
}

// Get returns a copy of the current key's list.
func (s *List[T]) Get() ([]T, error) {
	e, err := s.op.Known(s.index)
	if err != nil {
		return nil, err
	}
	var out []T
	add := func(b []byte) error {
		if out == nil {
			out = make([]T, 0, e.CountElements()+s.held.count(e))
		}
		v, err := s.codec.Decode(b)
		out = append(out, v)
		return err
	}
	if e.Divided() {
		err = dividedElements(s.op, e, s.perItem > 0, add)
	} else {
		err = e.Elements(add)
	}
	if err != nil {
		return nil, s.wrap("get", err)
	}
	return s.held.appendTo(out, e), nil
}

// AddAll puts elements at the end of the list.
func (s *List[T]) AddAll(values ...T) error {
	e, err := s.op.Entry(s.index)
	if err != nil || len(values) == 0 {
		return err
	}
	if len(values) == 1 && s.held != nil && s.held.add(e, &values[0]) {
		return nil
	}
	if err := s.held.spill(e); err != nil {
		return err
	}
	return s.append(e, values)
}

// `append` encodes values at the end of an entry's list.
func (s *List[T]) append(e workingcopy.Entry, values []T) error {
	err := s.encode(values)
	if err == nil {
		err = e.Apply(statevalue.OpAppend, s.scratch)
	}
	return s.wrap("add", err)
}

// Update replaces the whole list. An empty slice clears the list.
func (s *List[T]) Update(values []T) error {
	if len(values) == 0 {
		return s.Clear()
	}
	e, err := s.op.Entry(s.index)
	if err != nil {
		return err
	}
	if err = s.encode(values); err == nil {
		s.held.drop(e)
		err = e.Apply(statevalue.OpPut, s.scratch)
	}
	return s.wrap("update", err)
}

// Clear removes the list of the current key.
func (s *List[T]) Clear() error {
	e, err := s.op.Entry(s.index)
	if err != nil {
		return err
	}
	s.held.drop(e)
	return s.wrap("clear", e.Apply(statevalue.OpDelete, nil))
}

func (s *List[T]) encode(values []T) (err error) {
	s.scratch = s.scratch[:0]
	for _, v := range values {
		if s.item, err = s.codec.Encode(s.item[:0], v); err != nil {
			return err
		}
		from := len(s.scratch)
		s.scratch = statevalue.AppendElement(s.scratch, s.item)
		if err := s.op.Runtime.CheckValueBytes(len(s.scratch) - from + s.perItem); err != nil {
			return err
		}
	}
	return nil
}

func (s *List[T]) wrap(what string, err error) error { return s.op.StateError(s.index, what, err) }
