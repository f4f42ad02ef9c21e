package sqlsource

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
)

// CheckDefinitions implements [capture.Consumer].
func (r *consumer) CheckDefinitions(ctx context.Context, tables []*capture.Table) error {
	if r.Separate && tables != nil {
		if err := r.postponeLocked(ctx, tables); err != nil {
			return err
		}
	}
	if r.rules.defersChecks && tables != nil { // a check precedes the first Open anyway
		r.usesCheckedAt = time.Now()
		return nil
	}
	for _, t := range tables {
		if r.Spec.SQL.GetSource().GetAssumptions() != nil || planOf(t).Id != "" || planOf(t).watched {
			continue
		}
		if err := tableOf(t).checkOlderPlan(r.FormerShape(t)); err != nil {
			return err
		}
	}
	if err := r.checkViews(ctx); err != nil {
		return err
	}
	return r.checkUses(ctx)
}

// checkUses checks the names in the query. The fingerprint does not cover them all, so this also runs once in each catalog.interval.
func (r *consumer) checkUses(ctx context.Context) error {
	r.usesCheckedAt = time.Now()
	return r.rules.checkPremises(r, func(p premises) error { return p.checkUses(ctx, r.DB, r.Spec.Topics) })
}

// NoteTable implements [capture.Consumer]. A SQL job has no advice to give.
func (*consumer) NoteTable(*capture.Table) {}

// checkViews reads the inlined views, and checks them. The session must not be in a transaction.
func (r *consumer) checkViews(ctx context.Context) error {
	clear(r.unchecked)
	defer func() { r.viewsCheckedAt = time.Now() }()
	found := inlinedViews{}
	if err := found.read(ctx, r.DB, r.rules.premises.viewNames(), r.rules.viewLocks); err != nil {
		return err
	}
	return r.rules.checkPremises(r, func(p premises) error { return p.compareViews(found, r.Database.Place()) })
}

// checkTogether runs a check once for all views, so a failure concerns the whole job.
func (r *consumer) checkTogether(check func(premises) error) error { return check(r.rules.premises) }

// checkApart is like checkTogether, but holds only the relations for which the check fails.
func (r *consumer) checkApart(check func(premises) error) error {
	if err := r.checkTogether(check); !capture.StopsJob(err) && !errors.As(err, new(capture.Waiting)) {
		return err
	}
	plan := r.Spec.SQL.GetSource()
	for i, relation := range plan.Relations {
		if relation.Premises == nil || r.outdated[i] != "" {
			continue
		}
		switch err := check(premises{relation.Premises.Views, relation.Premises.Assumptions}); {
		case capture.StopsJob(err):
			r.outdated[i] = r.rules.hold(err).Encode()
		case errors.As(err, new(capture.Waiting)):
			r.unchecked[i] = err.Error()
		case err != nil:
			return err
		}
	}
	r.rules.premises = premisesOf(plan, r.outdated)
	return nil
}
