package sqljob

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// amendments changes the results of a stored plan in place, where building them again would lose history (rule Q110).
type amendments struct {
	*submission
	amender plan.Amender
	base    *stored
	// `effects` has a warning for each result whose query has changed.
	effects []string
}

func sameState(a, b *planv1.Operator) bool {
	return continues(&planv1.Plan{Operators: []*planv1.Operator{a}}, &planv1.Plan{Operators: []*planv1.Operator{b}})
}

func readsRecords(o *planv1.Operator) bool {
	return o.GetSource().GetConnector() != nil && !usesDatabase(o)
}

// apply takes the plan of each result of a script, and those that may have changed. It returns the ones that need a new build.
func (a *amendments) apply(ctx context.Context, views, suspects []*stored) (unbuilt []*stored, _ error) {
	if !a.base.has(readsRecords) {
		return suspects, nil
	}
	changed := slices.DeleteFunc(slices.Clone(views), func(one *stored) bool { return a.keep(one, !slices.Contains(suspects, one)) })
	for _, one := range changed {
		amended, err := a.amend(ctx, one)
		if err != nil {
			return nil, err
		}
		if !amended {
			unbuilt = append(unbuilt, one)
		}
	}
	return unbuilt, nil
}

// keep reports whether a result has the same query as before. If so, it takes over the options on which no state depends.
func (a *amendments) keep(one *stored, isSame bool) bool {
	isDirect := one.plan.Operators[len(one.plan.Operators)-1].GetGate().GetDirect()
	careful := plan.Amender{Same: sameState, Settled: a.base.results()}
	switch amended, err := careful.Amend(a.base.plan, one.plan); {
	case err == nil && (len(amended.Effects) == 0 || isSame && isDirect):
		a.base.plan = amended.Plan
	case !isSame:
		return false
	}
	a.amender.Settled = append(a.amender.Settled, one.results()[0])
	return true
}

// amend reports false if a result is new, or can be built again.
func (a *amendments) amend(ctx context.Context, one *stored) (bool, error) {
	r := one.results()[0]
	if a.base.newest(r) == nil || !one.has(readsRecords) || a.request.GetAcceptLoss() {
		return false, nil
	}
	consents, because := a.request.GetSettings()[keepHistoryKey] == "true", ""
	if !consents {
		losses, err := a.losses(ctx, one)
		if len(losses) == 0 || err != nil {
			return false, err
		}
		because = fmt.Sprintf("%s, so %s cannot be computed again. ", losses[0], r.Name)
	}
	const otherwise = "give the new query another view, or replace the results with --rebuild --accept-loss"
	amended, sharedErr := a.amender.Amend(a.base.plan, one.plan)
	alone, err := plan.Amender{Same: sameState}.Amend(a.before.plan, one.plan) // its effects include those of shared operators
	switch err := cmp.Or(err, sharedErr); {
	case err != nil:
		return false, fmt.Errorf("%sThe state of %s does not fit the new query: %w. You can %s", because, r.Name, err, otherwise)
	case alone.Caveat != "" && !consents:
		return false, fmt.Errorf("%sIt can continue with its rows, but %s. Accept that with --keep-history, %s", because, alone.Caveat, otherwise)
	}
	if err := a.checkBacklog(ctx, r); err != nil {
		return false, err
	}
	a.base.plan = amended.Plan
	a.amender.Settled = append(a.amender.Settled, r)
	a.effects = append(a.effects, strings.Join(append([]string{r.Name + " keeps its history, and continues with the new query"}, alone.Effects...), "; "))
	return true, nil
}
