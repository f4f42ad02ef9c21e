// Package bind turns a script into typed trees, or refuses it. Names and types resolve as they do in PostgreSQL.
package bind

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/bind/scalar"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Request is a script with its surroundings.
type Request struct {
	Text string
	// Database has the connector's properties for the database in which names resolve. It may be nil.
	Database map[string]string
	// Directory is where relative paths begin.
	Directory string
	// Job is the job's name. If it is empty, the job is named after its first result.
	Job     string
	Catalog catalog.Catalog
	// Program is set for the query of a program.
	Program *Program
	// Observe lets tests watch the planner. It may be nil.
	Observe logical.Observer
	// DelegateEverything lets tests give the database all that it can compute.
	DelegateEverything bool
	// Mode overrides the script's ModeSetting, unless it is empty.
	Mode string
	// Reasons comes from [Survey]. The database recomputes those views.
	Reasons Reasons
	// Only is the number of the one statement whose result is wanted, or 0.
	Only int
	// TablesExist is set if the database has created the tables of the views, so that no job is their owner.
	TablesExist bool
	// Kept has what the views keep of a plan that is repaired. It may be nil.
	Kept map[catalog.Name]Kept
	// FollowsClock lets the time of processing stand for event time, in each table that allows it (rule Q172).
	FollowsClock bool
	// Overrides has the settings that take the place of the script's.
	Overrides map[string]string
}

// Kept is what a repair leaves as it is in a materialized view, although a new job might choose otherwise (rule Q133).
type Kept struct {
	// Reason says why the database recomputes the view. If it is empty, the view may become incremental.
	Reason string
	// Surrogate is set if the view's table has a surrogate key.
	Surrogate bool
}

func (b *binder) kept(view tableName) Kept {
	return b.request.Kept[catalog.Name{Schema: view.schema, Name: view.name}]
}

// Script is what the statements of a script ask for. It has either Outputs or Drop.
type Script struct {
	Outputs []*logical.Output
	Drop    []Drop
	Session *planv1.Session
	// Name is the name of the first materialized view or target of INSERT, as a valid name of a job.
	Name     string
	Settings map[string]string
	Explain  bool
	Warnings []string
	// Subqueries has the subqueries that the placeholders in Outputs stand for.
	Subqueries logical.Subqueries
	Delegation logical.Delegation
	// NowOffset is the position of a now(), for refusals.
	NowOffset int32
	// Obstacles is nil unless the script is planned only to find all its refusals.
	Obstacles *Obstacles
	// InlinesQueries is set if the script has the query of a database's function in place of a call.
	InlinesQueries bool
	// MayFollowClock is set if Request.FollowsClock applies to any table that the script reads.
	MayFollowClock bool
	// TimeToLive is 0 if operators keep their state for ever.
	TimeToLive time.Duration
}

// Drop names the table of a materialized view, and the job that maintains it.
type Drop struct{ Schema, Name, Job string }

// binder holds what a script has declared so far.
type binder struct {
	ctx     context.Context
	request Request
	script  Script
	// scalar binds what refers to no column.
	scalar scalar.Binder
	// delegator is nil unless the database of `home` computes.
	delegator *delegator

	// home is the server of Request.Database, or nil.
	home      *server
	connected []*server
	servers   map[string]*server
	tables    map[tableName]*foreignTable
	views     map[tableName]*query
	functions map[string]*function
	// files has the tables of read_csv and the like, by their arguments.
	files map[string]*foreignTable
	// sinks has the sink of each database, by the database's identity.
	sinks         map[string]*logical.Endpoint
	read, written []place
	// noIdentity refuses a table that the submission would have to alter. It applies to a bare query, which leaves nothing behind.
	noIdentity error

	// refused has the views that only the database can compute. recomputing is their source; it and translation are made on first use.
	refused     map[tableName]*refusedView
	recomputing *logical.Endpoint
	translation *translation
	// unbound has the views that Request.Only has not needed so far.
	unbound map[tableName]*ast.RawStmt

	// offset is the position of the current statement.
	offset      int32
	work, depth int
	// earlierWork is the work for the statements before the current one.
	earlierWork int
	drops       bool
	// inserts is set while an INSERT is bound.
	inserts bool
}

// Bind binds a script. An error is a *refusal.Error, unless it comes from the catalog or the context.
func Bind(ctx context.Context, r Request) (*Script, error) {
	b, statements, err := newBinder(ctx, r)
	if err != nil {
		return nil, err
	}
	for _, s := range statements {
		b.offset = s.StmtLocation
		if err := b.statement(s.Stmt); err != nil {
			return nil, b.explainText(b.positioned(err))
		}
	}
	if err := cmp.Or(b.checkPurpose(), b.checkPlaces(), b.takeTimeToLive()); err != nil {
		return nil, err
	}
	if err := b.checkUses(); err != nil {
		return nil, b.positioned(err)
	}
	return &b.script, nil
}

func newBinder(ctx context.Context, r Request) (*binder, []*ast.RawStmt, error) {
	statements, err := parse(r.Text)
	if err != nil {
		return nil, nil, err
	}
	b := &binder{
		ctx: ctx, request: r, script: Script{Session: &planv1.Session{}, Settings: map[string]string{}},
		servers: map[string]*server{}, tables: map[tableName]*foreignTable{}, views: map[tableName]*query{},
		functions: map[string]*function{}, files: map[string]*foreignTable{}, sinks: map[string]*logical.Endpoint{},
		refused: map[tableName]*refusedView{},
	}
	b.scalar.Uses = &scalar.Uses{}
	if err := b.openSession(); err != nil {
		return nil, nil, err
	}
	return b, b.alone(statements), b.declareInputs(statements)
}

// positioned gives the position of the current statement to a refusal that has none.
func (b *binder) positioned(err error) error {
	var r *refusal.Error
	if errors.As(err, &r) && r.Offset < 0 {
		r.Offset = int(b.offset)
	}
	return err
}

func (b *binder) openSession() (err error) {
	if b.request.Program != nil {
		b.request.Database = b.request.Program.firstDatabase()
	}
	if b.request.Database != nil {
		b.home = &server{wrapper: logical.Postgres, options: b.request.Database}
		if err := cmp.Or(checkOptions(b.home.options, -1), b.connect(b.home)); err != nil {
			return err
		}
		proto.Merge(b.script.Session, b.home.database.Info().Session)
		b.scalar.Enum = b.enumsOf(b.home)
	}
	if b.scalar.Session, err = value.NewSession(b.script.Session); err == nil {
		b.openDelegation()
	}
	return err
}

func (b *binder) statement(n *ast.Node) error {
	b.earlierWork = b.work
	switch s := n.Node.(type) {
	case *ast.Node_SelectStmt:
		return b.bareSelect(n)
	case *ast.Node_CreateTableAsStmt:
		return b.createMaterializedView(s.CreateTableAsStmt)
	case *ast.Node_InsertStmt:
		return b.insert(s.InsertStmt)
	case *ast.Node_DropStmt:
		return b.drop(s.DropStmt)
	case *ast.Node_ViewStmt:
		return b.createView(s.ViewStmt)
	case *ast.Node_CreateFunctionStmt:
		return b.createFunction(s.CreateFunctionStmt)
	case *ast.Node_VariableSetStmt:
		return b.set(s.VariableSetStmt)
	case *ast.Node_ExplainStmt:
		b.script.Explain = true
		return cmp.Or(only(s.ExplainStmt, b.offset, "query"), b.statement(s.ExplainStmt.Query))
	case *ast.Node_CreateForeignServerStmt:
		return b.createServer(s.CreateForeignServerStmt)
	case *ast.Node_CreateForeignTableStmt:
		return b.createForeignTable(s.CreateForeignTableStmt)
	case *ast.Node_AlterTableStmt:
		return b.alterForeignTable(s.AlterTableStmt)
	case *ast.Node_ImportForeignSchemaStmt:
		return b.importSchema(s.ImportForeignSchemaStmt)
	case *ast.Node_CopyStmt:
		return refusal.Unsupported(b.offset, "COPY", "read files with read_csv; to write them, INSERT INTO a foreign table of the wrapper filesystem")
	case *ast.Node_RefreshMatViewStmt:
		return refusal.Unsupported(b.offset, "REFRESH MATERIALIZED VIEW", "the view's job maintains it")
	}
	return refusal.Unsupported(b.offset, "the statement "+kindOf(n), runInDatabase)
}

const runInDatabase = "a script only defines a job; run other statements in the database, for example with psql"

// checkPurpose refuses a script that does nothing, or that does things which exclude each other.
func (b *binder) checkPurpose() error {
	outputs := b.script.Outputs
	if len(outputs) == 0 && !b.drops {
		return refusal.At(b.offset, syntaxError, "the script has no result").WithHint("add SELECT, INSERT or CREATE MATERIALIZED VIEW")
	}
	for _, o := range outputs {
		if b.drops {
			return refusal.Unsupported(o.Offset, "a query in a script with DROP", "to change a view, submit its new query with --rebuild")
		}
		if o.Table.Endpoint.Connector == logical.Program && len(outputs) > 1 {
			return refusal.Unsupported(o.Offset, "a bare SELECT beside another result", "run the SELECT as a script of its own")
		}
		if o.Table.Endpoint.Connector == logical.Program {
			return b.noIdentity
		}
	}
	return nil
}

func (b *binder) set(s *ast.VariableSetStmt) error {
	if err := only(s, b.offset, "kind", "name", "args", "jumble_args"); err != nil {
		return err
	}
	name := strings.ToLower(s.Name)
	if slices.Contains([]string{"search_path", "datestyle", "intervalstyle", "role", "extra_float_digits", "bytea_output"}, name) {
		return refusal.Unsupported(b.offset, "SET "+name, "SET takes the time zone and the settings of a job")
	}
	if s.Kind != ast.VariableSetKind_VAR_SET_VALUE || len(s.Args) != 1 {
		return refusal.Unsupported(b.offset, "this form of SET", `write SET "name" = 'value'`)
	}
	text, err := literal(s.Args[0])
	if err != nil {
		return err
	}
	if name == "timezone" {
		return b.setTimeZone(text)
	}
	b.script.Settings[s.Name] = text
	return nil
}

func (b *binder) setTimeZone(zone string) (err error) {
	if b.work > 0 {
		return refusal.Unsupported(b.offset, "setting the time zone after a query or function", "a job has one time zone; set it first")
	}
	if _, err := strconv.ParseFloat(zone, 64); err == nil || zone == "" {
		return refusal.Unsupported(b.offset, "a time zone without a name", "write a name such as 'Europe/Berlin'")
	}
	b.script.Session.TimeZone = zone
	if b.scalar.Session, err = value.NewSession(b.script.Session); err != nil {
		return refusal.At(b.offset, badParameter, "%v", err)
	}
	b.openDelegation()
	return nil
}

// literal returns the text of a string, a number or a boolean.
func literal(n *ast.Node) (string, error) {
	switch c := n.GetAConst().GetVal().(type) {
	case *ast.A_Const_Sval:
		return c.Sval.Sval, nil
	case *ast.A_Const_Ival:
		return strconv.Itoa(int(c.Ival.Ival)), nil
	case *ast.A_Const_Fval:
		return c.Fval.Fval, nil
	case *ast.A_Const_Boolval:
		return strconv.FormatBool(c.Boolval.Boolval), nil
	}
	return "", refusal.At(scalar.Offset(n), syntaxError, "expected a string in single quotes, a number or a boolean")
}

// words returns the strings of a list of names.
func words(list []*ast.Node) []string {
	return logical.Map(list, func(n *ast.Node) string { return n.GetString_().GetSval() })
}
