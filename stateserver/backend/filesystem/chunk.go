package filesystem

// These are the minimum and maximum sizes of a chunk. A table's chunks get larger as the table grows. An entry above the maximum
// gets a chunk of its own.
const (
	minChunk = 512
	maxChunk = 256 << 10
	// maxChunks is how many chunks a table can have, because a reference has 16 bits for the chunk.
	maxChunks = 1 << 16
	// spareChunks is the number of chunks that a table reserves for rolling back a refused batch.
	spareChunks = 1 << 8
)

// ref locates an entry by its chunk and its offset within the chunk, in 8-byte units.
type ref uint32

func refOf(chunk, off int) ref { return ref(chunk<<16 | off/unit) }
func (r ref) chunk() int       { return int(r >> 16) }
func (r ref) off() int         { return int(r&0xffff) * unit }

// chunk is a segment of a table's log of entries. Entries are appended to a chunk, and never move within the chunk.
type chunk struct {
	data []byte // nil: the number is free
	used int
	dead int // total size of the dead entries, in bytes
	// tombs is the size of the tombstones, which become garbage once a full snapshot makes them unnecessary.
	tombs  int
	newest uint32 // the newest generation in which any of its entries changed
}

// `garbage` returns the number of bytes that would be freed by moving the chunk's live entries elsewhere and dropping the chunk.
func (c *chunk) garbage(full uint32) int {
	if c.newest <= full {
		return c.dead + c.tombs
	}
	return c.dead
}

// `entry` returns the entry that r refers to, without copying it.
func (t *table) entry(r ref) entry {
	return entry(t.chunks[r.chunk()].data[r.off():])
}

// `write` appends an entry to the log, and reserves `room` bytes for its value.
func (t *table) write(key, value []byte, room int, changed, flag uint32) ref {
	size := entrySize(len(key), room)
	if c := &t.chunks[t.tail]; len(c.data)-c.used < size {
		t.newChunk(size)
	}
	c := &t.chunks[t.tail]
	r := refOf(t.tail, c.used)
	e := entry(c.data[c.used:])
	c.used += size
	t.used += size
	c.newest = max(c.newest, changed)
	if flag&tombstone != 0 {
		c.tombs += size
	}
	e.setU32(keyLenAt, uint32(len(key))|flag)
	e.setU32(valueLenAt, uint32(len(value)))
	e.setU32(sizeAt, uint32(size/unit))
	e.setU32(changedAt, changed)
	e.setU32(deadAt, 0)
	copy(e[keyAt:], key)
	copy(e[keyAt+len(key):], value)
	return r
}

// newChunk begins a chunk that has room for size bytes.
func (t *table) newChunk(size int) {
	n := min(max(t.used/4, minChunk), maxChunk)
	c := chunk{data: make([]byte, max(n, size)/unit*unit)}
	t.memory.chunks += int64(len(c.data))
	if n := len(t.free); n > 0 {
		t.tail = int(t.free[n-1])
		t.free = t.free[:n-1]
		t.chunks[t.tail] = c
		return
	}
	t.tail = len(t.chunks)
	t.chunks = append(t.chunks, c)
}

// `full` reports whether the table may run out of chunk numbers.
func (t *table) full() bool { return len(t.chunks)-len(t.free) > maxChunks-spareChunks }

// drop frees the number and the memory of a chunk.
func (t *table) drop(i int) {
	t.used -= t.chunks[i].used
	t.dead -= t.chunks[i].dead
	t.memory.chunks -= int64(len(t.chunks[i].data))
	t.chunks[i] = chunk{}
	t.free = append(t.free, uint16(i))
}

// `each` calls f for every entry of the chunk, including dead entries and tombstones, until f returns false. It starts at the
// offset `from`, and returns the offset at which it stopped.
func (c *chunk) each(from int, f func(off int, e entry) bool) int {
	for from < c.used {
		e := entry(c.data[from:])
		if !f(from, e) {
			return from
		}
		from += e.size()
	}
	return from
}
