package pgsource

import (
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"
)

// The values of pg_class.relreplident for REPLICA IDENTITY FULL and USING INDEX.
const identityFull, identityIndex = "f", "i"

// hasFormerRow reports whether a change comes with all former values of its row. The server claims that if the root of a partitioned table
// has the identity FULL, even if the partition has logged only its key. The other values are then null.
func (c change) hasFormerRow() bool {
	t := c.table
	switch {
	case !c.wholeOld:
		return false
	case !t.partitioned() || !t.Grown && t.firstWithout(identityFull) == nil:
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

// firstWithout returns the first part of the table that has another replica identity, or nil.
func (t *table) firstWithout(identity string) *part {
	if i := slices.IndexFunc(t.Parts, func(p part) bool { return p.Identity != identity }); i >= 0 {
		return &t.Parts[i]
	}
	return nil
}

// noticeMixedIdentity points out a partitioned table in which only some parts log former rows.
func (r *reader) noticeMixedIdentity(t *table) {
	lacking := t.firstWithout(identityFull)
	if lacking == nil || r.Emit == emitInserts || r.bounded() || !slices.ContainsFunc(t.Parts, func(p part) bool { return p.Identity == identityFull }) {
		return
	}
	r.noticeOnce("identity-"+lacking.Name, fmt.Sprintf("some updates and deletes of %s have no `before`, because the table and each of its partitions "+
		"need the replica identity FULL, which partitions do not inherit; run: ALTER TABLE %s REPLICA IDENTITY FULL;", t.Name, lacking.Name))
}
