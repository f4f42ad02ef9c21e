package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

func (b *binder) bareSelect(n *ast.Node) error {
	q, err := b.subquery(environment{}, n)
	if err != nil {
		return err
	}
	if b.request.Program != nil {
		return b.selectForProgram(q)
	}
	if q.unsortable != nil {
		return q.unsortable
	}
	to := &logical.Table{Endpoint: &logical.Endpoint{Connector: logical.Program, Encoding: planv1.Encoding_ENCODING_TUPLES}}
	to.Columns = q.columns()
	return b.addOutput(&logical.Output{Query: q.node, Table: to, Order: q.order, SortOffset: q.sortOffset, Offset: b.offset})
}

func (b *binder) addOutput(o *logical.Output) error {
	b.script.Outputs = append(b.script.Outputs, o)
	return b.spendOnTree(o.Query, 0)
}

func (b *binder) createView(s *ast.ViewStmt) error {
	if err := cmp.Or(
		only(s, b.offset, "view", "aliases", "query", "replace", "options", "with_check_option"),
		forbid(s.WithCheckOption > ast.ViewCheckOption_NO_CHECK_OPTION, b.offset, "WITH CHECK OPTION", ""),
	); err != nil {
		return err
	}
	if b.request.Reasons[b.offset] == nil {
		_, err := b.declareView(s.View, s.Aliases, s.Query)
		return err
	}
	name, err := b.declareRefused(s.View, false)
	if err == nil {
		_, _, err = b.describe(name, s.Aliases)
	}
	return err
}

func (b *binder) declareView(v *ast.RangeVar, aliases []*ast.Node, definition *ast.Node) (*query, error) {
	name, err := b.newName(v)
	if err != nil {
		return nil, err
	}
	q, err := b.subquery(environment{}, definition)
	if err != nil {
		return nil, err
	}
	if q, err = q.named(words(aliases), v.Location); err != nil {
		return nil, err
	}
	b.views[name] = q
	return q, checkDistinct(q.names, v.Location)
}

func checkDistinct(columns []string, offset int32) error {
	if err := checkWidth(len(columns), offset); err != nil {
		return err
	}
	for i, name := range columns {
		if slices.Contains(columns[:i], name) {
			return refusal.At(offset, duplicateColumn, "column %q specified more than once", name)
		}
	}
	return nil
}

func (b *binder) createMaterializedView(s *ast.CreateTableAsStmt) error {
	v := s.Into.Rel
	if err := cmp.Or(
		forbid(s.Objtype != ast.ObjectType_OBJECT_MATVIEW, b.offset, "CREATE TABLE AS", "use CREATE MATERIALIZED VIEW"),
		forbid(v.Relpersistence != "p", b.offset, "UNLOGGED", ""),
		only(s, b.offset, "query", "into", "objtype", "if_not_exists"),
		only(s.Into, v.Location, "rel", "col_names", "options", "skip_data", "on_commit"), // the grammar has ON COMMIT only for tables
		b.needHome(),
	); err != nil {
		return err
	}
	name := b.qualify(v.Schemaname, v.Relname)
	b.script.Name = cmp.Or(b.script.Name, JobName(name.name))
	if err := b.checkOwner(name, v.Location); err != nil {
		return err
	}
	q, err := b.queryOf(s)
	if err != nil {
		return err
	}
	if err := checkReserved(slices.DeleteFunc(slices.Clone(q.names), isKeyOfView), v.Location); err != nil {
		return err
	}
	t := &foreignTable{server: b.home, Table: catalog.Table{Schema: name.schema, Name: name.name, Columns: q.columns()}}
	to, err := b.sinkOf(t, t.Columns, v.Location)
	if err != nil {
		return err
	}
	q.node.AddReader()
	q.materialized = true
	return b.addOutput(&logical.Output{Query: q.node, Table: to, Owned: true, Offset: v.Location, Surrogate: b.kept(name).Surrogate && !b.request.TablesExist})
}

// queryOf binds the query of a materialized view in the view's mode.
func (b *binder) queryOf(s *ast.CreateTableAsStmt) (*query, error) {
	mode, err := b.modeOf(s.Into)
	kept := b.kept(b.qualify(s.Into.Rel.Schemaname, s.Into.Rel.Relname))
	switch reason := b.request.Reasons[b.offset]; {
	case err != nil:
		return nil, err
	case reason == nil && kept.Reason != "":
		return nil, refusal.At(s.Into.Rel.Location, notSupported, "%s", kept.Reason)
	case reason == nil && mode == Recomputed:
		return nil, refusal.At(s.Into.Rel.Location, notSupported, "the mode recomputed was demanded")
	case reason == nil:
		return b.declareView(s.Into.Rel, s.Into.ColNames, s.Query)
	case mode == Incremental:
		return nil, reason
	case reason.Code == needsSetUp && !b.request.TablesExist: // nobody is there to answer the refusal of a declared view
		return nil, reason.WithHint("or let the database recompute the view, which needs no set-up: add WITH (mode = 'recomputed') before AS")
	}
	return b.recomputedView(s.Into)
}

// isKeyOfView reports whether a column may be the surrogate key of another view, as SELECT * has it.
func isKeyOfView(column string) bool { return strings.TrimRight(column, "_") == tuple.SurrogateKey }

func checkReserved(columns []string, offset int32) error {
	for _, name := range columns {
		if strings.HasPrefix(name, "_holdfast") || slices.Contains(systemColumns, name) {
			return refusal.At(offset, duplicateColumn, "the column name %q is reserved", name).WithHint("leave the column out, or rename it with AS")
		}
	}
	return nil
}

var systemColumns = []string{"ctid", "xmin", "xmax", "cmin", "cmax", "tableoid"}

func (b *binder) needHome() error {
	if b.home == nil {
		return refusal.At(b.offset, notReady, "a materialized view needs a database").WithHint("pass --database URL")
	}
	return nil
}

// checkOwner refuses the name of a view if a table has that name, unless this job has created the table.
func (b *binder) checkOwner(name tableName, offset int32) error {
	if name.schema == "" {
		return refusal.At(offset, notReady, "no schema has been selected to create in").WithHint("write schema.view")
	}
	if b.request.TablesExist {
		return nil
	}
	t, err := b.home.database.Table(b.ctx, name.schema, name.name)
	switch {
	case err != nil || t == nil:
		return err
	case t.Job == "":
		return refusal.At(offset, duplicateTable, "relation %q already exists, and Holdfast did not create it", name.name).
			WithHint("choose another name or drop that relation; a table can also be the target of INSERT")
	case t.Job != cmp.Or(b.request.Job, b.script.Name) && t.Job != catalog.UnknownJob:
		return refusal.At(offset, duplicateTable, "the materialized view %q belongs to the job %q", name.name, t.Job).
			WithHint("pass that job's name as --name, or drop the view first")
	}
	return nil
}

func (b *binder) drop(s *ast.DropStmt) error {
	kind := inCapitals(strings.TrimPrefix(s.RemoveType.String(), "OBJECT_"))
	if err := cmp.Or(
		forbid(s.RemoveType != ast.ObjectType_OBJECT_MATVIEW, b.offset, "DROP "+kind, runInDatabase),
		forbid(s.Behavior == ast.DropBehavior_DROP_CASCADE, b.offset, "CASCADE", "drop the dependent objects first"),
		only(s, b.offset, "objects", "remove_type", "behavior", "missing_ok"),
		b.needHome(),
	); err != nil {
		return err
	}
	b.drops = true
	for _, object := range s.Objects {
		if err := b.dropView(words(object.GetList().GetItems()), s.MissingOk); err != nil {
			return err
		}
	}
	return nil
}

func (b *binder) dropView(parts []string, mayBeMissing bool) error {
	if len(parts) > 2 {
		return refusal.Unsupported(b.offset, "a name with a database", "write schema.view")
	}
	name := tableName{strings.Join(parts[:len(parts)-1], ""), parts[len(parts)-1]}
	t, err := b.home.database.Table(b.ctx, name.schema, name.name)
	if err == nil && t == nil {
		t, err = b.lostView(b.qualify(name.schema, name.name))
	}
	switch {
	case err != nil:
		return err
	case t == nil && mayBeMissing:
		b.script.Warnings = append(b.script.Warnings, fmt.Sprintf("materialized view %q does not exist, skipping", name.name))
	case t == nil:
		return b.unknownTable(b.home, name, b.offset)
	case t.Job == "":
		return refusal.At(b.offset, wrongObject, "%q is not a materialized view that Holdfast has created", name.name)
	case !slices.Contains(b.script.Drop, Drop{t.Schema, t.Name, t.Job}):
		b.script.Drop = append(b.script.Drop, Drop{t.Schema, t.Name, t.Job})
	}
	return nil
}

// lostView returns a view whose table the user has dropped, and whose job is left, or nil.
func (b *binder) lostView(name tableName) (*catalog.Table, error) {
	keeper, ok := b.home.database.(catalog.ViewKeeper)
	if !ok {
		return nil, nil
	}
	job, err := keeper.LostView(b.ctx, name.schema, name.name)
	if job == "" {
		return nil, err
	}
	return &catalog.Table{Schema: name.schema, Name: name.name, Job: job}, nil
}
