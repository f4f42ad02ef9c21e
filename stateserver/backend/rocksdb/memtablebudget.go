package rocksdb

// The type `room` keeps the memtable from filling up while a cut is being taken, because a full memtable is flushed and would become
// part of the cut.
type room struct {
	most uint64 // bytes of the largest memtable

	// The field `size` is a lower bound on the memtable's capacity. toSize is the number of bytes that must still be written before
	// the capacity has certainly doubled. Pebble starts with a capacity of firstMemTable, and doubles the capacity each time a
	// memtable fills up, up to the maximum.
	size, toSize uint64
	// sinceCut is an upper bound on the size of the changes since the last cut.
	sinceCut uint64
}

const (
	firstMemTable = 256 << 10
	// emptyMemTable is an upper bound on the size of an empty memtable.
	emptyMemTable = 32 << 10

	// These constants bound the memtable space that an entry needs. An entry is a skip list node: 24 bytes, 8 for each level, the
	// key, 8 bytes of sequence number, the value, and padding. In a batch, the same entry takes at least its key, its value and 3
	// bytes. While an entry is written, there must be room for 20 levels. Once written, entries average 1.6 levels, so assuming an
	// average of 4 is safe.
	entryRoom  = 24 + 20*8 + 8 + 8
	entryTakes = 24 + 4*8 + 8 + 8
)

func newRoom(most uint64) room {
	return room{most: most, size: min(most, firstMemTable)}
}

// `fits` reports whether a batch of the given size in bytes is certain not to fill the memtable.
func (r *room) fits(bytes, ops uint64) bool {
	need := emptyMemTable + bytes + ops*entryRoom
	return r.sinceCut+need <= r.size && need < r.most/2
}

// `took` records a batch that was written.
func (r *room) took(bytes, ops uint64) {
	r.sinceCut += bytes + ops*entryTakes
	r.toSize += bytes
	if r.toSize > r.size {
		r.size, r.toSize = min(2*r.size, r.most), 0
	}
}
