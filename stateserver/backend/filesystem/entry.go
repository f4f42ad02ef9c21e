package filesystem

import "encoding/binary"

// The layout of an entry in a chunk. Entries are sized in units of 8 bytes. All numbers are little-endian uint32s.
const (
	keyLenAt   = 0  // with flags
	valueLenAt = 4  // bytes
	sizeAt     = 8  // the size of the whole entry, in units
	changedAt  = 12 // generation of its last change
	deadAt     = 16 // the generation in which a newer entry replaced it, or 0
	keyAt      = 20 // the key, followed by the value and any unused space

	unit = 8

	// tombstone marks the deletion of the key in the generation of the entry's last change. No slot refers to a tombstone.
	tombstone = 1 << 31
	// `heir` flags an entry whose key may already be in an earlier snapshot. If the key is deleted, the next snapshot must record
	// the deletion.
	heir  = 1 << 30
	flags = tombstone | heir
)

// entry is a slice of a chunk, from the start of one entry to the end of the chunk.
type entry []byte

func (e entry) u32(at int) uint32       { return binary.LittleEndian.Uint32(e[at:]) }
func (e entry) setU32(at int, v uint32) { binary.LittleEndian.PutUint32(e[at:], v) }

func (e entry) keyLen() uint32  { return e.u32(keyLenAt) &^ flags }
func (e entry) isTomb() bool    { return e.u32(keyLenAt)&tombstone != 0 }
func (e entry) isHeir() bool    { return e.u32(keyLenAt)&heir != 0 }
func (e entry) size() int       { return int(e.u32(sizeAt)) * unit }
func (e entry) changed() uint32 { return e.u32(changedAt) }
func (e entry) dead() uint32    { return e.u32(deadAt) }

func (e entry) key() []byte { return e[keyAt : keyAt+e.keyLen()] }

func (e entry) value() []byte {
	from := keyAt + e.keyLen()
	return e[from : from+e.u32(valueLenAt)]
}

// `room` returns the size in bytes of the largest value that fits into the entry.
func (e entry) room() int { return e.size() - keyAt - int(e.keyLen()) }

// `bytes` returns the number of bytes that the entry contributes to the size of its state.
func (e entry) bytes() int64 { return int64(e.keyLen()) + int64(e.u32(valueLenAt)) }

// `at` reports whether the entry was part of the state when the given generation was sealed.
func (e entry) at(generation uint32) bool {
	return e.changed() <= generation && (e.dead() == 0 || e.dead() > generation)
}

// entrySize returns the size in bytes of an entry with a key of `key` bytes and `room` bytes for its value.
func entrySize(key, room int) int { return (keyAt + key + room + unit - 1) / unit * unit }
