package bind

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

type tableName struct{ schema, name string }

// server is a connector with the options that its tables share.
type server struct {
	wrapper string
	options map[string]string

	// The other fields are for PostgreSQL, and are set on first use.
	database catalog.Database
	source   *logical.Endpoint
	tables   map[tableName]*foreignTable
	// inlined is the Views of source, which may be created after the first view is inlined.
	inlined map[string]string
	uses    scalar.Uses
}

// foreignTable is a table of a server, or a view of a database.
type foreignTable struct {
	catalog.Table
	server  *server
	options map[string]string
	// declaredAt is the position of its name in CREATE FOREIGN TABLE, or 0.
	declaredAt int32
	// fromSchema is set if a registry has given the columns.
	fromSchema bool
	// computed has the generated columns that the script declares, by position.
	computed map[int]*planv1.Expr
	// spellings has the names of columns as the script writes them, if they have capitals but no quotes.
	spellings map[string]string
	// source is set once a query reads the table, and used also once a query writes to it.
	source *logical.Table
	used   bool
}

func (b *binder) connect(s *server) (err error) {
	if s.database == nil {
		s.tables = map[tableName]*foreignTable{}
		b.connected = append(b.connected, s)
		s.inlined = map[string]string{}
		s.database, err = b.request.Catalog.Database(b.ctx, keep(s.options, loginOptions, []string{"publication.name"}))
	}
	return err
}

func (b *binder) enumsOf(s *server) func(schema, name string) (*planv1.Type, error) {
	return func(schema, name string) (*planv1.Type, error) { return s.database.Enum(b.ctx, schema, name) }
}

// qualify adds the default schema to a name that the script declares.
func (b *binder) qualify(schema, name string) tableName {
	if b.home != nil {
		return tableName{cmp.Or(schema, b.home.database.Info().Schema), name}
	}
	return tableName{cmp.Or(schema, "public"), name}
}

func checkName(v *ast.RangeVar) error {
	return only(v, v.Location, "schemaname", "relname", "inh", "relpersistence", "alias")
}

// newName returns the name that a statement declares, and refuses one that the script has declared before.
func (b *binder) newName(v *ast.RangeVar) (tableName, error) {
	name := b.qualify(v.Schemaname, v.Relname)
	if b.tables[name] != nil || b.views[name] != nil || b.refused[name] != nil {
		return name, refusal.At(v.Location, duplicateTable, "relation %q already exists", name.name)
	}
	return name, checkName(v)
}

// findTable looks for a table among the script's declarations, and then in the database.
func (b *binder) findTable(env environment, v *ast.RangeVar) (*foreignTable, error) {
	if t := b.tables[b.qualify(v.Schemaname, v.Relname)]; t != nil && env.server == nil {
		return t, nil
	}
	return b.remoteTable(cmp.Or(env.server, b.home), tableName{v.Schemaname, v.Relname}, v.Location)
}

// remoteTable returns a table of a database, and always the same object for the same table.
func (b *binder) remoteTable(s *server, name tableName, offset int32) (*foreignTable, error) {
	if s == nil {
		return nil, b.unknownTable(nil, name, offset)
	}
	if t := s.tables[name]; t != nil {
		return t, nil
	}
	found, err := s.database.Table(b.ctx, name.schema, name.name)
	if err != nil {
		return nil, err
	}
	if found == nil {
		return nil, b.unknownTable(s, name, offset)
	}
	full := tableName{found.Schema, found.Name}
	if s.tables[full] == nil {
		t := &foreignTable{Table: *found, server: s, options: map[string]string{}}
		t.Columns = logical.Map(t.Columns, func(c *planv1.Column) *planv1.Column { return b.withCollationOf(s, c) })
		s.tables[full] = t
	}
	s.tables[name] = s.tables[full]
	return s.tables[name], nil
}

// withCollationOf gives a column of text the default collation of its own database, if the session has another.
func (b *binder) withCollationOf(s *server, c *planv1.Column) *planv1.Column {
	collation := s.database.Info().Session.GetCollation()
	if isText(c.Type) && c.Type.Collation == nil && !proto.Equal(collation, b.script.Session.Collation) {
		c = proto.CloneOf(c)
		c.Type.Collation = collation
	}
	return c
}

func (b *binder) unknownTable(s *server, name tableName, offset int32) error {
	var candidates []string
	for _, declared := range slices.AppendSeq(slices.Collect(maps.Keys(b.tables)), maps.Keys(b.views)) {
		candidates = append(candidates, declared.name)
	}
	if s != nil {
		remote, _ := s.database.TableNames(b.ctx, cmp.Or(name.schema, s.database.Info().Schema)) // only the suggestion depends on it
		candidates = append(candidates, remote...)
	}
	slices.Sort(candidates)
	r := unknown(offset, undefinedTable, "relation", name.name, candidates)
	if name.schema != "" {
		r.Message += fmt.Sprintf(" in the schema %q", name.schema)
	}
	if b.request.Program != nil && r.Hint == "" {
		return r.WithHint("give the query an input of that name")
	}
	if s == nil && r.Hint == "" {
		return r.WithHint("pass --database URL, or declare the table with CREATE FOREIGN TABLE")
	}
	return r
}

// tableRef binds the name of a WITH query, a view or a table.
func (b *binder) tableRef(env environment, v *ast.RangeVar) (*relation, error) {
	if err := checkName(v); err != nil {
		return nil, err
	}
	for w := env.with; w != nil && v.Schemaname == ""; w = w.outer {
		if w.name == v.Relname {
			w.query.node.AddReader()
			return w.query.relation(tableName{name: w.name}), nil
		}
	}
	if err := b.bindEarlier(b.qualify(v.Schemaname, v.Relname)); err != nil {
		return nil, err
	}
	if err := b.checkMaintained(env, v); err != nil {
		return nil, err
	}
	name := b.qualify(v.Schemaname, v.Relname)
	if q := b.views[name]; q != nil && (env.server == nil || env.server == b.home && q.materialized) {
		q.node.AddReader()
		return q.relation(name), nil
	}
	t, err := b.findTable(env, v)
	if err != nil {
		return nil, err
	}
	if err := b.checkReader(env, t); err != nil {
		return nil, err
	}
	if b.tables[name] != t {
		name.schema = t.Schema
	}
	if t.Definition != "" {
		r, err := b.databaseView(t, name, env.position(v.Location), env.call)
		if err == nil && env.server == nil {
			markViewColumns(r, t)
		}
		return r, within(err, v.Location, fmt.Sprintf("view %q", t.Name))
	}
	r, err := b.tableRows(t, name, !v.Inh, env.position(v.Location))
	if err != nil {
		return standIn(name, t.Columns), b.leaveOut(err)
	}
	r.table = t
	return r, nil
}

func (b *binder) databaseView(t *foreignTable, name tableName, offset int32, call *queryCall) (*relation, error) {
	t.server.inlined[t.QuotedName()] = catalog.ViewDigest(t.Definition)
	definition, err := parseOne(t.Definition)
	if err != nil {
		return nil, err
	}
	q, err := b.subquery(environment{server: t.server, offset: offset, view: t, call: call}, definition)
	if err != nil {
		return nil, err
	}
	if q, err = q.named(namesOf(t.Columns), offset); err != nil {
		return nil, err
	}
	return q.relation(name), nil
}

// parseOne parses a query from the catalog.
func parseOne(text string) (*ast.Node, error) {
	statements, err := parse(text)
	if err != nil {
		return nil, err
	}
	if len(statements) != 1 {
		return nil, refusal.At(-1, syntaxError, "expected one query, got %d statements", len(statements))
	}
	return statements[0].Stmt, nil
}

func (b *binder) scan(t *foreignTable, name tableName, offset int32) (*relation, error) {
	from, err := b.sourceOf(t, offset)
	if err != nil {
		return nil, err
	}
	q := &query{names: namesOf(t.Columns)}
	q.node = logical.Node{Op: logical.Scan{Table: from, Picks: logical.Range(len(t.Columns))}, Offset: offset}.With()
	r := q.relation(name)
	if from.Computed == nil {
		from.Computed = map[int]*planv1.Expr{}
		b.computeGenerated(t, r)
	}
	if len(t.PrimaryKey) > 0 {
		r.keyed = []keyedTable{{width: len(t.Columns), key: t.PrimaryKey}}
	}
	return r, b.spend(1 + len(t.Columns)/4)
}

// computeGenerated binds the generated columns of a table, whose values PostgreSQL does not publish.
func (b *binder) computeGenerated(t *foreignTable, r *relation) {
	for i, c := range t.Columns {
		if t.Generated[c.Name] == "" || t.Unreadable[c.Name] != "" {
			continue
		}
		e, err := b.generated(t, c, r)
		if err != nil { // the planner refuses the column if a query needs it
			t.source.Unreadable[c.Name] = fmt.Sprintf("it is generated, and its expression cannot be computed: %v", err)
			continue
		}
		t.source.Computed[i] = e
	}
}

// generated binds the expression of a generated column.
func (b *binder) generated(t *foreignTable, c *planv1.Column, r *relation) (*planv1.Expr, error) {
	n, err := parseOne("SELECT (" + t.Generated[c.Name] + ")")
	if err != nil {
		return nil, err
	}
	s := scope{binder: b, env: environment{server: t.server}, from: r, clause: inGenerated}
	e, err := s.bind(n.GetSelectStmt().TargetList[0].GetResTarget().Val)
	if err != nil {
		return nil, err
	}
	if expr.HasNow(e) {
		return nil, refusal.Unsupported(-1, "the clock in a generated column", "")
	}
	return b.convert(e, c.Type, scalar.Assignment, -1)
}
