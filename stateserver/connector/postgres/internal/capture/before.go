package capture

import (
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/holdfast-io/holdfast/internal/lists"
)

// The values of pg_class.relreplident for REPLICA IDENTITY DEFAULT, FULL and USING INDEX.
const (
	IdentityDefault = "d"
	IdentityFull    = "f"
	IdentityIndex   = "i"
)

// hasFormerRow reports whether a change comes with all former values of its row. The server claims that if the root of a partitioned table
// has the identity FULL, even if the partition has logged only its key. The other values are then null.
func (c Change) hasFormerRow() bool {
	t := c.Table
	switch {
	case !c.WholeOld:
		return false
	case !t.Partitioned() || !t.Grown && !slices.ContainsFunc(t.Parts, func(p Part) bool { return p.Identity != IdentityFull }):
		return true
	case slices.ContainsFunc(t.Parts, func(p Part) bool { return p.Identity == IdentityIndex }): // an index may have more than the key
		return false
	}
	for i, value := range c.Old {
		inKey := slices.ContainsFunc(c.Layout.Key, func(f Field) bool { return f.Index == i })
		if !inKey && value.DataType != pglogrepl.TupleDataTypeNull {
			return true
		}
	}
	return false
}

// WithoutFormerRows returns the names of the table's parts whose replica identity is not FULL.
func (t *Table) WithoutFormerRows() []string {
	lacking := lists.Filter(t.Parts, func(p Part) bool { return p.Identity != IdentityFull })
	return lists.Map(lacking, func(p Part) string { return p.Name })
}
