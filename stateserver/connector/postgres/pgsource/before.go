package pgsource

import (
	"fmt"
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

// mostNamedParts limits the statements in a notice.
const mostNamedParts = 5

// noticeMixedIdentity points out a partitioned table in which only some parts log former rows.
func (r *reader) noticeMixedIdentity(t *table) {
	lacking := t.withoutFormerRows()
	if len(lacking) == 0 || len(lacking) == len(t.Parts) || r.Emit == emitInserts || r.bounded() || r.forSQL() || !t.allowsFull() {
		return
	}
	text := fmt.Sprintf("some updates and deletes of %s have no `before`, because the table and each of its partitions need the replica identity "+
		"FULL, which partitions do not inherit; run:", t.Name)
	for _, name := range lacking[:min(len(lacking), mostNamedParts)] {
		text += fmt.Sprintf(" ALTER TABLE %s REPLICA IDENTITY FULL;", name)
	}
	if more := len(lacking) - mostNamedParts; more > 0 {
		text += fmt.Sprintf(" and the same for %d more", more)
	}
	r.noticeOnce("identity-"+lacking[len(lacking)-1], text)
}
