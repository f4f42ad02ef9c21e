package canonical

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// Iterator iterates over entries in order. It is used by one goroutine at a time and needs no Close.
type Iterator struct {
	c          *Reader
	state      uint32
	start, end uint32 // key groups, end exclusive
	next       int    // block to load
	err        error

	block block
	buf   []byte // the whole block
	rest  []byte // what is not decoded yet
	left  uint32 // entries in rest

	keyGroup   uint32
	key, value []byte // in buf
	lastKey    []byte // last key of the previous block
	lastGroup  uint32
	checked    bool // lastKey and lastGroup belong to the previous entry
}

// Next advances to the next entry. It returns false at the end or on an error; see Err.
func (it *Iterator) Next() bool {
	for it.err == nil {
		if it.left == 0 && !it.load() {
			return false
		}
		if !it.decode() {
			return false
		}
		if it.keyGroup >= it.end {
			it.left, it.next = 0, it.c.blocks()
			return false
		}
		if it.keyGroup >= it.start {
			return true
		}
	}
	return false
}

// load reads the next block of the range. It returns false at the end or on an error.
func (it *Iterator) load() bool {
	if it.next >= it.c.blocks() {
		return false
	}
	b := blockAt(it.c.index, it.next)
	if b.state != it.state || b.first >= it.end {
		it.next = it.c.blocks()
		return false
	}
	it.lastKey, it.lastGroup = append(it.lastKey[:0], it.key...), it.keyGroup
	it.checked = it.buf != nil
	it.buf = slices.Grow(it.buf[:0], int(b.length))[:b.length]
	it.err = it.c.fill(it.buf, int64(b.offset))
	if it.err != nil {
		return false
	}
	if !blockIsWhole(it.buf, b) {
		it.err = it.c.corrupt("the checksum of block %d, at byte %d, is wrong", it.next, b.offset)
		return false
	}
	it.block, it.rest, it.left, it.keyGroup = b, it.buf, b.entries, b.first
	it.key, it.value = it.lastKey, nil
	it.next++
	return true
}

// decode decodes the next entry of the block. The block's checksum is already verified, so malformed contents mean that the file
// was not produced by a Writer.
func (it *Iterator) decode() bool {
	group, n := binary.Uvarint(it.rest)
	if n <= 0 || group > uint64(it.block.last-it.keyGroup) {
		return it.bad()
	}
	p := it.rest[n:]
	keyLen, n := binary.Uvarint(p)
	if n <= 0 {
		return it.bad()
	}
	p = p[n:]
	valueLen, n := binary.Uvarint(p)
	if n <= 0 {
		return it.bad()
	}
	p = p[n:]
	if keyLen > uint64(len(p)) || valueLen > uint64(len(p))-keyLen {
		return it.bad()
	}
	keyGroup := it.keyGroup + uint32(group)
	key := p[:keyLen:keyLen]
	first := it.left == it.block.entries
	switch {
	case first && group != 0:
		return it.bad()
	case first && it.checked && keyGroup == it.lastGroup && bytes.Compare(key, it.lastKey) <= 0:
		return it.bad()
	case !first && group == 0 && bytes.Compare(key, it.key) <= 0:
		return it.bad()
	}
	it.keyGroup, it.key, it.value = keyGroup, key, p[keyLen:keyLen+valueLen:keyLen+valueLen]
	it.rest = p[keyLen+valueLen:]
	it.left--
	if it.left == 0 && (len(it.rest) > 0 || keyGroup != it.block.last) {
		return it.bad()
	}
	return true
}

func (it *Iterator) bad() bool {
	it.err = it.c.corrupt("block %d, at byte %d, has invalid entries", it.next-1, it.block.offset)
	it.left = 0
	return false
}

// KeyGroup returns the key group of the current entry.
func (it *Iterator) KeyGroup() uint32 { return it.keyGroup }

// Key returns the key of the current entry, which is valid until the next call of Next.
func (it *Iterator) Key() []byte { return it.key }

// Value returns the value of the current entry, which is valid until the next call of Next.
func (it *Iterator) Value() []byte { return it.value }

// Err returns the error that stopped Next, or nil at the end of the range.
func (it *Iterator) Err() error { return it.err }

// blockIsWhole verifies a block's checksum.
func blockIsWhole(p []byte, b block) bool { return crc32.Checksum(p, castagnoli) == b.crc32c }
