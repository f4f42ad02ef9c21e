package sqljob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/supervisor"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

// repeatWhole runs the script that the current job has already. It repairs that job as a whole if it needs it.
func (x *submission) repeatWhole(ctx context.Context, same *stored) error {
	t := troubleOf(x.current)
	if x.lacksView(ctx, same, false) {
		t = supervisor.Diverged
	}
	if t != 0 {
		switch replaced, err := x.repair(ctx, same, t); {
		case t == supervisor.Outdated && errors.As(err, new(manualRebuild)): // the old plan may fit again
			x.warnf("the script would now have another plan, so the job may stop again; %v", err)
		case replaced || err != nil:
			return err
		}
	}
	if err := x.submit(ctx, same, same); err != nil || !x.response.Joined || !isSuspended(x.current) {
		return err
	}
	return x.resume(ctx)
}

// lacksView reports whether the table of a view is known to be missing. With `dropped`, the database must still know that it had the table.
func (x *submission) lacksView(ctx context.Context, s *stored, dropped bool) (lacks bool) {
	wasWritten := slices.ContainsFunc(x.current.GetSinks(), func(k *holdfastv1.SinkDescription) bool { return k.GetPublished() > 0 || k.GetProblem() != nil })
	_ = x.eachTable(ctx, s, func(_ *postgres.Registry, t postgres.Table) error { // the job itself reports a database that is away
		lacks = lacks || t.Owned && !t.Exists && (t.Job != "" || wasWritten && !dropped && !s.hasGrafted(t.Planned))
		return nil
	})
	return lacks
}

// hasGrafted reports whether a view was added to a running job, which may therefore have written other results before it creates that table.
func (s *stored) hasGrafted(table string) bool {
	return slices.ContainsFunc(s.results(), func(r *planv1.Result) bool {
		return plan.IsGrafted(r) && postgres.QualifiedName(r.Schema, r.Name) == table
	})
}

// manualRebuild says why a job that needs a rebuild does not get one by itself.
type manualRebuild struct{ error }

func (e manualRebuild) Error() string {
	return "the job is not rebuilt by itself, because " + e.error.Error()
}

// repair replaces the current job if a new plan or a rebuild ends its trouble, and reports whether it did.
func (x *submission) repair(ctx context.Context, old *stored, t supervisor.Trouble) (replaced bool, err error) {
	next, continued := old, old
	if t == supervisor.Diverged {
		continued = nil
	}
	if x.request.GetText() != "" {
		x.kept = old.keptViews()
		if next, err = x.compile(ctx, continued); next == nil {
			return false, err
		}
		next.script.Digest = old.script.Digest
		next.script.Settings = old.script.Settings
	}
	fits := continues(next.plan, old.plan)
	switch {
	case t != supervisor.Diverged && fits && sameSources(next, old): // a table without a key may have been replaced
		return false, x.setIdentities(ctx, next.plan)
	case t == supervisor.Stalled && slices.Equal(inputsOf(next), inputsOf(old)):
		return false, nil
	case !slices.Equal(sortedSet(next.resultNames()), sortedSet(old.resultNames())):
		return false, fmt.Errorf("its script would now write to %s; restore the search path", strings.Join(next.resultNames(), ", "))
	case t == supervisor.Diverged || !fits:
		if err := cmp.Or(checkRecomputable(next), checkModes(next, old)); err != nil {
			return false, manualRebuild{err}
		}
		old = nil
	}
	x.repairs = true
	return true, x.submit(ctx, next, old)
}

// checkModes leaves it to the user to give up an incremental view. Otherwise the middle of a migration could make it slow for good.
// A view that may be wrong is not worth keeping.
func checkModes(next, old *stored) error {
	if old.distrust() != "" {
		return nil
	}
	was := plan.Views(old.plan)
	for _, v := range plan.Views(next.plan) {
		if v.Query != nil && slices.Contains(was, plan.View{Name: v.Name}) {
			return fmt.Errorf("%s can no longer be incremental: %s. The job continues once the database fits again, "+
				"or when you submit its script with --rebuild, which lets the database recompute the view", v.Name.Name, v.Query.Reasons[0])
		}
	}
	return nil
}

// inputsOf returns the names of the tables and views that a plan reads.
func inputsOf(s *stored) (names []string) {
	for _, o := range s.operators(readsDatabase) {
		names = slices.Concat(names, connectorOf(o).GetTopics(), slices.Sorted(maps.Keys(o.GetSource().GetViews())))
		for _, r := range o.GetSource().GetRelations() {
			names = slices.AppendSeq(names, maps.Keys(r.GetPremises().GetViews()))
		}
	}
	return slices.DeleteFunc(sortedSet(names), func(name string) bool { return name == catalog.NoTables })
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// sameSources reports whether two plans assume the same of their databases.
func sameSources(a, b *stored) bool {
	return slices.EqualFunc(a.operators(readsDatabase), b.operators(readsDatabase), func(a, b *planv1.Operator) bool { return proto.Equal(a.GetSource(), b.GetSource()) })
}

// requestOf returns the request that has given a stored plan. Its text is empty if the job has not kept enough of the script.
func requestOf(name string, s *stored) *holdfastv1.SubmitSqlRequest {
	return &holdfastv1.SubmitSqlRequest{
		Name: name, Text: s.script.GetText(), Database: s.script.GetDatabase(), Directory: s.script.GetDirectory(), Settings: s.script.GetOverrides(),
	}
}
