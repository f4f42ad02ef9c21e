package workingcopy

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"
)

// A `cell` is one entry of a map. A cell's bytes never change, so the content of a map and the map's pending change can share those
// bytes.
type cell struct {
	// `prefix` holds the first eight bytes of the key. They decide most comparisons without reading `data`.
	prefix uint64
	// `data` holds the key, followed by the value.
	data   []byte
	timeMs int64
	keyLen uint32
	// `absent` marks a key that a change removes, or that a divided map is known to lack.
	absent bool
	// `unsent` marks a key in a change if the host has never stored that key. If such a key is removed again, the host need not be
	// informed.
	unsent bool
}

func newCell(key string, value []byte, timeMs int64) cell {
	data := make([]byte, len(key)+len(value))
	copy(data[copy(data, key):], value)
	return cell{prefix: prefixOf(key), data: data, timeMs: timeMs, keyLen: uint32(len(key))}
}

func absentCell(key string) cell {
	c := newCell(key, nil, 0)
	c.absent = true
	return c
}

func (c *cell) key() []byte   { return c.data[:c.keyLen:c.keyLen] }
func (c *cell) value() []byte { return c.data[c.keyLen:] }

// `at` returns a copy of the cell whose last-change time is timeMs.
func (c *cell) at(timeMs int64) cell {
	changed := *c
	changed.timeMs = timeMs
	return changed
}

// `removal` returns the cell that removes the key of c.
func (c *cell) removal() cell {
	return cell{prefix: c.prefix, data: c.key(), keyLen: c.keyLen, absent: true}
}

// anyKey is the key of a map entry, as a string or as bytes. A search copies neither form.
type anyKey interface{ string | []byte }

func prefixOf[K anyKey](key K) uint64 {
	var first [8]byte
	copy(first[:], key)
	return binary.BigEndian.Uint64(first[:])
}

// `cells` holds the cells of a map in key order, in short sorted chunks. Finding, adding or removing a cell takes about logarithmic time,
// and a range is read without sorting. A nil *cells is empty.
type cells struct {
	// `chunks` never contains an empty chunk.
	chunks [][]cell
	count  int
	// `room` saves an allocation for a map with a single chunk.
	room [1][]cell
}

// chunkCells is the maximum number of cells in a chunk of a small map, and firstCells is the capacity of a new map.
const chunkCells, firstCells = 64, 2

// chunkLimit returns the number of cells at which a chunk is split. A split moves all later chunks in the list, so the chunks grow
// with the cube root of the map's size. That balances the cost of splits against that of moving cells within a chunk.
func (m *cells) chunkLimit() int { return max(chunkCells, 1<<(bits.Len(uint(m.count))/3+1)) }

// Cursor is a position in a map. It is valid until the map changes.
type Cursor struct {
	of           *cells
	chunk, index int
}

// Valid reports whether the cursor is at an entry, and not before the first or after the last.
func (c Cursor) Valid() bool { return c.of != nil && c.chunk >= 0 && c.chunk < len(c.of.chunks) }

func (c Cursor) cell() *cell { return &c.of.chunks[c.chunk][c.index] }

// Key returns the key of the entry. The bytes must not be changed, and stay valid after the map changes.
func (c Cursor) Key() []byte { return c.cell().key() }

// Value returns the value of the entry. The bytes must not be changed, and stay valid after the map changes.
func (c Cursor) Value() []byte { return c.cell().value() }

// Absent reports whether the cursor is at a key that a divided map is known to lack.
func (c Cursor) Absent() bool { return c.cell().absent }

// Next returns the position after a valid cursor.
func (c Cursor) Next() Cursor {
	if c.index+1 < len(c.of.chunks[c.chunk]) {
		return Cursor{c.of, c.chunk, c.index + 1}
	}
	return Cursor{c.of, c.chunk + 1, 0}
}

// Previous returns the position before c. c may point past the last entry.
func (c Cursor) Previous() Cursor {
	switch {
	case c.index > 0:
		return Cursor{c.of, c.chunk, c.index - 1}
	case c.chunk > 0:
		return Cursor{c.of, c.chunk - 1, len(c.of.chunks[c.chunk-1]) - 1}
	}
	return Cursor{c.of, -1, 0}
}

func (m *cells) len() int {
	if m == nil {
		return 0
	}
	return m.count
}

// `all` yields the cells in order. No cell may be added or removed during the iteration.
func (m *cells) all() iter.Seq[*cell] {
	return func(yield func(*cell) bool) {
		for c := (Cursor{of: m}); c.Valid(); c = c.Next() {
			if !yield(c.cell()) {
				return
			}
		}
	}
}

func isBefore[K anyKey](c *cell, prefix uint64, key K) bool {
	if c.prefix != prefix {
		return c.prefix < prefix
	}
	return string(c.key()) < string(key)
}

// `seek` returns the position of the first cell whose key is not less than `key`, and reports whether that cell's key equals `key`.
func seek[K anyKey](m *cells, key K) (at Cursor, found bool) {
	if m == nil {
		return Cursor{}, false
	}
	prefix := prefixOf(key)
	low, high := 0, len(m.chunks)
	if high > 2 { // a map that is ordered by time grows at its end and shrinks at its start
		if last := m.chunks[high-1]; isBefore(&last[0], prefix, key) {
			low = high - 1
		} else if !isBefore(&m.chunks[0][0], prefix, key) {
			return Cursor{of: m}, m.chunks[0][0].prefix == prefix && string(m.chunks[0][0].key()) == string(key)
		}
	}
	for low < high {
		middle := int(uint(low+high) >> 1)
		if chunk := m.chunks[middle]; isBefore(&chunk[len(chunk)-1], prefix, key) {
			low = middle + 1
		} else {
			high = middle
		}
	}
	at = Cursor{of: m, chunk: low}
	if !at.Valid() {
		return at, false
	}
	chunk := m.chunks[low]
	for high = len(chunk) - 1; at.index < high; {
		middle := int(uint(at.index+high) >> 1)
		if isBefore(&chunk[middle], prefix, key) {
			at.index = middle + 1
		} else {
			high = middle
		}
	}
	c := &chunk[at.index]
	return at, c.prefix == prefix && string(c.key()) == string(key)
}

// `get` returns the cell with the given key, or nil. The pointer is valid until a cell is added or removed.
func (m *cells) get(key string) *cell {
	if m.len() == 1 { // a table join has such a map for each key
		if c := &m.chunks[0][0]; string(c.key()) == key {
			return c
		}
		return nil
	}
	if at, found := seek(m, key); found {
		return at.cell()
	}
	return nil
}

// `insert` adds a cell at the position that `seek` returned for the cell's key.
func (m *cells) insert(at Cursor, c cell) {
	m.count++
	if len(m.chunks) == 0 {
		m.room[0] = append(make([]cell, 0, firstCells), c)
		m.chunks = m.room[:]
		return
	}
	if !at.Valid() {
		at.chunk--
		at.index = len(m.chunks[at.chunk])
	}
	if len(m.chunks[at.chunk]) >= m.chunkLimit() {
		at = m.split(at)
	}
	m.chunks[at.chunk] = slices.Insert(m.chunks[at.chunk], at.index, c)
}

// `split` divides the chunk that contains the cursor, and returns a cursor for the same position after the split. If keys are added
// in ascending order, the earlier chunks stay full.
func (m *cells) split(at Cursor) Cursor {
	chunk := m.chunks[at.chunk]
	keep := len(chunk) / 2
	if at.index == len(chunk) {
		keep = len(chunk)
	}
	upper := append(make([]cell, 0, max(len(chunk), m.chunkLimit())), chunk[keep:]...)
	clear(chunk[keep:])
	m.chunks[at.chunk] = chunk[:keep]
	m.chunks = slices.Insert(m.chunks, at.chunk+1, upper)
	m.room[0] = nil // the chunks have outgrown it
	if at.index < keep {
		return at
	}
	return Cursor{m, at.chunk + 1, at.index - keep}
}

// `remove` removes the cell at the cursor. Removing the first cell of a map moves no other cell.
func (m *cells) remove(at Cursor) {
	m.count--
	chunk := m.chunks[at.chunk]
	switch {
	case len(chunk) > 1 && at.index == 0:
		chunk[0] = cell{}
		m.chunks[at.chunk] = chunk[1:]
	case len(chunk) > 1:
		m.chunks[at.chunk] = slices.Delete(chunk, at.index, at.index+1)
	case m.count == 0:
		*m = cells{}
	case at.chunk == 0:
		m.chunks[0] = nil
		m.chunks = m.chunks[1:]
	default:
		m.chunks = slices.Delete(m.chunks, at.chunk, at.chunk+1)
	}
}

// `set` adds a cell, or replaces the cell that has the same key. It returns the replaced cell.
func (m *cells) set(c cell) (old cell, replaced bool) {
	at, found := seek(m, c.key())
	if !found {
		m.insert(at, c)
		return cell{}, false
	}
	old = *at.cell()
	*at.cell() = c
	return old, true
}
