package postgres

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/stamp"
)

// keyHash identifies a key of the user's table.
type keyHash [16]byte

// candidate is a provisional row, or a final row that one covers. The table holds the latest candidate of each key that has not been
// withdrawn.
type candidate struct {
	stamp.Row
	hash       keyHash
	key, value []byte
	withdrawn  bool
}

func (c *candidate) compare(other *candidate) int {
	return cmp.Or(cmp.Compare(c.Time, other.Time), cmp.Compare(c.Version, other.Version))
}

// `candidates` holds the provisional rows of some keys, and decides how changes to those rows affect the table (rule K19). A
// withdrawn row is kept only while its key has no other candidates. Such a row marks a deletion that has been deferred.
type candidates struct {
	byKey    map[keyHash][]*candidate
	byOrigin map[stamp.Origin][]*candidate
	// `changed` holds the keys whose candidates differ from the stored ones.
	changed map[keyHash]bool
	// `finals` holds the rows that the first candidates of their keys would cover.
	finals map[keyHash]*candidate
}

func newCandidates() *candidates {
	return &candidates{
		byKey: map[keyHash][]*candidate{}, byOrigin: map[stamp.Origin][]*candidate{},
		changed: map[keyHash]bool{}, finals: map[keyHash]*candidate{},
	}
}

func (s *candidates) add(c *candidate) {
	s.byKey[c.hash] = append(s.byKey[c.hash], c)
	s.byOrigin[c.Origin] = append(s.byOrigin[c.Origin], c)
}

// `latest` returns the candidate that the table should contain for a key, or nil.
func (s *candidates) latest(key keyHash) (latest *candidate) {
	for _, c := range s.byKey[key] {
		if !c.withdrawn && (latest == nil || c.compare(latest) >= 0) {
			latest = c
		}
	}
	return latest
}

func (s *candidates) remove(key keyHash, which func(*candidate) bool) {
	if len(s.byKey[key]) > 0 {
		s.byKey[key] = slices.DeleteFunc(s.byKey[key], which)
		s.changed[key] = true
	}
}

// overwrite records a final row, which no withdrawal may delete.
func (s *candidates) overwrite(final *candidate) {
	s.remove(final.hash, func(*candidate) bool { return true })
	s.finals[final.hash] = final
}

// `offer` records a provisional row, and reports whether the row must be written.
func (s *candidates) offer(c *candidate) bool {
	if slices.ContainsFunc(s.byKey[c.hash], func(other *candidate) bool { return other.Origin == c.Origin && other.Version > c.Version }) {
		return false
	}
	if final := s.finals[c.hash]; final != nil && len(s.byKey[c.hash]) == 0 {
		s.add(final)
	}
	s.remove(c.hash, func(other *candidate) bool { return other.withdrawn || other.Origin == c.Origin })
	s.add(c)
	s.changed[c.hash] = true
	return s.latest(c.hash) == c
}

// withdraw applies a withdrawal, and returns the rows that must replace the withdrawn ones.
func (s *candidates) withdraw(w stamp.Stamp) (written []*candidate) {
	s.byOrigin[w.Origin] = slices.DeleteFunc(s.byOrigin[w.Origin], func(c *candidate) bool {
		if c.Version > w.Version {
			return false
		}
		if c.withdrawn || !slices.Contains(s.byKey[c.hash], c) {
			return true
		}
		inTable := s.latest(c.hash) == c
		c.withdrawn, s.changed[c.hash] = true, true
		if next := s.latest(c.hash); next != nil {
			s.remove(c.hash, func(other *candidate) bool { return other.withdrawn })
			if inTable {
				written = append(written, next)
			}
		}
		return true
	})
	return written
}
