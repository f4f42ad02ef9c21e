package sqljob

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// revise submits a plan that needs no checks of its databases. It is grafted onto `earlier`, or starts without state if that is nil.
func (x *submission) revise(ctx context.Context, next, earlier *stored) error {
	x.grafts = true
	request, err := x.requestFor(ctx, next, earlier)
	if err != nil {
		return err
	}
	if err := x.node.Planned().Check(ctx, request.Spec, false); err != nil {
		return err
	}
	if err := x.start(ctx, next, request); err != nil {
		return err
	}
	x.awaitTakeOver(ctx)
	return nil
}

// planAlone plans one statement of a script.
func (x *submission) planAlone(ctx context.Context, r *holdfastv1.SubmitSqlRequest, statement int) (*stored, error) {
	request := x.planRequest(r)
	request.Only = statement
	script, err := plan.Compile(ctx, request)
	if err != nil {
		return nil, err
	}
	if !r.GetRebuild() {
		keepReading(script.Plan, x.before)
	}
	return &stored{plan: script.Plan}, nil
}

// planEach plans each result of a script alone. With `skips`, it leaves out those that are refused.
func (x *submission) planEach(ctx context.Context, r *holdfastv1.SubmitSqlRequest, skips bool) (all []*stored, _ error) {
	for _, statement := range bind.Results(r.GetText()) {
		one, err := x.planAlone(ctx, r, statement.Number)
		if err == nil {
			all = append(all, one)
		} else if !skips || !errors.As(err, new(*refusal.Error)) {
			return nil, err
		}
	}
	return all, nil
}

// graftScript replaces the plan of a changed script by one that continues its unchanged and its amended results (rules Q80 and Q110). It
// leaves the plan alone if there are none, or if anything but a materialized view would have to be built or dropped.
func (x *submission) graftScript(ctx context.Context, next, earlier *stored) error {
	if !x.mayGraft(next, earlier) {
		return nil
	}
	views, changed, err := x.compareScripts(ctx, next, earlier)
	if err != nil {
		return err
	}
	amended := &amendments{submission: x, amender: plan.Amender{Same: sameState}, base: &stored{plan: earlier.plan}}
	if changed, err = amended.apply(ctx, views, changed); err != nil {
		return err
	}
	base := &stored{plan: plan.WithBuilds(amended.base.plan)}
	omitted := slices.DeleteFunc(base.results(), func(r *planv1.Result) bool { return next.newest(r) != nil })
	touched := slices.Clone(omitted)
	for _, one := range changed {
		touched = append(touched, one.results()[0], cmp.Or(base.newest(one.results()[0]), one.results()[0]))
	}
	if len(changed) == len(views) || !keepsLogins(next, base) || slices.ContainsFunc(touched, func(r *planv1.Result) bool { return !r.Owned }) {
		return nil
	}
	if len(touched)+len(amended.effects) > 0 && !keepsLogins(next, earlier) { // output that is not yet written would get the new columns
		return errors.New("the script has both another login and other queries; submit one change after the other")
	}
	if len(amended.effects) > 0 || slices.ContainsFunc(touched, func(r *planv1.Result) bool { return base.newest(r) != nil }) {
		if err := mayEnd(ctx, x.current); err != nil { // as after a rebuild, there is no way back
			return err
		}
	}
	next.plan = amended.base.plan
	if len(touched) > 0 {
		next.plan = plan.Prune(x.graft(base.plan, changed), lists.Map(omitted, func(r *planv1.Result) string { return r.GetBuild().GetId() }))
	}
	x.grafts = true
	x.added = changed
	x.response.Warnings = append(x.response.Warnings, amended.effects...)
	return nil
}

// compareScripts plans each result alone. It also returns those that the earlier script is not known to have had.
func (x *submission) compareScripts(ctx context.Context, next, earlier *stored) (views, changed []*stored, err error) {
	var was []*stored
	if keepsLogins(next, earlier) {
		was, err = x.planEach(ctx, requestOf(x.response.Name, earlier), true)
	}
	if err == nil {
		views, err = x.planEach(ctx, x.request, false)
	}
	changed = slices.DeleteFunc(slices.Clone(views), func(one *stored) bool {
		return earlier.newest(one.results()[0]) != nil && slices.ContainsFunc(was, func(old *stored) bool { return continues(one.plan, old.plan) })
	})
	return views, changed, err
}

// keepsLogins reports whether a plan reaches each database of an earlier one in the same way.
func keepsLogins(next, earlier *stored) bool {
	return !earlier.has(func(old *planv1.Operator) bool {
		return usesDatabase(old) && !next.has(func(o *planv1.Operator) bool {
			return usesDatabase(o) && maps.Equal(connectorOf(o).GetProperties(), connectorOf(old).GetProperties())
		})
	})
}

// graft returns a plan with builds that also has some views. Each takes the place of the newest build of its name.
func (x *submission) graft(base *planv1.Plan, views []*stored) *planv1.Plan {
	return plan.Graft(base, lists.Map(views, func(one *stored) plan.Addition {
		replaced := (&stored{plan: base}).newest(one.results()[0])
		return plan.Addition{Plan: one.plan, Build: &planv1.Build{Replaces: replaced.GetBuild().GetId()}, Paged: true}
	})...)
}

// checkAdditions makes the checks of a job without state for the views that a graft adds.
func (x *submission) checkAdditions(ctx context.Context) error {
	return lists.Each(x.added, func(one *stored) error {
		defer x.closeRegistries()
		if _, err := x.checkTables(ctx, one); err != nil {
			return err
		}
		return x.checkHistory(ctx, one)
	})
}

// repeatIndependent runs the script that a job with independent views has already. It builds the views whose tables were dropped.
func (x *submission) repeatIndependent(ctx context.Context, same *stored) error {
	views, err := x.planEach(ctx, x.request, true)
	if err != nil {
		return err
	}
	x.added = slices.DeleteFunc(views, func(one *stored) bool {
		defer x.closeRegistries()
		return !x.lacksView(ctx, one, true)
	})
	next := same
	if len(x.added) > 0 {
		x.grafts = true
		next = &stored{plan: x.graft(plan.WithBuilds(same.plan), x.added), script: same.script}
	}
	if err := x.submit(ctx, next, same); err != nil || !x.response.Joined {
		return err
	}
	return x.join(ctx, same)
}
