package workingcopy

import "hash/maphash"

// seed is the same for all indexes of the process; it differs from one process to the
// next, so that nobody can choose keys that collide.
var seed = maphash.MakeSeed()

// index finds the lines of keys, with open addressing: eight slots are a line of the
// processor's cache.
type index struct {
	slots []slot // a power of two of them
	used  int
}

type slot struct {
	hash uint32
	line uint32 // its number + 1; 0: the slot is free
}

const minIndex = 16

func newIndex() *index { return &index{slots: make([]slot, minIndex)} }

func hashOf(key []byte) uint32 { return uint32(maphash.Bytes(seed, key)) }

// begin returns where the search for a hash begins, next where it goes on.
func (x *index) begin(hash uint32) uint32 { return hash & uint32(len(x.slots)-1) }
func (x *index) next(i uint32) uint32     { return (i + 1) & uint32(len(x.slots)-1) }

// touch reads the slots where the searches for hashes begin. The sum keeps that from being
// left out.
func (x *index) touch(hashes []uint32) (sum uint32) {
	slots, mask := x.slots, uint32(len(x.slots)-1)
	for _, h := range hashes {
		sum += slots[h&mask].hash
	}
	return sum
}

// seek returns the number + 1 of the first line with a hash, 0 if there is none.
func (x *index) seek(hash uint32) uint32 {
	for i := x.begin(hash); ; i = x.next(i) {
		if s := x.slots[i]; s.hash == hash || s.line == 0 {
			return s.line
		}
	}
}

// add adds a line whose key is not there.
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

// remove takes a line out that is there. Those behind it move up where they may, so that
// no search ends at the gap.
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
		// From its own place on, the slot may be no further than it is now.
		if (i-s.hash)&mask >= (i-gap)&mask {
			x.slots[gap], gap = s, i
		}
	}
	x.slots[gap] = slot{}
}
