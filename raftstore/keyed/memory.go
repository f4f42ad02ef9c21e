package keyed

import "slices"

// Sizes of what a table and a directory are made of, in bytes.
const (
	wordBytes   = 8  // a slot, and a pointer to a table
	headerBytes = 88 // the fields of a table
)

// MemoryBytes returns what the tables and directories of all spaces take, live and
// frozen, in bytes. A table that several images share counts once. It takes
// O(images x key groups) time and depends on history, so Apply must not read it.
func (s *Store) MemoryBytes() (bytes int64) {
	for _, sp := range s.spaces {
		bytes += sp.memoryBytes()
	}
	return bytes
}

// MemoryOf is MemoryBytes of some spaces, with room for one more copy of their live tables: after a checkpoint or a Raft snapshot, a few
// changes make that copy at once. An unknown space takes nothing.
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
				// Images share a table only in the same place.
				if t != nil && !slices.ContainsFunc(images[:i], func(o image) bool { return g < len(o.states[si].groups) && o.states[si].groups[g] == t }) {
					bytes += headerBytes + int64(cap(t.slots))*wordBytes + int64(cap(t.arena))
				}
			}
		}
	}
	return bytes
}
