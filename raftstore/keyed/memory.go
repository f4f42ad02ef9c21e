package keyed

import "slices"

// The sizes of the building blocks of tables and directories, in bytes.
const (
	wordBytes   = 8  // the size of a slot, and of a pointer to a table
	headerBytes = 88 // the fields of a table
)

// MemoryBytes returns the memory that the tables and directories of all spaces take, live and frozen, in bytes. A table that
// several images share counts once. The call takes O(images x key groups) time and its result depends on history, so Apply must not
// use MemoryBytes.
func (s *Store) MemoryBytes() (bytes int64) {
	for _, sp := range s.spaces {
		bytes += sp.memoryBytes()
	}
	return bytes
}

// MemoryOf is like MemoryBytes for the given spaces. It includes room for one more copy of the spaces' live tables, because after a
// checkpoint or a Raft snapshot, just a few changes can cause all of those tables to be copied. An unknown space counts as 0.
func (s *Store) MemoryOf(ids []uint64) (bytes int64) {
	for _, id := range ids {
		if sp := s.spaces[id]; sp != nil {
			bytes += sp.memoryBytes() + imageBytes([]image{{states: sp.live}})
		}
	}
	return bytes
}

func (sp *space) memoryBytes() int64 {
	return imageBytes(append(slices.Clone(sp.versions), image{states: sp.live}))
}

func imageBytes(images []image) (bytes int64) {
	for i, im := range images {
		for si, d := range im.states {
			bytes += int64(cap(d.groups)) * wordBytes
			for g, t := range d.groups {
				// Images can share a table only at the same state and key group.
				if t != nil && !slices.ContainsFunc(images[:i], func(o image) bool { return g < len(o.states[si].groups) && o.states[si].groups[g] == t }) {
					bytes += headerBytes + int64(cap(t.slots))*wordBytes + int64(cap(t.arena))
				}
			}
		}
	}
	return bytes
}
