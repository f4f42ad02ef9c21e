package workingcopy

import "hash/maphash"

// `seed` is the hash seed of all indexes in the process. The seed differs from one process to the next, so that nobody can choose
// keys that collide.
var seed = maphash.MakeSeed()

// An `index` maps keys to their lines, with open addressing. Eight slots fill one CPU cache line.
type index struct {
	slots []slot // a power of two of them
	used  int
}

type slot struct {
	hash uint32
	line uint32 // the line's number plus one, or 0 if the slot is free
}

const minIndex = 16

func newIndex() *index { return &index{slots: make([]slot, minIndex)} }

func hashOf(key []byte) uint32 { return uint32(maphash.Bytes(seed, key)) }

// `begin` returns the slot at which the search for a hash starts. `next` returns the following slot.
func (x *index) begin(hash uint32) uint32 { return hash & uint32(len(x.slots)-1) }
func (x *index) next(i uint32) uint32     { return (i + 1) & uint32(len(x.slots)-1) }

// `touch` reads the slots at which the searches for the given hashes begin. Returning the sum keeps the compiler from removing the
// reads.
func (x *index) touch(hashes []uint32) (sum uint32) {
	slots, mask := x.slots, uint32(len(x.slots)-1)
	for _, h := range hashes {
		sum += slots[h&mask].hash
	}
	return sum
}

// `seek` returns one plus the number of the first line with the given hash, or 0 if there is none.
func (x *index) seek(hash uint32) uint32 {
	for i := x.begin(hash); ; i = x.next(i) {
		if s := x.slots[i]; s.hash == hash || s.line == 0 {
			return s.line
		}
	}
}

// `add` inserts a line whose key is not in the index yet.
func (x *index) add(s slot) {
	if (x.used+1)*4 > len(x.slots)*3 {
		old := x.slots
		x.slots = make([]slot, 2*len(old))
		for _, s := range old {
			if s.line != 0 {
				x.place(s)
			}
		}
	}
	x.place(s)
	x.used++
}

func (x *index) place(s slot) {
	i := x.begin(s.hash)
	for x.slots[i].line != 0 {
		i = x.next(i)
	}
	x.slots[i] = s
}

// `remove` deletes a line that is in the index. Later slots move up where possible, so that no search stops at the gap.
func (x *index) remove(s slot) {
	gap := x.begin(s.hash)
	for x.slots[gap].line != s.line {
		gap = x.next(gap)
	}
	x.used--
	mask := uint32(len(x.slots) - 1)
	for i := gap; ; {
		i = x.next(i)
		s := x.slots[i]
		if s.line == 0 {
			break
		}
		// A slot may move into the gap only if the gap is not before the slot's home position.
		if (i-s.hash)&mask >= (i-gap)&mask {
			x.slots[gap], gap = s, i
		}
	}
	x.slots[gap] = slot{}
}
