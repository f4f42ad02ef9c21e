package bind

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/jobname"
)

// Outline returns the name that a script gives its job, or "", and whether the script has a bare SELECT or an EXPLAIN. It needs no catalog.
func Outline(text string) (name string, selects bool, _ error) {
	statements, err := parse(text)
	for _, s := range statements {
		selects = selects || s.Stmt.GetExplainStmt() != nil || s.Stmt.GetSelectStmt() != nil
		n := cmp.Or(s.Stmt.GetExplainStmt().GetQuery(), s.Stmt)
		name = cmp.Or(name, n.GetCreateTableAsStmt().GetInto().GetRel().GetRelname(), n.GetInsertStmt().GetRelation().GetRelname())
		if drop := n.GetDropStmt(); drop.GetRemoveType() == ast.ObjectType_OBJECT_MATVIEW {
			parts := words(drop.Objects[0].GetList().GetItems())
			name = cmp.Or(name, parts[len(parts)-1])
		}
	}
	return jobName(name), selects, err
}

// jobName turns the name of a table into a valid name of a job. If characters must be replaced, a checksum keeps names apart.
func jobName(table string) string {
	if table == "" || jobname.Valid(table) {
		return table
	}
	replaced := strings.Map(func(r rune) rune {
		if jobname.Valid(string(r)) {
			return r
		}
		return '_'
	}, table)
	return fmt.Sprintf("%s-%08x", replaced, crc32.ChecksumIEEE([]byte(table)))
}
