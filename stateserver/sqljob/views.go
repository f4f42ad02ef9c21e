package sqljob

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// A build is one computation of a materialized view.
type build struct {
	*planv1.Build
	result *planv1.Result
	// `view` is the view as it was when the build was planned.
	view pgdeclare.View
	mode plan.View
	// `premises` is nil for a build of a job's first plan.
	premises *planv1.Premises
	// `parts` has the operators whose rows reach the result.
	parts []*planv1.Operator
}

func (b build) table() string { return postgres.QualifiedName(b.result.Schema, b.result.Name) }

// `builds` returns the builds of a plan's views, oldest first. Only here are the plans of all releases brought into one form: a first
// plan stores no builds, so each of its views gets one with the name of its table as the id.
func (s *stored) builds() (all []build) {
	premises := map[string]*planv1.Premises{}
	for _, o := range s.operators(readsDatabase) {
		for _, r := range o.GetSource().GetRelations() {
			premises[r.Id] = r.Premises
		}
	}
	for _, gate := range s.operators(writesDatabase) {
		for side, r := range gate.GetGate().GetResults() {
			if !r.Owned {
				continue
			}
			b := build{result: r, view: viewNamed(r.Schema, r.Name), mode: plan.ViewOf(s.plan, r), parts: partsBefore(s.plan, gate, side)}
			b.Build = cmp.Or(r.Build, &planv1.Build{Id: b.table(), Inherited: true})
			b.view.ID = cmp.Or(b.Declaration.GetId(), b.view.ID)
			b.view.Version = b.Version
			b.view.Token = b.Declaration.GetToken()
			b.premises = premises[b.Id]
			all = append(all, b)
		}
	}
	return all
}

// viewNamed returns a view of a script, whose id is its quoted name.
func viewNamed(schema, name string) pgdeclare.View {
	return pgdeclare.View{ID: postgres.QualifiedName(schema, name), Schema: schema, Name: name}
}

// viewsOf returns each view of some builds once.
func viewsOf(builds []build) []pgdeclare.View {
	first := lists.Filter(builds, func(b build) bool { return b.Replaces == "" })
	return lists.Map(first, func(b build) pgdeclare.View { return b.view })
}

// buildWith returns the build with an id, or nil.
func (k *keeper) buildWith(id string) *build {
	return lists.Pointer(k.builds, func(b build) bool { return b.Id == id })
}

// readBuilds reports whether it has brought the wanted views and the progress of their builds up to date.
func (k *keeper) readBuilds(ctx context.Context, gate *planv1.Operator) bool {
	registry := k.registries[gate.Uid]
	if registry == nil || k.findings.Restoring {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	if err := k.origin.read(ctx, registry); err != nil {
		k.log.Debug("the state of the views is not known", "err", err)
		k.hangUp(gate.Uid)
		return false
	}
	k.isRead = true
	return true
}

// readProgress reads the progress of the builds, and then calls `list`, unless the log shows that nothing can have changed. `list`
// reports whether it has looked at all definitions.
func (k *keeper) readProgress(ctx context.Context, registry *postgres.Registry, list func() (bool, error)) (err error) {
	previous := k.pulse
	if k.pulse, err = registry.Pulse(ctx); err != nil || k.pulse == k.read {
		return err
	}
	if k.rows, err = registry.Progress(ctx, k.plan.buildGate().GetGate().GetSeries()); err != nil {
		return err
	}
	locked := lists.Filter(k.builds, func(b build) bool { return k.rows[b.Id].Locked })
	k.lockHolders, _ = registry.LockHolders(ctx, lists.Map(locked, build.table)) // the cause is true without them
	isComplete, err := list()
	if isComplete && err == nil {
		k.read = previous // a commit is in the log before it is visible, so one more look follows
	}
	return err
}

// keepsUnusedSlot reports whether the previous generation has a slot that this one lacks. Only another take-over releases it.
func (k *keeper) keepsUnusedSlot(d *holdfastv1.JobDescription) bool {
	isUnused := func(old *holdfastv1.Operator) bool {
		return !slices.ContainsFunc(d.GetSpec().GetOperators(), func(o *holdfastv1.Operator) bool {
			return o.Uid == old.Uid && traits.OfSource(o.GetSource()).GetHoldsSlot()
		})
	}
	return fromView(k.node, func(view *coordinator.View) bool {
		return slices.ContainsFunc(view.SlotHolders(), func(h coordinator.SlotHolder) bool {
			return view.JobRecord(h.JobID).GetReplacedByJobId() == k.jobID && !h.Released && slices.ContainsFunc(h.Sources, isUnused)
		})
	})
}
