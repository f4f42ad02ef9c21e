package bind

import (
	"cmp"
	"fmt"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
)

// TableFinder returns a table or a view of a database, or nil. The schema may be empty.
type TableFinder func(schema, name string) (*catalog.Table, error)

// redirectDatabaseView handles an ordinary view of the database that reads one of the script's materialized views. The table of that
// materialized view lags behind, so the reference is redirected to a temporary copy of the ordinary view. The copy inlines the
// materialized view's query, as the plan does.
func (t *translation) redirectDatabaseView(d *definition, v *ast.RangeVar) {
	if t.find == nil || len(t.materialized) == 0 {
		return
	}
	name := tableName{v.Schemaname, v.Relname}
	if _, known := t.copies[name]; !known {
		t.copies[name] = -1 // views can form a cycle
		if err := t.copyView(name); err != nil {
			delete(t.copies, name)
			d.obstacle = cmp.Or(d.obstacle, err)
			return
		}
	}
	if index := t.copies[name]; index >= 0 {
		t.redirect(d, v, index, copyName(name, index))
	}
}

// copyName keeps a name that has no schema, so that PostgreSQL resolves it, also against WITH queries.
func copyName(name tableName, index int) string {
	if name.schema == "" {
		return temporaryPrefix + inQuotes(name.name)
	}
	return fmt.Sprint(temporaryPrefix, "_holdfast_view_", index)
}

func (t *translation) copyView(name tableName) error {
	view, err := t.find(name.schema, name.name)
	if view == nil || view.Definition == "" {
		return err
	}
	tree, err := parseOne(view.Definition)
	if err != nil {
		return err
	}
	inner := translation{script: view.Definition, schema: t.schema, all: t.all, views: t.materialized, materialized: t.materialized, find: t.find, copies: t.copies}
	if inner.tokens, err = tokensOf(view.Definition); err != nil {
		return err
	}
	d := inner.define(tree, inner.tokens)
	t.all = inner.all
	if len(d.uses) > 0 {
		t.copies[name] = len(t.all) - 1
		d.head = viewHead(copyName(name, len(t.all)-1), namesOf(view.Columns))
	}
	return d.obstacle
}
