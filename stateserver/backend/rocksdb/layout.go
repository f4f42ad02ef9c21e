package rocksdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"sort"

	"github.com/cockroachdb/pebble/v2"
)

// `position` is a point in the key space of one state. It is a tree key without the state's number. A nil position comes before all
// keys.
type position []byte

// groupStart returns the first position of a key group.
func groupStart(group uint32) position { return binary.BigEndian.AppendUint16(nil, uint16(group)) }

// `after` reports whether p is greater than the given key.
func (p position) after(group uint32, key []byte) bool {
	if own := uint32(binary.BigEndian.Uint16(p)); own != group {
		return own > group
	}
	return bytes.Compare(p[keyHeader-groupAt:], key) > 0
}

// keyIn returns the position as a tree key in the state with the given number.
func (p position) keyIn(number uint32) []byte {
	return append(binary.BigEndian.AppendUint32(nil, number), p...)
}

// span is the key range [from, to) of one state, together with the tree that owns the range.
type span struct {
	from, to position
	tree     *tree
}

// clip returns the part of a span that lies in [from, to), and false if there is none.
func (x span) clip(from, to position) (span, bool) {
	if bytes.Compare(from, x.from) > 0 {
		x.from = from
	}
	if bytes.Compare(to, x.to) < 0 {
		x.to = to
	}
	return x, bytes.Compare(x.from, x.to) < 0
}

// `bounds` returns iterator options that cover the span's keys in its tree.
func (x span) bounds(state int) *pebble.IterOptions {
	number := x.tree.numbers[state]
	return &pebble.IterOptions{LowerBound: x.from.keyIn(number), UpperBound: x.to.keyIn(number)}
}

// `layout` holds the spans of each state, indexed as in the configuration. The spans are sorted and cover the key groups of the
// subtask. A layout is never changed, so background work may keep one.
type layout [][]span

// treeOf returns the tree that owns a key.
func (l layout) treeOf(state int, group uint32, key []byte) *tree {
	spans := l[state]
	if len(spans) == 1 {
		return spans[0].tree
	}
	return spans[sort.Search(len(spans)-1, func(i int) bool { return spans[i].to.after(group, key) })].tree
}

// `moved` returns a new layout in which the tree `to` owns the state's i-th span up to the position upTo.
func (l layout) moved(state, i int, upTo position, to *tree) layout {
	x := l[state][i]
	var spans []span
	for _, next := range slices.Replace(slices.Clone(l[state]), i, i+1, span{x.from, upTo, to}, span{upTo, x.to, x.tree}) {
		switch n := len(spans); {
		case n > 0 && (spans[n-1].tree == next.tree || bytes.Equal(next.from, next.to)):
			spans[n-1].to = next.to
		default:
			spans = append(spans, next)
		}
	}
	l = slices.Clone(l)
	l[state] = spans
	return l
}

// cursor walks through spans of one state.
type cursor struct {
	state int
	rest  []span
	it    *pebble.Iterator
	err   error

	// The current entry is valid until the next step. The field `found` is false if the operations on the key have left nothing.
	tree  *tree
	key   []byte // of the tree
	value []byte
	found bool
}

// `from` returns a cursor that is positioned just before the state's first key at or after the given position.
func (l layout) from(state int, at position) *cursor {
	c := &cursor{state: state}
	for _, x := range l[state] {
		if x, ok := x.clip(at, x.to); ok {
			c.rest = append(c.rest, x)
		}
	}
	return c
}

// `next` moves to the next key. It returns false at the end or on an error. Call `close` to get the error.
func (c *cursor) next() bool {
	for valid := c.it != nil && c.it.Next(); !valid; valid = c.it.First() {
		if c.close() != nil || len(c.rest) == 0 {
			return false
		}
		x := c.rest[0]
		c.tree, c.rest = x.tree, c.rest[1:]
		c.it, c.err = x.tree.db.NewIter(x.bounds(c.state))
		if c.err != nil {
			return false
		}
	}
	c.key = c.it.Key()
	if len(c.key) < keyHeader {
		c.err = errValue
	} else {
		c.value, c.err = c.it.ValueAndErr()
		if c.err == nil {
			c.value, c.found, c.err = stored(c.value)
		}
	}
	return c.err == nil
}

func (c *cursor) group() uint32      { return uint32(binary.BigEndian.Uint16(c.key[groupAt:])) }
func (c *cursor) userKey() []byte    { return c.key[keyHeader:] }
func (c *cursor) position() position { return bytes.Clone(c.key[groupAt:]) }

func (c *cursor) close() error {
	if c.it != nil {
		c.err, c.it = errors.Join(c.err, c.it.Close()), nil
	}
	return c.err
}
