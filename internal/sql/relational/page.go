package relational

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// A place orders the cells of a tree. The zero place is before all others.
type place struct{ key, field []byte }

func (a place) compare(b place) int {
	if order := bytes.Compare(a.key, b.key); order != 0 {
		return order
	}
	return bytes.Compare(a.field, b.field)
}

// A page is a node of a tree, in memory. The cells of a leaf have data, and those of any other page have the id of a child.
//
// The state has two values for a page (rule Q140). The base is its level, a counter and its cells. The delta is the counter, the cells
// that were removed from the base, and those that have changed since.
type page struct {
	id uint64
	// `level` is 0 for a leaf. In a root, lastID is the highest id that the tree has used.
	level, lastID uint64
	// `bytes` has the keys, fields and data of all cells. It only grows, so its slices stay valid.
	bytes []byte
	cells []cell
	// `dead` is about the part of the bytes that no cell uses.
	dead int
	// `removed` has the cells that only the base still has.
	removed []cell
	// `dirty` is set while the state lacks a change, and `whole` if no delta can describe that change.
	dirty, whole bool
	hasBase      bool
	// deltaSize is the size of the stored delta, or 0 if there is none.
	deltaSize int
}

// A cell has offsets into the bytes of its page. Its data follows its field, and neighbours with one key share that key.
type cell struct {
	key, field, dataSize uint32
	keySize, fieldSize   uint16
	inBase, changed      bool
}

// cellBytes is the memory of a cell, and cellHeadBytes its usual size in the state, without its key, field and data.
const cellBytes, cellHeadBytes = 20, 3

func (p *page) keyOf(c *cell) []byte {
	end := c.key + uint32(c.keySize)
	return p.bytes[c.key:end:end]
}

func (p *page) placeOf(c *cell) place {
	end := c.field + uint32(c.fieldSize)
	return place{p.keyOf(c), p.bytes[c.field:end:end]}
}

func (p *page) dataOf(c *cell) []byte {
	start := c.field + uint32(c.fieldSize)
	return p.bytes[start : start+c.dataSize : start+c.dataSize]
}

// search returns the index at which a place is or would be. It looks at `guess` and its neighbour first, because most input is sorted.
func (p *page) search(at place, guess int) (index int, found bool) {
	low, high := 0, len(p.cells)
	probe := min(guess, high-1)
	for probes := 0; low < high; probes++ {
		if probes > 1 {
			probe = (low + high) / 2
		}
		switch order := p.placeOf(&p.cells[probe]).compare(at); {
		case order == 0:
			return probe, true
		case order < 0:
			probe++
			low = probe
		default:
			high = probe
			probe--
		}
	}
	return low, false
}

// childFor returns the index of the child that has a place.
func (p *page) childFor(at place) int {
	index, found := p.search(at, len(p.cells)/2)
	if found {
		return index
	}
	return max(index-1, 0)
}

func (p *page) child(index int) uint64 {
	id, _ := binary.Uvarint(p.dataOf(&p.cells[index]))
	return id
}

// lowerFirst moves the first cell of an inner page before all places. The first child also has the places of dropped pages before it,
// so the cell for its new neighbour could otherwise be out of order, and a delta would put it elsewhere.
func (p *page) lowerFirst() {
	child := p.dataOf(&p.cells[0])
	p.remove(0)
	p.put(0, false, place{}, child)
}

// put inserts a cell at the result of `search`, or replaces the one that was found.
func (p *page) put(index int, found bool, at place, data []byte) {
	c := cell{key: uint32(len(p.bytes)), keySize: uint16(len(at.key)), fieldSize: uint16(len(at.field)), dataSize: uint32(len(data))}
	switch {
	case index > 0 && bytes.Equal(p.keyOf(&p.cells[index-1]), at.key):
		c.key = p.cells[index-1].key
	case index < len(p.cells) && bytes.Equal(p.keyOf(&p.cells[index]), at.key):
		c.key = p.cells[index].key
	default:
		p.bytes = append(p.bytes, at.key...)
	}
	c.field = uint32(len(p.bytes))
	p.bytes = append(append(p.bytes, at.field...), data...)
	p.set(index, found, c)
}

func (p *page) set(index int, found bool, c cell) {
	c.changed = true
	if found {
		p.dead += int(c.fieldSize) + int(p.cells[index].dataSize)
		c.inBase = p.cells[index].inBase
		p.cells[index] = c
	} else {
		p.cells = slices.Insert(p.cells, index, c)
	}
}

func (p *page) remove(index int) {
	c := p.cells[index]
	p.dead += int(c.fieldSize) + int(c.dataSize)
	if c.inBase {
		c.dataSize = 0
		p.removed = append(p.removed, c)
	}
	p.cells = slices.Delete(p.cells, index, index+1)
}

// sizeOf returns about how many bytes a cell takes after another one, which may be nil.
func sizeOf(c, previous *cell) int {
	size := cellHeadBytes + int(c.fieldSize) + int(c.dataSize)
	if previous == nil || previous.key != c.key {
		size += int(c.keySize)
	}
	return size
}

// sizes returns about how many bytes a new base and a new delta would have.
func (p *page) sizes() (base, delta int) {
	var previous *cell
	for i := range p.cells {
		c := &p.cells[i]
		base += sizeOf(c, previous)
		if c.changed {
			delta += sizeOf(c, nil)
		}
		previous = c
	}
	for i := range p.removed {
		delta += sizeOf(&p.removed[i], nil)
	}
	return base, delta
}

// take replaces the cells with copies of some cells of a page, which may be this one. That also drops the bytes of replaced cells.
func (p *page) take(from *page, cells []cell, capacity int) {
	copied := make([]byte, 0, capacity)
	taken := make([]cell, len(cells), max(len(cells), cap(from.cells)))
	for i, c := range cells {
		taken[i] = c
		if i > 0 && cells[i-1].key == c.key && cells[i-1].keySize == c.keySize {
			taken[i].key = taken[i-1].key
		} else {
			taken[i].key = uint32(len(copied))
			copied = append(copied, from.keyOf(&c)...)
		}
		taken[i].field = uint32(len(copied))
		copied = append(copied, from.bytes[c.field:][:uint32(c.fieldSize)+c.dataSize]...)
	}
	p.bytes = copied
	p.cells = taken
	p.dead = 0
	p.removed = nil
	p.whole = true
}

// middle returns the index of the first cell after a split, which leaves about `size` bytes behind. It prefers the first cell of a key.
func (p *page) middle(size int) int {
	index, behind := 1, sizeOf(&p.cells[0], nil)
	for index < len(p.cells)-1 && behind < size {
		behind += sizeOf(&p.cells[index], &p.cells[index-1])
		index++
	}
	for start := index; 2*start > index; start-- {
		if !bytes.Equal(p.keyOf(&p.cells[start-1]), p.keyOf(&p.cells[start])) {
			return start
		}
	}
	return index
}

// boundary returns a short place that is after the cell before `index`, and not after the cell at `index`.
func (p *page) boundary(index int) place {
	before, at := p.placeOf(&p.cells[index-1]), p.placeOf(&p.cells[index])
	switch {
	case p.level > 0: // the earlier child may have any place before it
		return at
	case bytes.Equal(before.key, at.key):
		return place{at.key, shortestAfter(before.field, at.field)}
	}
	return place{key: shortestAfter(before.key, at.key)}
}

// shortestAfter returns the shortest start of b that sorts after a.
func shortestAfter(a, b []byte) []byte { return b[:commonPrefix(a, b)+1] }

// appendCell encodes a cell. The size 0 stands for the key of the previous cell, which it returns for the next call.
func (p *page) appendCell(dst []byte, c *cell, previous []byte) (_, key []byte) {
	key = p.keyOf(c)
	if bytes.Equal(key, previous) {
		dst = append(dst, 0)
	} else {
		dst = append(binary.AppendUvarint(dst, uint64(len(key))+1), key...)
	}
	dst = binary.AppendUvarint(dst, uint64(c.fieldSize))
	dst = binary.AppendUvarint(dst, uint64(c.dataSize))
	return append(dst, p.bytes[c.field:][:uint32(c.fieldSize)+c.dataSize]...), key
}

// appendBase encodes all cells, which then count as unchanged.
func (p *page) appendBase(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, p.level), p.lastID)
	var key []byte
	for i := range p.cells {
		c := &p.cells[i]
		dst, key = p.appendCell(dst, c, key)
		c.inBase = true
		c.changed = false
	}
	p.removed = nil
	return dst
}

func (p *page) appendDelta(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(len(p.removed))), p.lastID)
	var key []byte
	for i := range p.removed {
		dst, key = p.appendCell(dst, &p.removed[i], key)
	}
	for i := range p.cells {
		if c := &p.cells[i]; c.changed {
			dst, key = p.appendCell(dst, c, key)
		}
	}
	return dst
}

// decode finds the cells in p.bytes, which are a base of the given size followed by a delta. Either may be empty.
func (p *page) decode(baseSize int) error {
	p.hasBase = baseSize > 0
	p.deltaSize = len(p.bytes) - baseSize
	r := cellReader{bytes: p.bytes[:baseSize]}
	if p.hasBase {
		p.level = r.number()
		p.lastID = r.number()
	}
	for r.next() {
		r.cell.inBase = true
		p.cells = append(p.cells, r.cell)
	}
	if r.damaged {
		return errMalformed
	}
	if p.deltaSize == 0 {
		return nil
	}
	r = cellReader{bytes: p.bytes, offset: baseSize}
	removed := r.number()
	p.lastID = r.number()
	for read, index := uint64(0), 0; r.next(); read++ {
		var found bool
		index, found = p.search(p.placeOf(&r.cell), index)
		switch {
		case read >= removed:
			p.set(index, found, r.cell)
		case found:
			p.remove(index)
		default:
			return errMalformed
		}
	}
	if r.damaged {
		return errMalformed
	}
	return nil
}

// cellReader reads what appendCell has written.
type cellReader struct {
	bytes   []byte
	offset  int
	cell    cell
	damaged bool
}

func (r *cellReader) number() uint64 {
	if r.offset < len(r.bytes) && r.bytes[r.offset] < 0x80 {
		r.offset++
		return uint64(r.bytes[r.offset-1])
	}
	n, size := binary.Uvarint(r.bytes[r.offset:])
	r.damaged = r.damaged || size <= 0
	r.offset += max(size, 0)
	return n
}

// skip passes some bytes, and returns their offset.
func (r *cellReader) skip(size uint64) uint32 {
	if size > uint64(len(r.bytes)-r.offset) {
		r.damaged = true
		return 0
	}
	r.offset += int(size)
	return uint32(r.offset - int(size))
}

func (r *cellReader) next() bool {
	if r.offset == len(r.bytes) {
		return false
	}
	if size := r.number(); size > 0 {
		r.cell.key = r.skip(size - 1)
		r.cell.keySize = uint16(size - 1)
	}
	r.cell.fieldSize = uint16(r.number())
	r.cell.dataSize = uint32(r.number())
	r.cell.field = r.skip(uint64(r.cell.fieldSize) + uint64(r.cell.dataSize))
	return !r.damaged
}
