package relational

import (
	"bytes"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// A partial field is only the prefix of a field, followed by partialMark. Most pending rows are told apart by their keys, and so never
// need the hash that would end their fields (rule Q45).

// partialEntryOf is like entryOf, but returns a partial field.
func (c *Chain) partialEntryOf(prefix []byte, row value.Row, weight int64) entry {
	c.encoded = append(append(c.encoded[:0], prefix...), partialMark)
	end := len(c.encoded)
	c.encoded = value.AppendRow(c.encoded, row)
	both := c.bytes.clone(c.encoded)
	return entry{field: both[:end:end], row: both[end:], count: weight}
}

func (e *entry) isPartial() bool { return e.field[len(e.field)-1] == partialMark }

// fieldStart returns as much of the complete field as is known.
func (e *entry) fieldStart() []byte {
	if e.isPartial() {
		return e.field[:len(e.field)-1]
	}
	return e.field
}

// complete replaces a partial field by the complete one.
func (e *entry) complete() {
	if e.isPartial() {
		e.field = rowField(slices.Clip(e.fieldStart()), e.row)
	}
}

// compareFields orders entries by their complete fields, which it computes only if their starts do not decide.
func compareFields(a, b *entry) int {
	x, y := a.fieldStart(), b.fieldStart()
	n := min(len(x), len(y))
	if order := bytes.Compare(x[:n], y[:n]); order != 0 {
		return order
	}
	a.complete()
	b.complete()
	return bytes.Compare(a.field, b.field)
}
