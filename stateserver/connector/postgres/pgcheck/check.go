// Package pgcheck says how Holdfast would maintain the materialized views that a database already has. It changes nothing.
package pgcheck

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
)

// Report describes the materialized views of a database.
type Report struct {
	Views []*View `json:"views"`
	// SetUp says what is missing before the views can have their modes.
	SetUp []string `json:"set_up,omitempty"`
	// Warnings says what serving the database and adopting its views would do to subscribers, routines and readers.
	Warnings []string `json:"warnings,omitempty"`
	// Disk is nil if no view could be planned, or if a warning says why there is no estimate.
	Disk *Disk `json:"disk,omitempty"`
}

// Refused takes the place of a mode, for a view that could not be adopted or maintained.
const Refused = "refused"

// View has the mode that a view would get if all were adopted.
type View struct {
	Schema  string   `json:"schema"`
	Name    string   `json:"name"`
	Mode    string   `json:"mode"`
	Reasons []string `json:"reasons,omitempty"`
	// DiskBytes estimates the view's own state, without the tables that it shares. It is nil for a view without a plan.
	DiskBytes *uint64 `json:"disk_bytes,omitempty"`
}

// Check plans each materialized view of the database that some properties of the connector name, as `holdfast sql serve` would.
func Check(ctx context.Context, properties map[string]string, env *connector.Env) (*Report, error) {
	db, err := pgcatalog.Open(ctx, properties, env)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	db.AvoidOverlaps(nil)
	a := &adopted{Database: db, properties: properties, report: &Report{Views: []*View{}}, tables: map[catalog.Name]*catalog.Table{}}
	if a.views, err = db.MaterializedViews(ctx); err != nil {
		return nil, err
	}
	if a.report.Warnings, err = db.Neighbours(ctx); err != nil {
		return nil, err
	}
	for _, m := range a.views {
		v := &View{Schema: m.Schema, Name: m.Name, Mode: Refused}
		a.report.Views = append(a.report.Views, v)
		if err := a.rehearse(ctx, m, v); err != nil {
			return nil, err
		}
	}
	if err := a.fit(ctx); err != nil {
		return nil, err
	}
	if err := a.estimateDisk(ctx); err != nil {
		return nil, err
	}
	for i, v := range a.report.Views {
		if v.readsClock(a.views[i].Definition) {
			a.report.Warnings = append(a.report.Warnings, v.lagProposal())
		}
	}
	return a.report, nil
}

// adopted is a database as the planner would see it with all set-up done, and with all its materialized views adopted.
type adopted struct {
	*pgcatalog.Database
	properties map[string]string
	views      []pgcatalog.MaterializedView
	members    []*member
	report     *Report
	tables     map[catalog.Name]*catalog.Table
}

func (a *adopted) rehearse(ctx context.Context, m pgcatalog.MaterializedView, v *View) error {
	findings, err := a.Rehearse(ctx, m)
	if err != nil {
		return err
	}
	a.report.Warnings = append(a.report.Warnings, findings.Warnings...)
	for _, obstacle := range findings.Obstacles {
		v.Reasons = append(v.Reasons, "the adoption cannot carry over "+obstacle+"; remove that first")
	}
	if len(findings.Obstacles) > 0 {
		return nil
	}
	mode := bind.Auto
	if len(findings.Doubts) > 0 {
		mode = bind.Recomputed
	}
	p, err := a.compile(ctx, m, v, mode)
	if p != nil {
		a.members = append(a.members, &member{v, m, p})
	}
	if len(findings.Doubts) > 0 { // these hold even if the user of this check may not plan the view
		v.Mode = bind.Recomputed
		v.Reasons = findings.Doubts
	}
	if err != nil || p == nil {
		return err
	}
	if err := a.warnOfRails(ctx, m, v); err != nil {
		return err
	}
	return a.warnOfSize(ctx, v, p)
}

// compile sets the mode and the reasons of a view. It returns no plan if the view is refused.
func (a *adopted) compile(ctx context.Context, m pgcatalog.MaterializedView, v *View, mode string) (*planv1.Plan, error) {
	p, err := a.planIn(ctx, a, m, mode)
	if refused, ok := errors.AsType[*refusal.Error](err); ok {
		v.Mode = Refused
		v.Reasons = []string{refused.Error()}
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	planned := plan.Views(p)[0]
	v.Mode = planned.Mode()
	v.Reasons = planned.Query.GetReasons()
	return p, nil
}

// planIn plans a view as the database `db` would have it.
func (a *adopted) planIn(ctx context.Context, db catalog.Database, m pgcatalog.MaterializedView, mode string) (*planv1.Plan, error) {
	only := pgcatalog.Only{Served: db, NoFiles: errors.New("a view of a database cannot read files")}
	return plan.CompileStacked(ctx, plan.Request{Database: a.properties, Catalog: only, Mode: mode}, a.withInputs(m, map[string]bool{}))
}

// withInputs returns the statement of a view, after those of the views of the same owner that it reads.
func (a *adopted) withInputs(m pgcatalog.MaterializedView, seen map[string]bool) (statements []string) {
	seen[m.ID] = true
	for _, input := range a.views {
		if !seen[input.ID] && input.Owner == m.Owner && slices.Contains(m.Reads, input.ID) {
			statements = append(statements, a.withInputs(input, seen)...)
		}
	}
	return append(statements, "CREATE MATERIALIZED VIEW "+postgres.QualifiedName(m.Schema, m.Name)+" AS "+m.Definition+";\n")
}

// manyRows is about what fits into the memory for one partition of a window.
const manyRows = 500_000

// warnOfSize says if a view may turn out too large to be incremental. The sizes of its partitions are not known.
func (a *adopted) warnOfSize(ctx context.Context, v *View, p *planv1.Plan) error {
	if !slices.ContainsFunc(p.Operators, func(o *planv1.Operator) bool { return o.GetWindow() != nil }) {
		return nil
	}
	for _, o := range p.Operators {
		for _, r := range o.GetSource().GetRelations() {
			rows, err := a.Rows(ctx, r.Schema, r.Name)
			if err != nil {
				return err
			}
			if rows > manyRows {
				a.report.Warnings = append(a.report.Warnings, fmt.Sprintf("%s.%s has a window function over %s, which has about %d rows; if one partition "+
					"is too large, the view is recomputed after all; to spare that attempt, adopt it with mode => 'recomputed'", v.Schema, v.Name, r.Name, rows))
				return nil
			}
		}
	}
	return nil
}

// Table implements [catalog.Database].
func (a *adopted) Table(ctx context.Context, schema, name string) (*catalog.Table, error) {
	key := catalog.Name{Schema: schema, Name: name}
	if t := a.tables[key]; t != nil {
		return t, nil
	}
	t, err := a.Database.Table(ctx, schema, name)
	if t == nil {
		return nil, err
	}
	a.tables[key] = t
	if t.NeedsSetUp {
		if !slices.Contains(a.report.SetUp, t.Unfollowable) {
			a.report.SetUp = append(a.report.SetUp, t.Unfollowable)
		}
		t.NeedsSetUp = false
		t.Unfollowable = ""
	}
	if slices.ContainsFunc(a.views, func(m pgcatalog.MaterializedView) bool { return m.Schema == t.Schema && m.Name == t.Name }) {
		t.Unfollowable = ""
		t.LacksIdentity = false // the table of an adopted view has REPLICA IDENTITY FULL
	}
	return t, nil
}
