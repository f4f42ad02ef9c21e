package sqljob

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/supervisor"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

const (
	// repairLimit bounds one attempt to plan or to submit.
	repairLimit = 20 * time.Second
	// planningShare is how long a revision plans new builds. The remaining views wait for the next one, so that the first need not wait
	// for all. That does not apply if they may fill the job, or else the speed of planning would decide which ones are recomputed.
	planningShare = 15 * time.Second
)

var (
	errDropped  = errors.New("run the job's `holdfast sql` command again to create the dropped table")
	errReplaced = errors.New("the job has been submitted again")
)

// causeOf says why a view or a script cannot be planned. The error may be nil.
func causeOf(err error) cause.Cause {
	if r, ok := errors.AsType[*refusal.Error](err); ok {
		return cause.Of(cause.Refused, strings.TrimSuffix(r.Message+"; "+r.Hint, "; ")) // a hint may quote a value
	}
	switch {
	case errors.Is(err, errDropped):
		return cause.Cause{Kind: cause.Manual, Detail: "a table of the results was dropped", Remedy: errDropped.Error()}
	case errors.As(err, new(manualRebuild)):
		return cause.Of(cause.Manual, err.Error())
	}
	return cause.Of(cause.Waiting, status.Convert(err).Message())
}

func (k *keeper) act(ctx context.Context, a supervisor.Actions) (o supervisor.Outcome) {
	var err error
	switch {
	case a.Resume:
		err = k.withSubmission(ctx, func(ctx context.Context, x *submission) error { return x.resume(ctx) })
	case a.Replan != 0:
		return k.replan(ctx, a.Replan)
	case a.Revision != nil:
		r := &revision{keeper: k, Revision: a.Revision, failures: map[supervisor.View]cause.Cause{}}
		o, err = r.run(ctx)
	}
	if err != nil {
		k.log.Warn("the job's views cannot be changed now", "err", err)
	}
	return o
}

// withSubmission gives `use` the leader's own submission of the job's script.
func (k *keeper) withSubmission(ctx context.Context, use func(context.Context, *submission) error) error {
	ctx, cancel := context.WithTimeout(ctx, repairLimit)
	defer cancel()
	request := requestOf(k.name, k.plan)
	request.RequestId = link.RandomID()
	x, err := newSubmission(ctx, k.node, request, k.name)
	if err != nil {
		return err
	}
	defer x.close()
	if x.current.GetSummary().GetJobId() != k.jobID || !x.alive() {
		return errReplaced
	}
	x.unasked = true
	return use(ctx, x)
}

func (k *keeper) replan(ctx context.Context, t supervisor.Trouble) supervisor.Outcome {
	replaced := false
	err := k.withSubmission(ctx, func(ctx context.Context, x *submission) (err error) {
		if x.lacksView(ctx, x.before, true) {
			return errDropped
		}
		replaced, err = x.repair(ctx, x.before, t)
		return err
	})
	o := supervisor.Outcome{Replanned: !errors.Is(err, errReplaced), Rebuilt: replaced && err == nil}
	if o.Rebuilt {
		k.log.Info("the job is planned again", "because", k.report.Job.Cause.String())
	}
	o.Failure = causeOf(err)
	if o.Failure.Kind == cause.Refused {
		o.Failure.Detail = "the script does not fit the database now: " + o.Failure.Detail
		o.Failure.Remedy = "the job continues once the database fits again, or when you submit a corrected script with --rebuild"
	}
	k.visitedAt = time.Time{}
	return o
}

// A revision carries out one change of a job's builds.
type revision struct {
	*keeper
	*supervisor.Revision
	// `base` is the part of the job's plan to which the revision adds.
	base      *planv1.Plan
	additions []addition
	failures  map[supervisor.View]cause.Cause
}

type addition struct {
	plan.Addition
	order supervisor.Order
	mode  string
}

func (r *revision) run(ctx context.Context) (supervisor.Outcome, error) {
	if r.Afresh && r.plan.has(readsRecords) {
		return supervisor.Outcome{Failure: causeOf(manualRebuild{checkRecomputable(r.plan)})}, nil
	}
	r.base = plan.Prune(plan.WithBuilds(r.plan.plan), r.Broken)
	if r.Afresh {
		r.base = r.plan.withoutViews()
	}
	began := time.Now()
	for _, order := range r.Orders {
		if r.Afresh || len(r.additions) == 0 || time.Since(began) < planningShare || mayFillJob(r.additions, len(r.Orders)) {
			r.add(ctx, order)
		}
	}
	next := r.withinLimits(ctx)
	if !r.Afresh && !r.hasUnusedSlot && len(r.Broken)+len(r.Ended)+len(r.additions) == 0 {
		return supervisor.Outcome{Views: r.failures}, nil
	}
	err := r.withSubmission(ctx, func(ctx context.Context, x *submission) error {
		r.node.Planned().Forget(ctx, r.name) // or each change of a view would keep a whole state
		r.log.Debug("the job's views change", "added", len(r.additions), "dropped", len(r.Broken)+len(r.Ended), "afresh", r.Afresh)
		if r.Afresh {
			x.repairs = true
			return x.revise(ctx, next, nil)
		}
		return x.revise(ctx, next, r.plan)
	})
	if errors.Is(err, errReplaced) {
		return supervisor.Outcome{}, nil
	}
	for _, a := range r.additions {
		r.failures[a.order.View] = causeOf(err)
	}
	return supervisor.Outcome{Rebuilt: r.Afresh && err == nil, Failure: causeOf(err), Views: r.failures}, err
}

// add plans a new build.
func (r *revision) add(ctx context.Context, order supervisor.Order) {
	if time.Since(r.visitedAt) > visitEvery { // planning many views takes long
		r.attendAll(ctx, nil)
		_ = r.origin.tell(ctx, true) // the next look tries again
	}
	ctx, cancel := context.WithTimeout(ctx, repairLimit)
	defer cancel()
	w := lists.Find(r.wanted, func(w pgdeclare.View) bool { return w.ID == order.View.ID })
	w.Mode = r.modeOf(w)
	if order.Excess.IsSet() {
		w.Mode = bind.Recomputed
	}
	beside := lists.Map(r.additions, func(a addition) *planv1.Plan { return a.Plan })
	a, err := r.origin.plan(ctx, w, slices.Insert(beside, 0, r.base))
	if err != nil {
		r.failures[order.View] = causeOf(err)
		return
	}
	if order.Excess.IsSet() { // all readers of the view see the reason, so it must not quote a row
		plan.Views(a.Plan)[0].Query.Reasons = []string{order.Excess.Detail}
	}
	a.Build.Replaces = order.Replaces
	a.Paged = true
	r.additions = append(r.additions, addition{a, order, w.Mode})
}

// withinLimits returns the new plan. While that is too large, its largest new view is recomputed or refused.
// Recomputing does not lower the number of views, so the last ones beyond that limit are refused first.
func (r *revision) withinLimits(ctx context.Context) *stored {
	for {
		additions := lists.Map(r.additions, func(a addition) plan.Addition { return a.Addition })
		next := &stored{plan: plan.Prune(plan.Graft(r.base, additions...), r.Ended), script: r.plan.script}
		if err := checkResultCounts(next, "drop another view, or maintain this one with a script of its own"); err != nil && len(r.additions) > 0 {
			r.failures[r.takeLast().order.View] = causeOf(err)
			continue
		}
		err := graphOf(r.settings.SpecWithoutOperators(r.name), next, uint32(r.settings.Parallelism), r.node.Link().ClusterVersion())
		if err == nil || len(r.additions) == 0 {
			return next
		}
		r.shrink(ctx, causeOf(err))
	}
}

func (r *revision) takeLast() addition {
	last := r.additions[len(r.additions)-1]
	r.additions = r.additions[:len(r.additions)-1]
	return last
}

func (r *revision) shrink(ctx context.Context, excess cause.Cause) {
	slices.SortStableFunc(r.additions, func(a, b addition) int { return len(a.Plan.Operators) - len(b.Plan.Operators) })
	largest := r.takeLast()
	if largest.mode != bind.Auto {
		r.failures[largest.order.View] = excess
		return
	}
	largest.order.Excess = cause.Of(excess.Kind, "with this view, "+excess.Detail)
	r.add(ctx, largest.order)
}
