package rocksdb

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// mergerName is stored in each tree. Pebble opens a tree only with a merger of the same name.
const mergerName = "holdfast.keyed.1"

// newMerger returns the merge operator of a tree. It applies a key's operations in order, exactly as package keyed would.
func newMerger(cfg *keyedstate.SpaceConfig) *pebble.Merger {
	return &pebble.Merger{Name: mergerName, Merge: func(key, value []byte) (pebble.ValueMerger, error) {
		state, _, _, ok := splitKey(key)
		if !ok {
			return nil, errValue
		}
		i, err := cfg.StateIndex(state)
		if err != nil {
			return nil, fmt.Errorf("merge: %w", err)
		}
		m := &merge{st: &cfg.States[i]}
		m.ops = m.room[:0]
		return m, m.MergeOlder(value)
	}}
}

// merge collects the operands of one key. Pebble passes the operands either newest first or oldest first.
type merge struct {
	st *keyedstate.StateConfig
	// `base` is the stored value that precedes the operations, if one was found.
	base  []byte
	found bool // the base is a value
	met   bool // set once older operands no longer matter
	// ops holds the operations in the order of arrival. Adjacent ones are folded where possible.
	ops   []operand
	newer bool // from the oldest on
	room  [1]operand
}

// MergeOlder implements pebble.ValueMerger.
func (m *merge) MergeOlder(v []byte) error {
	if len(v) == 0 || m.met {
		return errValue
	}
	if v[0] != tagOps {
		return m.setBase(v)
	}
	var few [1]operand
	list := few[:0]
	for v = v[1:]; len(v) > 0; {
		o, rest, err := nextOperand(v)
		if err != nil {
			return err
		}
		list, v = append(list, o), rest
	}
	for _, o := range slices.Backward(list) {
		m.add(&o)
	}
	return nil
}

// MergeNewer implements pebble.ValueMerger.
func (m *merge) MergeNewer(v []byte) error {
	if len(v) == 0 {
		return errValue
	}
	if !m.newer {
		m.newer = true
		slices.Reverse(m.ops) // reverse the operations of the first operand
	}
	if v[0] != tagOps {
		m.ops, m.met = m.ops[:0], false // a full value supersedes all older operations
		return m.setBase(v)
	}
	for v = v[1:]; len(v) > 0; {
		o, rest, err := nextOperand(v)
		if err != nil {
			return err
		}
		m.add(&o)
		v = rest
	}
	return nil
}

func (m *merge) setBase(v []byte) error {
	value, ok, err := stored(v)
	if err != nil {
		return err
	}
	m.base, m.found, m.met = append(m.base[:0], value...), ok, true
	return nil
}

// `add` adds one operation, without retaining its value. It folds the operation into the previous one if possible.
func (m *merge) add(o *operand) {
	if n := len(m.ops); n > 0 && m.fold(&m.ops[n-1], o) {
		return
	}
	own := *o
	own.value = bytes.Clone(o.value)
	m.ops = append(m.ops, own)
}

// fold merges the last operation and o into one, if operations of their kind can be combined.
func (m *merge) fold(last, o *operand) bool {
	if last.timed || o.timed || o.op == keyedstate.OpAppend {
		return false // lists are concatenated once, at the end
	}
	first, second := last, o
	if !m.newer {
		first, second = o, last
	}
	var small [8]byte
	op, value, ok := m.st.Fold(small[:0], first.op, first.value, second.op, second.value)
	if !ok {
		return false
	}
	last.op, last.value = op, append(last.value[:0], value...)
	return true
}

// Finish implements pebble.ValueMerger.
func (m *merge) Finish(includesBase bool) ([]byte, io.Closer, error) {
	if !m.newer {
		slices.Reverse(m.ops)
		m.newer = true
	}
	m.joinLists()
	if m.met || includesBase {
		v, err := m.apply()
		return v, nil, err
	}
	n := 1
	for i := range m.ops {
		n += len(m.ops[i].value) + 1 + 8 + binary.MaxVarintLen32
	}
	out := append(make([]byte, 0, n), tagOps)
	for i := range m.ops {
		out = m.ops[i].append(out)
	}
	return out, nil, nil
}

// joinLists combines adjacent APPENDs.
func (m *merge) joinLists() {
	if m.st.Kind != keyedstate.KindList || m.st.TTLMs > 0 || len(m.ops) == 0 {
		return
	}
	ops := m.ops[:1]
	for i := range m.ops[1:] {
		o, last := &m.ops[1+i], &ops[len(ops)-1]
		if o.op == keyedstate.OpAppend && last.op == keyedstate.OpAppend {
			last.value = append(last.value, o.value...)
			continue
		}
		ops = append(ops, *o)
	}
	m.ops = ops
}

// apply applies the operations to the base.
func (m *merge) apply() ([]byte, error) {
	value, found := m.base, m.found
	out := make([]byte, 0, 16)
	var spare []byte
	for i := range m.ops {
		o := &m.ops[i]
		next, kept, err := m.st.Combine(append(out[:0], tagValue), o.op, value, found, o.value, o.nowMs)
		if err != nil {
			return nil, err
		}
		out, spare = spare, next // the next round may not write over its own input
		value, found = next[1:], kept
	}
	if !found {
		return []byte{tagAbsent}, nil
	}
	if len(m.ops) == 0 {
		return append([]byte{tagValue}, value...), nil
	}
	return spare, nil
}
