package sqljob

import (
	"context"
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// formerRequests returns the other ways in which a job's script may have been planned, beginning with the closest (rule Q115).
func formerRequests(r plan.Request) []plan.Request {
	modes, joins, inferred, released := r, r, r, r
	modes.FormerModes = true
	joins.FormerPlan = true
	inferred.FormerInference = !r.FormerInference
	released.FormerPlan = true
	released.FormerValues = true
	released.FormerInference = r.FormerEdition
	if !r.FormerEdition {
		return []plan.Request{modes, joins, released}
	}
	inferredModes := inferred
	inferredModes.FormerModes = true
	return []plan.Request{modes, joins, inferred, inferredModes, released}
}

// compileFitting plans a script, and does so as an earlier release did if only that fits the job's state (rule Q115). `fits` is nil
// if there is no state.
func compileFitting(ctx context.Context, r plan.Request, fits func(*planv1.Plan) bool) (*plan.Script, error) {
	script, err := plan.Compile(ctx, r)
	switch {
	case fits == nil, err != nil && !errors.As(err, new(*refusal.Error)):
		return script, err
	case err == nil && (script.Plan == nil || script.Explain || fits(script.Plan)):
		return script, nil
	}
	for _, other := range formerRequests(r) {
		if former, err := plan.Compile(ctx, other); err == nil && former.Plan != nil && fits(former.Plan) {
			return former, nil
		}
	}
	return script, err
}

// hasFormerMode reports whether a view is recomputed by the rules of release 0.5.0.
func hasFormerMode(v plan.View) bool { return v.Query != nil && !v.Query.WiderRules }

// keepsMode reports whether the next build of a view must be planned by the rules of release 0.5.0 (rule Q133).
func (k *keeper) keepsMode(v pgdeclare.View) bool {
	isFormer := func(b build) bool { return b.view.ID == v.ID && b.view.Version == v.Version && hasFormerMode(b.mode) }
	return v.Mode != bind.Incremental && slices.ContainsFunc(k.builds, isFormer)
}

// compileKeepingModes is compile for a repair of the plan `old`. It changes the mode of no view, if that is possible (rule Q133).
func (x *submission) compileKeepingModes(ctx context.Context, old, earlier *stored) (*stored, error) {
	if slices.ContainsFunc(plan.Views(old.plan), hasFormerMode) {
		x.keepsModes = true
		next, err := x.compile(ctx, earlier)
		x.keepsModes = false
		needsWiderRules := errors.As(err, new(*refusal.Error)) || next != nil && checkModes(next, old) != nil
		if !needsWiderRules {
			return next, err
		}
	}
	return x.compile(ctx, earlier)
}

// closestPlans returns the plan with which each view of a script would amend `base`. That is the plan of an earlier release if it changes less.
func closestPlans(ctx context.Context, r plan.Request, base *stored, views []*stored) map[*stored]*planv1.Plan {
	closest := map[*stored]*planv1.Plan{}
	for i, statement := range bind.Results(r.Text) {
		one := views[i]
		closest[one] = one.plan
		r.Only = statement.Number
		others := formerRequests(r)
		if !base.hasFormerEdition() { // the job is not older than release 0.5.0
			others = others[:1]
		}
		for _, other := range others {
			if former, err := plan.Compile(ctx, other); err == nil && changesLess(base.plan, former.Plan, closest[one]) {
				closest[one] = former.Plan
			}
		}
	}
	return closest
}

// changesLess reports whether a view's plan can amend `base`, while another one cannot, or has more effects.
func changesLess(base, view, other *planv1.Plan) bool {
	amender := plan.Amender{Same: sameState}
	withView, err := amender.Amend(base, view)
	if err != nil {
		return false
	}
	withOther, err := amender.Amend(base, other)
	return err != nil || len(withView.Effects) < len(withOther.Effects)
}
