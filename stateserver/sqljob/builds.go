package sqljob

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/supervisor"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file has all that depends on how a job keeps its views: with one token or with builds, and together or independently.

// buildGate returns the gate whose results have builds, or nil. `s` may be nil.
func (s *stored) buildGate() *planv1.Operator {
	return lists.Last(s.operators(func(o *planv1.Operator) bool { return o.GetGate().GetSeries() != "" }))
}

func (s *stored) independent() bool { return s.buildGate().GetGate().GetIndependent() }

// replacesAlone reports whether a build may have wrong rows, and can be replaced without the job's other views.
func (s *stored) replacesAlone(b build) bool { return b.isDistrusted() && s.independent() }

// continueBuilds completes the submission of a plan that may have lost operators. Such a plan fits only the generation that it comes from.
func (x *submission) continueBuilds(request *holdfastv1.SubmitRequest, next, earlier *stored) {
	if earlier == nil || !x.grafts && next.buildGate() == nil {
		return
	}
	if x.alive() && !x.current.GetLocked() { // naming the generation would pass a lock
		request.ReplacesGeneration = x.current.GetSummary().GetGeneration()
	}
	kept := map[string]bool{}
	for _, o := range request.Spec.Operators {
		kept[o.Uid] = true
		o.MaxParallelism = earlier.keyGroups
	}
	for _, o := range earlier.plan.Operators {
		if !kept[o.Uid] {
			request.DroppedStates = append(request.DroppedStates, o.Uid+"/*")
		}
	}
}

// planIndependent gives each view of a script a build of its own, if the settings ask for that.
func (x *submission) planIndependent(ctx context.Context, next *stored, given jobSettings) error {
	if !given.independent {
		return nil
	}
	if slices.ContainsFunc(next.results(), func(r *planv1.Result) bool { return !r.Owned }) {
		return fmt.Errorf("with %s, all results must be materialized views", independentKey)
	}
	views, err := x.planEach(ctx, x.request, false)
	next.plan = x.graft(plan.NoViews(x.request.GetDatabase(), false), views)
	if err == nil && next.script.Text == "" {
		return fmt.Errorf("with %s, the job must store its script, but this one is too long or has a secret", independentKey)
	}
	return err
}

func (x *submission) mayGraft(next, earlier *stored) bool {
	if earlier == nil || earlier != x.before || continues(next.plan, earlier.plan) {
		return false
	}
	return troubleOf(x.current) == 0 && !next.bounded() && !earlier.bounded() && next.independent() == earlier.independent() && next.terminal() == nil
}

// wasOvertaken reports whether the leader has changed the job's builds during the submission.
func (x *submission) wasOvertaken(ctx context.Context) bool {
	if x.before.buildGate() == nil {
		return false
	}
	now, _ := x.node.Planned().Describe(ctx, x.response.Name) // the submission has an error already
	return now != nil && now.GetSummary().GetJobId() != x.current.GetSummary().GetJobId()
}

// checkBacklog refuses to amend an independent view while rows with its old columns wait in the database.
func (a *amendments) checkBacklog(ctx context.Context, r *planv1.Result) error {
	if !a.before.independent() {
		return nil
	}
	gate := a.before.buildGate()
	registry, err := a.registry(ctx, a.before, gate)
	if err != nil {
		return err
	}
	progress, err := registry.Progress(ctx, gate.GetGate().GetSeries())
	if progress[a.before.newest(r).GetBuild().GetId()].Locked {
		return fmt.Errorf("changes of %s wait for a lock on its table; submit the script again when they are written", r.Name)
	}
	return err
}

// repeat runs the script that the current job has already.
func (x *submission) repeat(ctx context.Context, same *stored) error {
	if same.independent() {
		return x.repeatIndependent(ctx, same)
	}
	return x.repeatWhole(ctx, same)
}

// needsFewKeyGroups reports whether a job has many states, or may get them while it runs.
func (s *stored) needsFewKeyGroups(states int) bool {
	return states*defaultKeyGroups > coordinator.MaxTables || s.independent()
}

// statements returns the views of a script that the leader may build one by one.
func (s *stored) statements() []bind.Statement {
	if !s.independent() {
		return nil
	}
	return bind.Results(s.script.GetText())
}

// hasConnectionsOf reports whether two generations, which may be nil, have the same script and the same gate.
func (s *stored) hasConnectionsOf(other *stored) bool {
	return s.independent() && other.independent() && s.script.GetDigest() == other.script.GetDigest()
}

// observeBuilds reads the wanted views and the progress of their builds. A first plan has no progress of its own.
func (k *keeper) observeBuilds(ctx context.Context, d *holdfastv1.JobDescription, seen *supervisor.Observation) {
	seen.Together = !k.plan.independent()
	if seen.Together { // otherwise each doubt has become the problem of a build
		seen.Doubt = cause.Of(cause.Changed, cmp.Or(strings.Join(k.findings.Doubts, "; "), k.distrust))
	}
	if gate := k.plan.buildGate(); gate != nil {
		isFresh := k.readBuilds(ctx, gate)
		seen.IsUnread = !k.isRead
		seen.MayRevise = isFresh && !hasCandidate(d) && (k.findings.Rival == nil || len(k.wanted) == 0) // a displaced job only drops views
	}
	rows := k.rows
	if seen.Trouble == supervisor.Diverged {
		rows = nil
	}
	seen.Position = k.rows[""].LSN
	seen.CommittedAt = k.rows[""].CommittedAt
	seen.Builds = k.describeBuilds(d, rows)
}

// settle forgets the earlier generation of a job with builds once this one has written. It frees that generation's state only if
// a rollback to it would be refused anyway.
func (k *keeper) settle(ctx context.Context, d *holdfastv1.JobDescription) {
	if k.plan.buildGate() != nil && k.report.HasSettled && !k.hasSettled && !hasCandidate(d) {
		k.hasSettled = true
		k.node.Planned().Forget(ctx, k.name)
		k.hasUnusedSlot = k.keepsUnusedSlot(d)
		k.hasNoWayBack = k.service.CheckRollback(k.previousSpec(), d.GetSpec()) != nil
	}
	if k.hasNoWayBack {
		k.node.Planned().EndRollback(ctx, k.jobID)
	}
}

// previousSpec returns the specification of the generation that the active one has replaced, or nil.
func (k *keeper) previousSpec() *holdfastv1.JobSpec {
	return fromView(k.node, func(view *coordinator.View) *holdfastv1.JobSpec {
		return proto.CloneOf(view.JobRecord(view.JobRecord(k.jobID).GetReplacesJobId()).GetSpec())
	})
}
