package holdfast

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// rawState is a keyed state of a program in the simple mode: its values are bytes, whatever type it declares. One of value, list and
// entries is set.
type rawState struct {
	op      *operatorContext
	index   int
	ttl     bool
	value   *ValueState[[]byte]
	list    *ListState[[]byte]
	entries *MapState[[]byte, []byte]
}

// declareRaw adds one to an operator.
func (op *operatorContext) declareRaw(d *holdfastv1.StateDescriptor) (s rawState, err error) {
	declared := stateDeclaration{name: d.GetName(), kind: d.GetKind(), typ: d.GetType(), migrates: d.GetMigrates()}
	if ttl := d.GetTtl(); ttl != nil { // only the program knows what its function reads, so nothing is refreshed here
		declared.ttl = NewStateTTLConfig(time.Duration(ttl.GetTtlMs()) * time.Millisecond)
		if ttl.GetVisibility() == holdfastv1.TtlVisibility_TTL_VISIBILITY_RETURN_EXPIRED_IF_NOT_CLEANED_UP {
			declared.ttl.visibility = ReturnExpiredIfNotCleanedUp
		}
	}
	s = rawState{op: op, index: len(op.states), ttl: declared.ttl.set}
	raw := statecodec.Codec[[]byte]{
		Encode: func(dst, v []byte) ([]byte, error) { return append(dst, v...), nil },
		Decode: func(b []byte) ([]byte, error) { return b, nil },
	}
	switch d.GetKind() {
	case holdfastv1.StateKind_STATE_KIND_LIST:
		declared.op, s.list = statevalue.OpAppend, &ListState[[]byte]{op: op, index: s.index, codec: raw}
		if s.ttl {
			s.list.perItem = statevalue.TimeBytes
		}
	case holdfastv1.StateKind_STATE_KIND_MAP:
		declared.op = statevalue.OpMapPut
		s.entries = &MapState[[]byte, []byte]{op: op, index: s.index, encodeKey: statecodec.KeyEncoder[[]byte](), keys: raw, values: raw, ttl: s.ttl}
	default:
		s.value = &ValueState[[]byte]{op: op, index: s.index, codec: raw, ttl: s.ttl}
	}
	if _, err = op.declare(declared); err != nil {
		return s, fmt.Errorf("state %q: %w", d.GetName(), err)
	}
	op.states[s.index] = d
	return s, nil
}

var errCallTooLarge = fmt.Errorf("a call has at most %d bytes, and lists, maps and the values of a window come whole in the simple mode", hosted.MaxCallBytes)

// read adds the state of the current key to a column.
func (s *rawState) read(c *hosted.Column) (err error) {
	e := s.op.current[s.index]
	if s.value == nil {
		return s.op.stateError(s.index, "read", s.readAll(c, e))
	}
	value, found := e.Value()
	if s.ttl {
		value, found, err = e.Read()
	}
	if found {
		c.AddBytes(value)
	} else {
		c.Add(nil)
	}
	return s.op.stateError(s.index, "read", err)
}

// readAll is read for a list or a map.
func (s *rawState) readAll(c *hosted.Column, e workingcopy.Entry) (err error) {
	from := len(c.Data)
	add := func(b []byte) error {
		if c.Data = statevalue.AppendElement(c.Data, b); len(c.Data)-from > hosted.MaxCallBytes {
			return errCallTooLarge
		}
		return nil
	}
	switch {
	case s.list == nil:
		err = s.readMap(add)
	case e.Divided():
		err = s.op.dividedElements(e, s.ttl, add)
	default:
		err = e.Elements(add)
	}
	c.Lengths = append(c.Lengths, cmp.Or(int32(len(c.Data)-from), -1))
	return err
}

// readMap calls add with each key and value.
func (s *rawState) readMap(add func([]byte) error) error {
	if e := s.op.current[s.index]; e.Divided() && !s.ttl { // else each call would ask the host for all pages
		if err := s.op.readWhole(e); err != nil {
			return err
		}
	}
	entries, err := s.entries.Entries()
	if err != nil {
		return err
	}
	for key, value := range entries {
		if err := errors.Join(add(key), add(value)); err != nil {
			return errCallTooLarge
		}
	}
	return s.op.rt.Err()
}

// set replaces the state of the current key; nil clears it.
func (s *rawState) set(value []byte) error {
	switch {
	case s.value != nil && value == nil:
		return s.value.Clear()
	case s.value != nil:
		return s.value.Update(value)
	}
	var elements [][]byte
	for len(value) > 0 {
		e, rest, err := statevalue.NextElement(value, false)
		if err != nil {
			return s.op.stateError(s.index, "set", err)
		}
		elements, value = append(elements, e.Value), rest
	}
	if s.list != nil {
		return s.list.Update(elements)
	}
	err := s.entries.Clear()
	for ; len(elements) > 1 && err == nil; elements = elements[2:] {
		err = s.entries.Put(elements[0], elements[1])
	}
	return err
}

// rowCodec keeps the values of rows as those of a type. A row that is read has the key in hand.
func (op *operatorContext) rowCodec(state string) statecodec.Codec[hosted.Row] {
	return statecodec.Codec[hosted.Row]{
		Name:   op.rowTypes[state],
		Encode: func(dst []byte, r hosted.Row) ([]byte, error) { return append(dst, r.Value...), nil },
		Decode: func(b []byte) (hosted.Row, error) {
			both := append(append(make([]byte, 0, len(op.key)+len(b)), op.key...), b...)
			return hosted.Row{Key: both[:len(op.key)], Value: both[len(op.key):]}, nil
		},
	}
}
