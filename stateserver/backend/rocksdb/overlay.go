package rocksdb

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// overlay holds in-memory copies of some keys of the tree, with the operations of one batch applied to the copies.
type overlay struct {
	s     *State
	nowMs int64
	keys  map[string]*held
	key   []byte
}

// `held` is the current value of a key in the overlay.
type held struct {
	// `tree` is the tree that stores the key, and `number` is the state's number in that tree.
	tree   *tree
	number uint32
	read   bool
	value  []byte
	found  bool
}

// `want` adds the key of an operation to the overlay.
func (o *overlay) want(p *pending) {
	o.key = appendKey(o.key[:0], p.st.ID, p.group, p.key)
	if o.keys[string(o.key)] == nil {
		if o.keys == nil {
			o.keys = map[string]*held{}
		}
		o.keys[string(o.key)] = &held{tree: p.tree, number: p.tree.numbers[p.state]}
	}
}

// find returns the current value of an operation's key, or nil if the key is not in the overlay.
func (o *overlay) find(p *pending) *held {
	o.key = appendKey(o.key[:0], p.st.ID, p.group, p.key)
	return o.keys[string(o.key)]
}

// `apply` applies an operation to the key that `find` has just returned. It returns the number of bytes by which the state grows.
// It refuses the operation if the value would be too large.
func (o *overlay) apply(p *pending, h *held) (grown int64, err error) {
	if !h.read {
		if err := o.read(h); err != nil {
			return 0, err
		}
	}
	value, kept, err := p.st.Combine(nil, p.op, h.value, h.found, p.operand, o.nowMs)
	if err != nil {
		return 0, err
	}
	if limit := int(o.s.cfg.MaxValueBytes); kept && len(value) > limit {
		return 0, refusal{&keyedstate.ValueTooLargeError{StateID: p.st.ID, Key: keyedstate.ShowKey([]byte(p.key)), KeyBytes: len(p.key), Bytes: len(value), Limit: limit}}
	}
	before := h.bytes(len(p.key))
	h.value, h.found = value, kept
	return h.bytes(len(p.key)) - before, nil
}

// `bytes` returns the number of bytes that the key contributes to the size of its state.
func (h *held) bytes(key int) int64 {
	if !h.found {
		return 0
	}
	return int64(key + len(h.value))
}

// `read` loads the stored value of the key that `find` looked up.
func (o *overlay) read(h *held) error {
	h.read = true
	binary.BigEndian.PutUint32(o.key, h.number)
	v, closer, err := h.tree.db.Get(o.key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	value, ok, err := stored(v)
	h.value, h.found = bytes.Clone(value), ok
	return errors.Join(err, closer.Close())
}

// write adds the current values of the keys to the batches.
func (o *overlay) write() error {
	for key, h := range o.keys {
		o.key = append(binary.BigEndian.AppendUint32(o.key[:0], h.number), key[groupAt:]...)
		if err := o.s.set(h.tree, o.key, h.value, h.found); err != nil {
			return err
		}
	}
	return nil
}

// refusal wraps an error that the caller caused. Nothing has changed, and the state is not lost.
type refusal struct{ error }

// Unwrap returns the error that the caller gets.
func (r refusal) Unwrap() error { return r.error }
