package bind

import (
	"cmp"

	"github.com/sqlc-dev/oliphant/ast"
)

// Statement is a statement with a result.
type Statement struct {
	// Number counts all statements of the script from 1.
	Number int
	// Schema is empty if the statement names none.
	Schema, Name string
}

// Results returns the statements of a valid script that create a materialized view or insert.
func Results(text string) (all []Statement) {
	statements, _ := parse(text)
	for i, s := range statements {
		if v := cmp.Or(s.Stmt.GetCreateTableAsStmt().GetInto().GetRel(), s.Stmt.GetInsertStmt().GetRelation()); v != nil {
			all = append(all, Statement{i + 1, v.Schemaname, v.Relname})
		}
	}
	return all
}

// alone returns the statements that are bound for Request.Only. Earlier views are bound once a query reads them, so that the others
// have no effect on the plan.
func (b *binder) alone(statements []*ast.RawStmt) (kept []*ast.RawStmt) {
	if b.request.Only == 0 {
		return statements
	}
	b.unbound = map[tableName]*ast.RawStmt{}
	for _, s := range statements[:b.request.Only-1] {
		if v := cmp.Or(s.Stmt.GetCreateTableAsStmt().GetInto().GetRel(), s.Stmt.GetViewStmt().GetView()); v != nil {
			b.unbound[b.qualify(v.Schemaname, v.Relname)] = s
		} else if s.Stmt.GetInsertStmt() == nil {
			kept = append(kept, s)
		}
	}
	return append(kept, statements[b.request.Only-1])
}

// bindEarlier binds the view of a name, if `alone` has left it out.
func (b *binder) bindEarlier(name tableName) error {
	s, reader := b.unbound[name], b.offset
	if s == nil || s.StmtLocation >= reader {
		return nil
	}
	delete(b.unbound, name)
	b.offset = s.StmtLocation
	defer func() { b.offset = reader }()
	if v := s.Stmt.GetViewStmt(); v != nil {
		return b.createView(v)
	}
	q, err := b.queryOf(s.Stmt.GetCreateTableAsStmt())
	if err == nil {
		q.materialized = true
	}
	return err
}
