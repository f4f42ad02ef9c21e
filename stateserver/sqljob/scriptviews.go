package sqljob

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/supervisor"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// scriptViews is the origin of the views that a script defines.
type scriptViews struct {
	k *keeper
	// `defined` has the views that can be planned alone, and `statements` their numbers. That map is nil until they are known.
	statements map[string]int
	defined    []pgdeclare.View
	// `told` has the states of the views that the database last got.
	told []string
}

// unplanned returns the views of the script that have no build.
func (s *scriptViews) unplanned(ctx context.Context, registry *postgres.Registry) ([]pgdeclare.View, error) {
	if s.statements == nil {
		schema, err := registry.Schema(ctx)
		if err != nil {
			return nil, err
		}
		s.statements = map[string]int{}
		for _, statement := range s.k.plan.statements() {
			v := viewNamed(cmp.Or(statement.Schema, schema), statement.Name)
			s.defined = append(s.defined, v)
			s.statements[v.ID] = statement.Number
		}
	}
	return slices.DeleteFunc(slices.Clone(s.defined), func(v pgdeclare.View) bool { return s.k.plan.writes(v.ID) }), nil
}

func (s *scriptViews) claim(ctx context.Context, registry *postgres.Registry, owner *postgres.Owner) error {
	views, err := s.unplanned(ctx, registry)
	for _, w := range views {
		owner.Results = append(slices.Clip(owner.Results), &planv1.Result{Schema: w.Schema, Name: w.Name, Owned: true})
	}
	return err
}

func (s *scriptViews) read(ctx context.Context, registry *postgres.Registry) error {
	return s.k.readProgress(ctx, registry, func() (bool, error) {
		views, err := s.unplanned(ctx, registry)
		s.k.wanted = append(viewsOf(s.k.builds), views...)
		return true, err
	})
}

// observe has nothing to add, because the sink reports a database that is away.
func (*scriptViews) observe(*supervisor.Observation) {}

// `follows` returns nothing, because the views of a script inline each other.
func (*scriptViews) follows(build) []string { return nil }

// `plan` refuses a view that would lose rows by being built again.
func (s *scriptViews) plan(ctx context.Context, v pgdeclare.View, _ []*planv1.Plan) (a plan.Addition, err error) {
	if s.statements[v.ID] == 0 {
		return a, manualRebuild{errors.New("its script would now write to another schema; restore the search path")}
	}
	err = s.k.withSubmission(ctx, func(ctx context.Context, x *submission) error {
		x.repairs = true
		x.kept = s.k.keptOf(v)
		one, err := x.planAlone(ctx, x.request, s.statements[v.ID])
		if err != nil {
			return err
		}
		if x.lacksView(ctx, one, true) {
			return errDropped
		}
		if err := checkRecomputable(one); err != nil {
			return manualRebuild{err}
		}
		a = plan.Addition{Plan: one.plan, Build: &planv1.Build{}}
		return x.setIdentities(ctx, one.plan)
	})
	return a, err
}

func (s *scriptViews) tell(ctx context.Context, visits bool) error {
	states := lists.Map(s.k.report.Views, func(v supervisor.ViewReport) string { return v.State })
	if visits || !slices.Equal(states, s.told) {
		s.told = states
		s.k.tellOwners(ctx, s.k.report.Views)
	}
	return nil
}

// tend does nothing, because a script has a checkpoint in each interval.
func (*scriptViews) tend(context.Context, bool) {}

func (s *scriptViews) rest(ctx context.Context) {
	pause := lookEvery
	if s.k.report.Job.State == cause.Current {
		pause = time.Second
	}
	_ = backoff.Sleep(ctx, pause) // the keeper ends with ctx
}
