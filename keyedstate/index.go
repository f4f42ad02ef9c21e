package keyedstate

// Index is the slot array of a hash table with linear probing, which backends may use for their own tables. A free slot is 0. In a
// used slot, the upper half holds the low 32 bits of the key's hash, and the lower half holds a non-zero reference to the entry.
// The array's length is a power of two.
type Index []uint64

// MinIndex is the least length of an Index.
const MinIndex = 8

// Seek returns the first slot with the given hash, or 0 if there is none.
func (x Index) Seek(hash uint32) uint64 {
	mask := uint32(len(x) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		if s := x[i]; s == 0 || uint32(s>>32) == hash {
			return s
		}
	}
}

// CloseGap empties the slot at index `gap`. It then moves back any later entries that a linear probe could no longer reach across
// the empty slot.
func (x Index) CloseGap(gap uint32) {
	mask := uint32(len(x) - 1)
	for i := (gap + 1) & mask; x[i] != 0; i = (i + 1) & mask {
		home := uint32(x[i]>>32) & mask
		if (i-home)&mask >= (i-gap)&mask {
			x[gap] = x[i]
			gap = i
		}
	}
	x[gap] = 0
}

// Resized returns an index of n slots with the same entries.
func (x Index) Resized(n int) Index {
	out := make(Index, max(n, MinIndex))
	mask := uint32(len(out) - 1)
	for _, s := range x {
		if s == 0 {
			continue
		}
		i := uint32(s>>32) & mask
		for out[i] != 0 {
			i = (i + 1) & mask
		}
		out[i] = s
	}
	return out
}
