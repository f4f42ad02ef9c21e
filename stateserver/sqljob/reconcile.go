package sqljob

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// A revision is one change of a job's builds, which its leader makes by itself (rule Q85).
type revision struct {
	*supervisor
	// `broken` has the builds whose tables no new build may share, and `ended` the others that go.
	broken, ended []string
	additions     []addition
	// `afresh` is set if no state can be continued.
	afresh bool
}

type addition struct {
	plan.Addition
	view pgdeclare.View
}

// planningShare is how long a revision plans new builds. The remaining views wait for the next one, so that the first need not wait for all.
const planningShare = 15 * time.Second

// reconcile gives each wanted view one working build, and drops all others.
func (v *supervisor) reconcile(ctx context.Context, d *holdfastv1.JobDescription, registry *postgres.Registry) {
	if hasCandidate(d) || time.Now().Before(v.nextRevision) {
		return
	}
	v.tidy(ctx, registry)
	if !v.hasSettled && v.progress.written > v.progress.impeded {
		v.hasSettled = true
		v.node.Planned().Forget(ctx, v.name)
		v.unusedSlot = v.keepsUnusedSlot(d)
	}
	r := &revision{supervisor: v, afresh: v.plan.independent() && troubleOf(d) == diverged}
	isWanted := map[string]bool{}
	began := time.Now()
	for i, w := range v.wanted {
		isWanted[w.ID] = w.Problem == ""
		hasTime := r.afresh || len(r.additions) == 0 || time.Since(began) < planningShare
		if w.Problem == "" && r.needsBuild(w, v.states[i], d) && hasTime {
			r.add(ctx, w)
		}
	}
	maps.DeleteFunc(v.setbacks, func(id string, _ *setback) bool { return !isWanted[id] })
	for id, p := range v.views {
		if !isWanted[id] && v.plan.serves() {
			r.drop(p.builds, d)
		}
	}
	if !r.afresh && len(r.broken)+len(r.ended)+len(r.additions) == 0 && !v.unusedSlot {
		return
	}
	if err := r.submit(ctx); err != nil {
		v.log.Warn("the job's views cannot be changed now", "err", err)
		v.nextRevision = time.Now().Add(visitEvery)
		for _, a := range r.additions {
			v.setbackOf(a.view).refuse(err)
		}
	}
}

func hasCandidate(d *holdfastv1.JobDescription) bool {
	return slices.ContainsFunc(d.GetGenerations(), func(g *holdfastv1.Generation) bool {
		return g.GetStatus() == holdfastv1.GenerationStatus_GENERATION_STATUS_CANDIDATE
	})
}

// keepsUnusedSlot reports whether the previous generation has a slot that this one lacks. Only another take-over releases it.
func (v *supervisor) keepsUnusedSlot(d *holdfastv1.JobDescription) (keeps bool) {
	isUnused := func(old *holdfastv1.Operator) bool {
		return !slices.ContainsFunc(d.GetSpec().GetOperators(), func(o *holdfastv1.Operator) bool {
			return o.Uid == old.Uid && traits.OfSource(o.GetSource()).GetHoldsSlot()
		})
	}
	v.node.Link().Read(func(view *coordinator.View, _ *keyed.Store) {
		keeps = slices.ContainsFunc(view.SlotHolders(), func(h coordinator.SlotHolder) bool {
			return view.JobRecord(h.JobID).GetReplacedByJobId() == v.jobID && !h.Released && slices.ContainsFunc(h.Sources, isUnused)
		})
	})
	return keeps
}

// breakage says why a build cannot continue although its table takes rows, or returns "".
func (r *revision) breakage(id string, d *holdfastv1.JobDescription) string {
	if _, why, blamed := strings.Cut(d.GetReason().GetMessage(), relational.Blame(id)); blamed && isSuspended(d) {
		why, _, _ = strings.Cut(why, "; once that is fixed")
		return why
	}
	if hold := r.rows[id].Hold; strings.HasPrefix(hold, tuple.Outdated) {
		return hold
	}
	return ""
}

func (r *revision) drop(builds []*planv1.Result, d *holdfastv1.JobDescription) {
	for _, id := range idsOf(builds) {
		if r.breakage(id, d) != "" {
			r.broken = append(r.broken, id)
		} else {
			r.ended = append(r.ended, id)
		}
	}
}

// needsBuild drops the builds of a view that are of no more use, and reports whether to make a new one now.
func (r *revision) needsBuild(w pgdeclare.View, state viewState, d *holdfastv1.JobDescription) bool {
	p := r.views[w.ID]
	row := r.rows[p.newest.GetId()]
	cause := cmp.Or(r.breakage(p.newest.GetId(), d), row.Problem)
	if p.fits(w) && cause != "" {
		r.setbackOf(w).lose(p.newest.Id, cause, isSuspended(d))
	}
	isLost := row.Problem != "" && r.setbackOf(w).isDue()
	for _, b := range p.builds {
		isReplaced := b.Build != p.newest && row.HasReleased()
		if isReplaced || r.plan.independent() && (isLost || r.breakage(b.Build.Id, d) != "" || b.Build.Declaration.GetToken() != w.Token) {
			r.drop([]*planv1.Result{b}, d)
		}
	}
	switch {
	case !r.plan.independent():
		return false
	case r.afresh:
		return true
	case p.fits(w) && cause == "":
		if state.State == jobview.Current {
			delete(r.setbacks, w.ID)
		}
		return false
	}
	return r.setbackOf(w).isDue()
}

// add plans a new build. The view's other builds maintain the table meanwhile.
func (r *revision) add(ctx context.Context, w pgdeclare.View) {
	if time.Since(r.visitedAt) > visitEvery { // planning many views takes long
		r.visit(ctx, r.reported, "")
	}
	if r.declarer == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, repairLimit)
	defer cancel()
	if w.Mode == bind.Auto {
		w.Mode = cmp.Or(r.plan.script.GetOverrides()[bind.ModeSetting], w.Mode)
	}
	a, err := r.declarer.Plan(ctx, w)
	if err == nil && r.plan.serves() {
		a.Build.NotBefore, err = r.endOfLog(ctx)
	}
	kept := slices.DeleteFunc(idsOf(r.views[w.ID].builds), func(id string) bool { return slices.Contains(r.broken, id) || slices.Contains(r.ended, id) })
	if err != nil {
		r.setbackOf(w).refuse(err)
		if errors.As(err, new(*refusal.Error)) {
			r.ended = append(r.ended, kept...)
		}
		return
	}
	if len(kept) > 0 && !r.afresh {
		a.Build.Replaces = kept[len(kept)-1]
	}
	if b := r.setbackOf(w); b.lost == "" {
		b.cause = ""
	}
	r.additions = append(r.additions, addition{a, w})
}

func (r *revision) submit(ctx context.Context) error {
	next := r.withinLimits(ctx)
	if next == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, repairLimit)
	defer cancel()
	x, err := r.submission(ctx)
	if x == nil {
		return err
	}
	defer x.close()
	r.node.Planned().Forget(ctx, r.name) // or each change of a view would keep a whole state
	r.log.Debug("the job's views change", "added", len(r.additions), "dropped", len(r.broken)+len(r.ended), "afresh", r.afresh)
	if r.afresh {
		x.repairs = true
		return x.revise(ctx, next, nil)
	}
	return x.revise(ctx, next, r.plan)
}

// withinLimits returns the new plan. While that is too large, its largest new view is recomputed or refused. The result is nil if no
// change remains.
func (r *revision) withinLimits(ctx context.Context) *stored {
	base := plan.Prune(plan.WithBuilds(r.plan.plan), r.broken)
	if r.afresh {
		base = plan.NoViews(r.plan.script.GetDatabase(), r.plan.serves())
	}
	for {
		var additions []plan.Addition
		for _, a := range r.additions {
			additions = append(additions, a.Addition)
		}
		next := &stored{plan: plan.Prune(plan.Graft(base, additions...), r.ended), script: r.plan.script}
		err := graphOf(r.settings.SpecWithoutOperators(r.name), next, uint32(r.settings.Parallelism), r.node.Link().ClusterVersion())
		if err == nil || len(r.additions) == 0 {
			return next
		}
		r.shrink(ctx, err)
		if !r.afresh && len(r.broken)+len(r.ended)+len(r.additions) == 0 {
			return nil
		}
	}
}

func (r *revision) shrink(ctx context.Context, excess error) {
	slices.SortStableFunc(r.additions, func(a, b addition) int { return len(a.Plan.Operators) - len(b.Plan.Operators) })
	last := len(r.additions) - 1
	w := r.additions[last].view
	r.additions = r.additions[:last]
	if w.Mode != bind.Auto {
		r.setbackOf(w).refuse(excess)
		return
	}
	w.Mode = bind.Recomputed
	r.add(ctx, w)
	for _, a := range r.additions[last:] {
		plan.Views(a.Plan)[0].Query.Reasons = []string{"with this view, " + causeOf(excess)}
	}
}

// causeOf says in one line why a view cannot be planned.
func causeOf(err error) string {
	if r, ok := errors.AsType[*refusal.Error](err); ok {
		return strings.TrimSuffix(r.Message+"; "+r.Hint, "; ")
	}
	return status.Convert(err).Message()
}
