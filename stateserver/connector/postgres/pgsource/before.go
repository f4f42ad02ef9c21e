package pgsource

import (
	"slices"

	"github.com/jackc/pglogrepl"
)

// The values of pg_class.relreplident for REPLICA IDENTITY DEFAULT, FULL and USING INDEX.
const identityDefault, identityFull, identityIndex = "d", "f", "i"

// hasFormerRow reports whether a change comes with all former values of its row. The server claims that if the root of a partitioned table
// has the identity FULL, even if the partition has logged only its key. The other values are then null.
func (c change) hasFormerRow() bool {
	t := c.table
	switch {
	case !c.wholeOld:
		return false
	case !t.partitioned() || !t.Grown && !slices.ContainsFunc(t.Parts, func(p part) bool { return p.Identity != identityFull }):
		return true
	case slices.ContainsFunc(t.Parts, func(p part) bool { return p.Identity == identityIndex }): // an index may have more than the key
		return false
	}
	for i, value := range c.old {
		inKey := slices.ContainsFunc(c.layout.key, func(f field) bool { return f.index == i })
		if !inKey && value.DataType != pglogrepl.TupleDataTypeNull {
			return true
		}
	}
	return false
}

// withoutFormerRows returns the names of the table's parts whose replica identity is not FULL.
func (t *table) withoutFormerRows() (names []string) {
	for _, p := range t.Parts {
		if p.Identity != identityFull {
			names = append(names, p.Name)
		}
	}
	return names
}
