package sqlserve

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// Plan plans a view of the last List alone, and gives its tables the replica identity that they need. `beside` has the plans
// of the job's other views.
func (s *Views) Plan(ctx context.Context, v pgdeclare.View, beside []*planv1.Plan) (plan.Addition, error) {
	db, err := pgcatalog.Over(ctx, s.Registry.Conn(), s.Database, s.Env)
	if err != nil {
		return plan.Addition{}, err
	}
	operators := lists.FlatMap(beside, (*planv1.Plan).GetOperators)
	db.AvoidOverlaps(lists.FlatMap(operators, plan.TablesOf))
	rule := postgres.Query(ctx, s.Registry.Conn(), "SELECT min(xmin::text) FROM pg_rewrite WHERE ev_class = to_regclass($1) AND ev_type = '1'", v.Definition)
	if rule.Err != nil {
		return plan.Addition{}, rule.Err
	}
	var p *planv1.Plan
	err = db.ForView(ctx, v, func(own catalog.Database) (err error) {
		p, err = s.planWithInputs(ctx, own, v)
		return err
	})
	if err == nil {
		err = pgdeclare.CheckLogin(ctx, s.Registry.Conn(), v.ID, v.Owner)
	}
	if err != nil {
		return plan.Addition{}, err
	}
	declaration := &planv1.Declaration{Id: v.ID, Token: v.Token, Owner: v.Owner}
	for _, o := range p.Operators {
		declare(o, v, declaration)
		if views := o.GetSource().GetViews(); views[v.Definition] != "" { // after a replacement, this plan continues until the next has caught up
			views[v.Definition] += catalog.RuleMark + string(rule.Rows[0][0])
		}
		if err := s.setIdentities(ctx, db, o.GetSource()); err != nil {
			return plan.Addition{}, err
		}
	}
	return plan.Addition{Plan: p, Build: &planv1.Build{Version: v.Version, Declaration: declaration}}, nil
}

// planWithInputs inlines the views that v reads, so that all change in one transaction. That must not change who runs them, or how.
func (s *Views) planWithInputs(ctx context.Context, db catalog.Database, v pgdeclare.View) (*planv1.Plan, error) {
	parts := s.withInputs(v, func(input pgdeclare.View) bool {
		return input.Problem == "" && input.Mode != bind.Recomputed && !input.IsOnDemand && input.Owner == v.Owner && maps.Equal(input.Settings, v.Settings)
	})
	only := pgcatalog.Only{Served: db, NoFiles: refusal.Unsupported(-1, "a function with the name of one that reads files", "")}
	return plan.CompileStacked(ctx, plan.Request{Database: s.Database, Catalog: only, Mode: v.Mode, Kept: s.Kept}, lists.Map(parts, statementOf))
}

// statementOf returns the statement of a view. It has no text of a user, apart from quoted names.
func statementOf(v pgdeclare.View) string {
	return fmt.Sprintf("CREATE MATERIALIZED VIEW %s AS SELECT * FROM %s;\n", postgres.QualifiedName(v.Schema, v.Name), v.Definition)
}

// declare makes an operator act as the owner of its view.
func declare(o *planv1.Operator, v pgdeclare.View, declaration *planv1.Declaration) {
	if d := o.GetDelegate(); d != nil {
		d.Declaration = declaration
	}
	for _, q := range o.GetSource().GetRecomputation().GetQueries() {
		q.Declaration = declaration
	}
	if a := o.GetSource().GetAssumptions(); a != nil { // the job has the privileges of the definition's owner, or the view has a Problem
		a.Uses = slices.DeleteFunc(a.Uses, func(use *planv1.Use) bool { return use.Relation == v.Definition })
	}
	for _, r := range o.GetGate().GetResults() { // the table has only the query's columns
		r.Key = nil
		r.Unique = false
		r.Surrogate = false
	}
}

func (s *Views) setIdentities(ctx context.Context, db *pgcatalog.Database, source *planv1.Source) error {
	keyless := lists.Filter(source.GetRelations(), func(r *planv1.Relation) bool { return r.Changes && len(r.Key) == 0 })
	return lists.Each(keyless, func(r *planv1.Relation) error {
		t, err := db.Table(ctx, r.Schema, r.Name)
		if t == nil || !t.MayGetIdentity {
			return err
		}
		if err := s.Registry.LendIdentity(ctx, t.QuotedName()); err != nil {
			return fmt.Errorf("the table %q has no primary key, and could not get REPLICA IDENTITY FULL yet: %w", r.Name, err)
		}
		return nil
	})
}
