package parquet

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
)

// maxDictionary is the size limit of a chunk's dictionary. Once the dictionary exceeds this limit, the chunk's remaining pages use
// the PLAIN encoding.
const maxDictionary = 1 << 20

var seed = maphash.MakeSeed()

// `dictionary` holds the distinct values of a chunk. It is a hash table over the bytes of the dictionary page, because a map would
// allocate each value.
type dictionary struct {
	values []byte   // PLAIN
	ends   []uint32 // 0, then the end of each value
	slots  []uint32 // indexes into ends; 0 is free
	closed bool
}

func (d *dictionary) count() int  { return max(len(d.ends)-1, 0) }
func (d *dictionary) memory() int { return cap(d.values) + 4*cap(d.ends) + 4*cap(d.slots) }

// `encode` stores the dictionary indexes of a page's values in `indexes`, and reports whether the page should use those indexes. If
// the first page does not get smaller, the chunk gets no dictionary.
func (d *dictionary) encode(plain []byte, size int, indexes *[]uint32) bool {
	if d.closed || len(plain) == 0 {
		return false
	}
	first, found := d.ends == nil, (*indexes)[:0]
	if first {
		d.ends, d.slots = []uint32{0}, make([]uint32, 256)
	}
	for rest, n := plain, size; len(rest) > 0; rest = rest[n:] {
		if size == 0 {
			n = 4 + int(binary.LittleEndian.Uint32(rest))
		}
		found = append(found, d.index(rest[:n]))
	}
	*indexes = found
	if first && len(d.values)+len(found)*int(levelWidth(d.count()))/8 >= len(plain) {
		*d = dictionary{closed: true}
		return false
	}
	if len(d.values) > maxDictionary {
		d.closed, d.slots = true, nil
	}
	return true
}

func (d *dictionary) value(entry uint32) []byte { return d.values[d.ends[entry-1]:d.ends[entry]] }

func (d *dictionary) slot(v []byte) *uint32 {
	for i := maphash.Bytes(seed, v); ; i++ {
		if slot := &d.slots[i&uint64(len(d.slots)-1)]; *slot == 0 || bytes.Equal(d.value(*slot), v) {
			return slot
		}
	}
}

func (d *dictionary) index(v []byte) uint32 {
	slot := d.slot(v)
	if *slot != 0 {
		return *slot - 1
	}
	added := uint32(len(d.ends))
	*slot, d.values = added, append(d.values, v...)
	d.ends = append(d.ends, uint32(len(d.values)))
	if 2*len(d.ends) > len(d.slots) {
		d.slots = make([]uint32, 4*len(d.slots))
		for i := range added {
			*d.slot(d.value(i + 1)) = i + 1
		}
	}
	return added - 1
}
