package workingcopy

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// doubledBytes is the size up to which a list's capacity is doubled whenever the list grows. The built-in `append` grows a slice
// more slowly, and would copy the list about five times.
const doubledBytes = 128 << 10

// applyToList applies an operation to a known list without a TTL, and records the operation in c.
//
// The elements that the host lacks are always the end of the list, so the change refers to those elements instead of keeping a
// copy. That is safe because the bytes of such a list are never overwritten: PUT and DELETE start with new memory.
func (e Entry) applyToList(c *change, op statevalue.Op, operand []byte) {
	d := e.detail()
	unchanged := len(d.value) - len(c.operand)
	replaces := c.replaces()
	if op != statevalue.OpAppend {
		replaces = replaces || unchanged > 0
		d.value, unchanged = nil, 0
	}
	if len(d.value)+len(operand) > cap(d.value) && len(d.value) < doubledBytes {
		d.value = slices.Grow(d.value, len(d.value)+len(operand))
	}
	d.value = append(d.value, operand...)
	e.found, c.operand = len(d.value) > 0, slices.Clip(d.value[unchanged:])
	switch {
	case replaces && e.found:
		c.op = statevalue.OpPut
	case replaces:
		c.op = statevalue.OpDelete
	case len(c.operand) > 0:
		c.op = statevalue.OpAppend
	default:
		c.op = 0 // the host need not receive elements that were added and then cleared
	}
}

// CountElements returns the number of elements of a known list, including expired ones.
func (e Entry) CountElements() (n int) {
	var err error
	for list := e.valueBytes(); len(list) > 0 && err == nil; n++ {
		_, list, err = statevalue.NextElement(list, e.table.rules.State.TTLMs > 0)
	}
	return n
}
