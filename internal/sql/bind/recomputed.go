package bind

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// maxWatched is the number of tables that one source can follow.
const maxWatched = 1000

// declareRefused declares a view of Request.Reasons.
func (b *binder) declareRefused(v *ast.RangeVar, materialized bool) (tableName, error) {
	name, err := b.newName(v)
	b.refused[name] = &refusedView{b.request.Reasons[b.offset], materialized}
	return name, err
}

// describe has the database check the view of the current statement. If the database lacks some of the query's names because they are
// Holdfast's, the error is the reason for which the nodes refuse the view.
func (b *binder) describe(name tableName, aliases []*ast.Node) (catalog.Query, *catalog.Description, error) {
	reason := b.request.Reasons[b.offset]
	question, err := b.questionFor(name)
	if err != nil {
		return catalog.Query{}, nil, reason
	}
	q := catalog.Query{Setup: question.Setup, Text: question.Query, Names: words(aliases), Settings: maps.Clone(b.home.database.Info().Settings)}
	q.Settings["TimeZone"] = b.script.Session.TimeZone
	d, err := b.home.database.(catalog.Describer).DescribeView(b.ctx, q)
	theirs, refused := errors.AsType[*refusal.Error](err)
	switch {
	case !refused:
		return q, d, err
	case theirs.Code == reason.Code && (theirs.Code != undefinedFunction && theirs.Code != notSupported && question.locate(theirs.Offset) == reason.Offset ||
		strings.Contains(reason.Message, theirs.Message)), theirs.Code == noPrivilege && strings.Contains(reason.Error(), "GRANT"):
		return q, nil, reason // it says the same, and has the better advice
	}
	theirs.Offset = question.locate(theirs.Offset)
	return q, nil, theirs
}

func (b *binder) questionFor(name tableName) (Question, error) {
	if b.translation == nil {
		var err error
		if b.translation, err = translate(b.request.Text, b.home.database.Info().Schema, nil); err != nil {
			return Question{}, err
		}
	}
	return b.translation.question(name)
}

// recomputedView returns a query that reads what the database computes for a materialized view.
func (b *binder) recomputedView(into *ast.IntoClause) (*query, error) {
	name, err := b.declareRefused(into.Rel, true)
	if err != nil {
		return nil, err
	}
	q, d, err := b.describe(name, into.ColNames)
	if err != nil {
		return nil, err
	}
	if b.recomputing == nil {
		b.recomputing = &logical.Endpoint{
			Connector: logical.Postgres, Encoding: planv1.Encoding_ENCODING_TUPLES, Properties: keep(b.home.options, loginOptions, postgresSourceOptions),
			Recomputation: &planv1.Recomputation{Settings: q.Settings}, Assumptions: &planv1.Assumptions{},
		}
	}
	if err := b.addQuery(name, q, d); err != nil {
		return nil, err
	}
	width := len(d.Columns)
	from := &logical.Table{Endpoint: b.recomputing, Changes: true, Table: catalog.Table{Schema: name.schema, Name: name.name}}
	from.Key = []uint32{uint32(width), uint32(width + 1)}
	from.Columns = slices.Concat(d.Columns, []*planv1.Column{
		{Name: tuple.SurrogateKey, Type: value.TypeOf(planv1.Kind_KIND_UUID), NotNull: true},
		{Name: "_holdfast_copy", Type: value.TypeOf(planv1.Kind_KIND_INT8), NotNull: true},
	})
	scan := logical.Node{Op: logical.Scan{Table: from, Picks: logical.Range(width)}, Offset: into.Rel.Location}.With()
	return (&query{names: namesOf(d.Columns), node: scan}).named(nil, into.Rel.Location)
}

func (b *binder) addQuery(name tableName, q catalog.Query, d *catalog.Description) error {
	all := b.recomputing.Recomputation
	planned := &planv1.Query{Text: q.Text, Reasons: b.request.Reasons[b.offset].Messages(), WiderRules: b.kept(name).Reason == ""}
	all.Queries = append(all.Queries, planned)
	for _, statement := range q.Setup {
		if !slices.Contains(all.Definitions, statement) {
			all.Definitions = append(all.Definitions, statement)
		}
		planned.Definitions = append(planned.Definitions, uint32(slices.Index(all.Definitions, statement)))
	}
	b.script.Warnings = append(b.script.Warnings, fmt.Sprintf("the database recomputes %q, and Holdfast writes the differences: %s", name.name, planned.Reasons[0]))
	if d.Recursive {
		addReason(planned, "WITH RECURSIVE is not supported")
	}
	for _, why := range d.Doubts {
		addReason(planned, why)
	}
	return b.watchInputs(planned, d)
}

func addReason(q *planv1.Query, why string) { q.Reasons = addMessage(q.Reasons, why) }

// watchInputs makes a query run when its tables change, or else at intervals (rule Q72).
// Intervals are needed if anything but those tables can change the result.
func (b *binder) watchInputs(q *planv1.Query, d *catalog.Description) error {
	obstacles := slices.Clone(d.Hidden)
	watched := slices.Clone(b.recomputing.Recomputation.Watched)
	var inputs []uint32
	for _, name := range d.Reads {
		t, err := b.remoteTable(b.home, tableName{name.Schema, name.Name}, b.offset)
		if err != nil {
			obstacles = append(obstacles, fmt.Sprintf("the table %q cannot be inspected", name.Name)) // a view may reach into a closed schema
			continue
		}
		if t.Unfollowable != "" {
			addReason(q, t.Unfollowable)
		}
		relation, obstacle := b.watchable(&t.Table)
		if obstacle != "" {
			obstacles = append(obstacles, obstacle)
			continue
		}
		i := slices.IndexFunc(watched, func(r *planv1.Relation) bool { return r.Schema == t.Schema && r.Name == t.Name })
		if i < 0 {
			i = len(watched)
			watched = append(watched, relation)
		}
		inputs = append(inputs, uint32(i))
	}
	switch {
	case len(obstacles) > 0:
		q.Periodic = obstacles[0]
	case len(inputs) == 0:
		q.Periodic = "the query reads no table"
	case len(watched) > maxWatched:
		q.Periodic = fmt.Sprintf("a job can watch at most %d tables", maxWatched)
	default:
		q.Inputs = inputs
		b.recomputing.Recomputation.Watched = watched
	}
	return b.ctx.Err()
}

// watchable returns the least that a source must know of a table to report its changes, or else why it cannot do so.
func (b *binder) watchable(t *catalog.Table) (_ *planv1.Relation, obstacle string) {
	switch {
	case t.Unfollowable != "" || b.home.options["slot.name"] != "":
		return nil, fmt.Sprintf("the changes of %q cannot be captured", t.Name)
	case len(t.Children) > 0:
		return nil, fmt.Sprintf("other tables inherit from %q", t.Name)
	case t.LacksIdentity:
		return nil, fmt.Sprintf("the table %q has no primary key", t.Name)
	}
	r := &planv1.Relation{Schema: t.Schema, Name: t.Name, Changes: true}
	for i, column := range t.Key {
		r.Columns = append(r.Columns, t.Columns[column])
		r.Key = append(r.Key, uint32(i))
	}
	return r, ""
}
