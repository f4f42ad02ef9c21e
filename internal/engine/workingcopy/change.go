package workingcopy

import (
	"iter"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// A `change` holds the modifications of a key, as operations for a flush. They are coalesced into one operation, or at most two for
// a map.
type change struct {
	// op is 0 if nothing has changed. For a map, it is OpPut if the previous content was cleared, and otherwise OpMapPut.
	op statevalue.Op
	// `operand` is the operand of `op`. Maps do not use it.
	operand []byte
	// `cells` holds the entries that were put into a map, and an absent cell for each removed key.
	cells *cells
	// `bytes` is the total size of `cells`.
	bytes int
}

// cellBytes is the overhead of a map entry: the lengths of its key and its value.
const cellBytes = 8

// removedBytes limits the total size of the keys in one MAP_DELETE.
const removedBytes = 32 << 10

func (c *change) size() int { return len(c.operand) + c.bytes }

// `add` adds an operation on a value or a list: PUT, DELETE or Rules.Op. The operations of one frame are applied with the same
// timestamp, so they can be coalesced even with a TTL.
func (c *change) add(s statevalue.State, op statevalue.Op, operand []byte) {
	switch {
	case s.Kind == statevalue.List && op == statevalue.OpPut && len(operand) == 0:
		c.op, c.operand = statevalue.OpDelete, nil
	case c.op == 0 || op == statevalue.OpPut || op == statevalue.OpDelete:
		if s.Kind == statevalue.List {
			c.operand = nil // the operand may share memory with the list
		}
		c.op, c.operand = op, append(c.operand[:0], operand...)
	case op == statevalue.OpAppend && (c.op == op || c.op == statevalue.OpPut):
		c.operand = append(c.operand, operand...)
	default:
		s.TTLMs = 0
		c.op, c.operand, _ = s.Fold(nil, c.op, c.operand, op, operand)
	}
}

// `put` adds a map entry to the change. An absent cell adds the removal of the cell's key. The cell's `unsent` flag counts only for
// a key that is new to the change.
func (c *change) put(entry cell) {
	if c.op == 0 {
		c.op = statevalue.OpMapPut
	}
	if c.cells == nil {
		c.cells = new(cells)
	}
	at, found := seek(c.cells, entry.key())
	if !found {
		c.cells.insert(at, entry)
		c.bytes += len(entry.data) + cellBytes
		return
	}
	old := at.cell()
	if old.unsent && entry.absent {
		c.forget(at)
		return
	}
	entry.unsent = old.unsent
	c.bytes += len(entry.data) - len(old.data)
	*old = entry
}

// `forget` removes a cell from the change. A change that only added cells becomes empty when its last cell is removed.
func (c *change) forget(at Cursor) {
	c.bytes -= len(at.cell().data) + cellBytes
	c.cells.remove(at)
	if c.op == statevalue.OpMapPut && c.cells.len() == 0 {
		c.op = 0
	}
}

// `clear` removes the whole map.
func (c *change) clear() { *c = change{op: statevalue.OpPut} }

// `replaces` reports whether the change discards the previous value completely.
func (c *change) replaces() bool { return c.op == statevalue.OpPut || c.op == statevalue.OpDelete }

// `follow` merges a later change into c.
func (c *change) follow(s statevalue.State, next *change) {
	switch {
	case next.op == 0:
	case s.Kind != statevalue.Map:
		c.add(s, next.op, next.operand)
	case next.op == statevalue.OpPut:
		*c = *next
	default:
		for entry := range next.cells.all() {
			c.put(*entry)
		}
	}
}

// operandBytes is the approximate size limit of an operand. Larger changes are split into several operations.
const operandBytes = 64 << 10

// `next` encodes the next operation of the change for a frame.
func (c *change) next(kind statevalue.Kind) (op statevalue.Op, operand []byte) {
	switch {
	case kind == statevalue.List:
		return c.op, firstElements(c.operand)
	case kind != statevalue.Map:
		return c.op, c.operand
	case c.op == statevalue.OpPut && c.bytes > operandBytes:
		return statevalue.OpDelete, nil // the following operations fill an empty map
	}
	for entry := range c.firstCells() {
		if c.op == statevalue.OpMapPut && entry.absent && len(operand) < removedBytes {
			operand = statevalue.AppendKey(operand, entry.key())
		}
	}
	if len(operand) > 0 {
		return statevalue.OpMapDelete, operand
	}
	operand = make([]byte, 0, min(c.bytes, operandBytes))
	for entry := range c.firstCells() {
		if !entry.absent {
			operand = statevalue.AppendEntry(operand, entry.key(), entry.value())
		}
	}
	if len(operand) == 0 {
		return statevalue.OpDelete, nil // the map was cleared, and nothing was added
	}
	return c.op, operand
}

// firstCells yields as many cells as fit into one operation. A large cell is sent alone, because a single cell may reach the
// maximum operand size.
func (c *change) firstCells() iter.Seq[*cell] {
	return func(yield func(*cell) bool) {
		bytes := 0
		for entry := range c.cells.all() {
			size := len(entry.data) + cellBytes
			if bytes > 0 && bytes+size > operandBytes || !yield(entry) {
				return
			}
			bytes += size
		}
	}
}

// firstElements returns the prefix of a list that fits into one operation.
func firstElements(list []byte) []byte {
	if len(list) <= operandBytes {
		return list
	}
	n := 0
	for n < operandBytes {
		e, _, err := statevalue.NextElement(list[n:], false)
		if err != nil || n > 0 && n+len(e.Raw) > operandBytes {
			break
		}
		n += len(e.Raw)
	}
	return list[:n]
}

// `taken` removes the operation that the method `next` has returned, and reports whether the change is now empty.
func (c *change) taken(kind statevalue.Kind, op statevalue.Op, operand []byte) bool {
	switch {
	case kind == statevalue.List && len(operand) < len(c.operand):
		c.op, c.operand = statevalue.OpAppend, c.operand[len(operand):]
		return false
	case kind != statevalue.Map:
		*c = change{}
		return true
	case op == statevalue.OpDelete && c.bytes > operandBytes:
		c.op = statevalue.OpMapPut
		return false
	case op != statevalue.OpMapDelete && c.bytes <= operandBytes:
		*c = change{}
		return true
	}
	for len(operand) > 0 {
		var key []byte
		var err error
		if op == statevalue.OpMapDelete {
			key, operand, err = statevalue.NextKey(operand)
		} else {
			var e statevalue.Entry
			e, operand, err = statevalue.NextEntry(operand, false)
			key = e.Key
		}
		if err != nil {
			break
		}
		if at, found := seek(c.cells, key); found {
			c.forget(at)
		}
	}
	if c.cells.len() == 0 {
		*c = change{}
	}
	return c.op == 0
}
