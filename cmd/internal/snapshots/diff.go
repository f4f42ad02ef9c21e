package snapshots

import (
	"bytes"
	"cmp"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Entries yields state entries ordered by key group and key. Reader implements it.
type Entries interface {
	// Next returns nil after the last entry or on an error. Err then returns the error.
	Next() *holdfastv1.StateEntry
	Err() error
}

// Counts holds the number of differences of each kind.
type Counts struct{ Added, Removed, Changed uint64 }

// Any reports whether there is a difference.
func (c Counts) Any() bool { return c != Counts{} }

// Merge compares two states, and calls `differs` for each key whose entries differ. `before` is nil if the key was added, and
// `after` is nil if the key was removed. Merge keeps only one entry of each state in memory.
func Merge(a, b Entries, differs func(before, after *holdfastv1.StateEntry) error) (n Counts, err error) {
	before, after := a.Next(), b.Next()
	for before != nil || after != nil {
		// Do not mistake a read error for the end of the entries.
		if before == nil && a.Err() != nil || after == nil && b.Err() != nil {
			break
		}
		switch order := compare(before, after); {
		case order < 0:
			n.Removed++
			err = differs(before, nil)
			before = a.Next()
		case order > 0:
			n.Added++
			err = differs(nil, after)
			after = b.Next()
		default:
			if !bytes.Equal(before.GetValue(), after.GetValue()) {
				n.Changed++
				err = differs(before, after)
			}
			before, after = a.Next(), b.Next()
		}
		if err != nil {
			return n, err
		}
	}
	if err := a.Err(); err != nil {
		return n, err
	}
	return n, b.Err()
}

// compare orders two entries. A nil entry sorts last.
func compare(a, b *holdfastv1.StateEntry) int {
	switch {
	case a == nil:
		return 1
	case b == nil:
		return -1
	}
	return cmp.Or(cmp.Compare(a.GetKeyGroup(), b.GetKeyGroup()), bytes.Compare(place(a), place(b)))
}

// `place` returns the sort key of an entry.
func place(e *holdfastv1.StateEntry) []byte {
	if part := e.GetPart(); len(part) > 0 {
		return part
	}
	return e.GetKey()
}
