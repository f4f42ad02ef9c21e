package sqljob

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// A declarer says which views a job should have.
type declarer interface {
	List(ctx context.Context) ([]pgdeclare.View, error)
	Plan(ctx context.Context, v pgdeclare.View) (plan.Addition, error)
	// Follows returns the ids of the views whose tables a build reads.
	Follows(v pgdeclare.View, premises *planv1.Premises) []string
	Report(ctx context.Context, all []pgdeclare.Status) error
}

// scriptViews implements declarer for a script. The id of a view is its quoted name.
type scriptViews struct {
	job      *supervisor
	registry *postgres.Registry
	views    []pgdeclare.View
	// `statements` has the number of each independent view's statement.
	statements map[string]int
}

// List implements declarer.
func (s *scriptViews) List(ctx context.Context) ([]pgdeclare.View, error) {
	if s.views != nil {
		return s.views, nil
	}
	if !s.job.plan.independent() {
		s.views = plannedViews(s.job.plan.buildGate().GetGate().GetResults())
		return s.views, nil
	}
	schema, err := s.registry.Schema(ctx)
	if err != nil {
		return nil, err
	}
	s.statements = map[string]int{}
	for _, statement := range bind.Results(s.job.plan.script.GetText()) {
		v := viewNamed(cmp.Or(statement.Schema, schema), statement.Name)
		s.views = append(s.views, v)
		s.statements[v.ID] = statement.Number
	}
	return s.views, nil
}

func viewNamed(schema, name string) pgdeclare.View {
	return pgdeclare.View{ID: postgres.QualifiedName(schema, name), Schema: schema, Name: name}
}

func plannedViews(results []*planv1.Result) (all []pgdeclare.View) {
	for _, r := range results {
		if r.Owned && r.GetBuild().GetReplaces() == "" {
			v := viewNamed(r.Schema, r.Name)
			v.ID = viewID(r)
			all = append(all, v)
		}
	}
	return all
}

func viewID(r *planv1.Result) string {
	return cmp.Or(r.GetBuild().GetDeclaration().GetId(), postgres.QualifiedName(r.Schema, r.Name))
}

// Plan implements declarer. It refuses a view that would lose rows by being built again.
func (s *scriptViews) Plan(ctx context.Context, v pgdeclare.View) (plan.Addition, error) {
	x, err := s.job.submission(ctx)
	if x == nil {
		return plan.Addition{}, cmp.Or(err, errReplaced)
	}
	defer x.close()
	x.repairs = true
	one, err := x.planAlone(ctx, x.request, s.statements[v.ID])
	if err != nil {
		return plan.Addition{}, err
	}
	if x.lacksView(ctx, one, true) {
		return plan.Addition{}, errDropped
	}
	if err := cmp.Or(checkRecomputable(one), x.checkHistory(ctx, one)); err != nil {
		return plan.Addition{}, manualRebuild{err}
	}
	return plan.Addition{Plan: one.plan, Build: &planv1.Build{}}, x.setIdentities(ctx, one.plan)
}

// Follows implements declarer. The views of a script inline each other.
func (*scriptViews) Follows(pgdeclare.View, *planv1.Premises) []string { return nil }

// Report implements declarer. The supervisor's next visit writes the states.
func (s *scriptViews) Report(context.Context, []pgdeclare.Status) error {
	s.job.visitedAt = time.Time{}
	return nil
}
