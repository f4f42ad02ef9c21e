package sqljob

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/internal/sql/supervisor"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// observe reads the progress of the builds, and adds all that the description and the last visit say.
func (k *keeper) observe(ctx context.Context, d *holdfastv1.JobDescription) supervisor.Observation {
	checkpoint := d.GetSummary().GetLatestCompletedCheckpoint()
	seen := supervisor.Observation{
		Script: k.plan.script.GetDigest(), Generation: k.jobID, Outcome: k.outcome,
		Interval: k.settings.interval(), IdleInterval: time.Duration(d.GetSpec().GetCheckpoint().GetIntervalMs()) * time.Millisecond,
		Impediment: k.impediment(d), Trouble: troubleOf(d), IsSuspended: isSuspended(d), Checkpoint: checkpoint, Written: checkpoint,
		Lateness: cause.Of(cause.Waiting, lateView(d, k.plan)), Lock: k.lock, HasUnusedSlot: k.hasUnusedSlot,
	}
	if damage := k.plan.damageOf(d); damage.IsSet() {
		seen.Impediment = damage
		seen.Trouble = supervisor.Diverged
	}
	if held := heldOutput(d); seen.Trouble == 0 && held != nil && !held.Failing {
		seen.Trouble = supervisor.Stalled
	}
	for _, sink := range writingSinks(d) {
		seen.Written = min(seen.Written, sink.GetPublished())
		seen.IsWriting = true
	}
	if k.findings.Rival != nil {
		seen.Rival = cause.Of(cause.Ended, k.findings.Rival.Error())
	}
	seen.MayRepair = k.unheard == nil && !k.findings.Restoring && k.findings.Rival == nil && k.plan.has(usesDatabase)
	k.observeBuilds(ctx, d, &seen)
	k.origin.observe(&seen)
	seen.Source = k.sourceOf(d)
	return seen
}

func (k *keeper) wantedView(w pgdeclare.View) supervisor.View {
	return supervisor.View{
		ID: w.ID, Name: w.Schema + "." + w.Name, Version: w.Version, Token: w.Token, Damage: cause.Of(cause.Refused, w.Problem),
		MayRecompute: k.modeOf(w) == bind.Auto, TargetLag: w.TargetLag, IsOnDemand: w.IsOnDemand,
	}
}

// modeOf returns the mode that a declared view or its job demands. It is empty for a view of a script, whose statement has the mode.
func (k *keeper) modeOf(w pgdeclare.View) string {
	if w.Mode == bind.Auto {
		return cmp.Or(k.plan.script.GetOverrides()[bind.ModeSetting], w.Mode)
	}
	return w.Mode
}

// troubleOf returns the reason to plan a job's script again, or 0.
func troubleOf(d *holdfastv1.JobDescription) (t supervisor.Trouble) {
	if isSuspended(d) && d.GetReason().GetMetadata()["source_state"] != "" {
		t = supervisor.Outdated
	}
	for _, k := range d.GetSinks() {
		switch p := k.GetProblem(); {
		case k.GetConnector() != "postgres":
		case p.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_SINK_MARKER_LOST, p.GetMetadata()[postgres.Diverged] != "":
			return supervisor.Diverged
		case p.GetOutcome() == holdfastv1.Outcome_OUTCOME_FINAL:
			t = supervisor.Outdated
		}
	}
	return t
}

func isSuspended(d *holdfastv1.JobDescription) bool {
	return d.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED
}

// impediment returns what keeps all results of a job from changing, as far as its description says.
func (k *keeper) impediment(d *holdfastv1.JobDescription) cause.Cause {
	if isSuspended(d) {
		_, blamed := cause.OfSuspension(d.GetReason())
		c := cause.Cause{Kind: cause.Suspended, Detail: strings.Replace(d.GetReason().GetMessage(), cause.Blame(blamed), "", 1)}
		if b := k.buildWith(blamed); b != nil {
			c.View = nameOf(b.result)
		}
		return c
	}
	for _, sink := range d.GetSinks() {
		switch p := sink.GetProblem(); {
		case p.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_SINK_MARKER_LOST && sink.GetConnector() == "postgres":
			return cause.Of(cause.LostRows, "the database has lost results that the job has written, as after a failover or a restore")
		case p.GetOutcome() == holdfastv1.Outcome_OUTCOME_FINAL:
			return cause.Of(cause.Rejected, p.GetMessage())
		case p != nil:
			return cause.Of(cause.Waiting, p.GetMessage())
		}
	}
	if d.GetSummary().GetStatus() != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
		return cause.Of(cause.Waiting, cmp.Or(d.GetReason().GetMessage(), "the job is starting"))
	}
	for _, s := range d.GetSubtasks() {
		if c := cause.OfFlow(s.GetFlow()); c.IsSet() {
			return c
		}
	}
	return cmp.Or(cause.OfHold(heldOutput(d)), cause.Of(cause.Waiting, d.GetSummary().GetCheckpointsHeld()))
}

func heldOutput(d *holdfastv1.JobDescription) *holdfastv1.HeldOutput {
	return cmp.Or(lists.Map(d.GetTotals(), (*holdfastv1.OperatorTotals).GetHeld)...)
}

// writingSinks returns the sinks whose databases have yet to get some output.
func writingSinks(d *holdfastv1.JobDescription) []*holdfastv1.SinkDescription {
	return lists.Filter(d.GetSinks(), func(k *holdfastv1.SinkDescription) bool { return k.GetConnector() == "postgres" && k.GetUnits() > 0 })
}

// lateView says why a recomputed view is late, or returns "".
func lateView(d *holdfastv1.JobDescription, s *stored) string {
	for _, source := range jobview.Sources(d) {
		if s.has(func(o *planv1.Operator) bool {
			return o.Uid == source.OperatorUID && o.GetSource().GetRecomputation() != nil
		}) {
			return source.Activity
		}
	}
	return ""
}

func hasCandidate(d *holdfastv1.JobDescription) bool {
	return slices.ContainsFunc(d.GetGenerations(), func(g *holdfastv1.Generation) bool {
		return g.GetStatus() == holdfastv1.GenerationStatus_GENERATION_STATUS_CANDIDATE
	})
}

// sourceOf describes the first source that follows tables. A job without one is up to date as long as it runs.
func (k *keeper) sourceOf(d *holdfastv1.JobDescription) (s supervisor.Source) {
	followed := k.plan.operators(func(o *planv1.Operator) bool {
		return readsDatabase(o) && o.GetSource().Recomputation == nil && connectorOf(o).Topics[0] != catalog.NoTables
	})
	if len(followed) == 0 {
		if d.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_RUNNING {
			s.ReadUntil = time.Now()
		}
		return s
	}
	s = supervisor.Source{FollowsTables: true, End: k.pulse.Flushed}
	for _, subtask := range d.GetSubtasks() {
		if f := subtask.GetFlow(); subtask.GetOperatorUid() == followed[0].Uid && f != nil && f.LagMs != nil {
			s.ReadUntil = time.Now().Add(-time.Duration(f.GetLagMs()) * time.Millisecond)
		}
	}
	for _, t := range d.GetTotals() {
		if t.GetOperatorUid() == followed[0].Uid {
			s.Rows = t.GetRecordsIn()
		}
	}
	return s
}

// describeBuilds joins the builds of the plan with their rows in holdfast_progress.
func (k *keeper) describeBuilds(d *holdfastv1.JobDescription, rows map[string]postgres.Progress) (all []supervisor.Build) {
	crash, blamed := cause.OfSuspension(d.GetReason())
	for _, b := range k.builds {
		row := rows[b.Id]
		seen := supervisor.Build{
			ID: b.Id, View: b.view.ID, Version: b.view.Version, Token: b.view.Token, IsRecomputed: b.mode.Query != nil, Follows: k.origin.follows(b),
			HasReleased: row.HasReleased() || b.Inherited, Position: row.LSN, CommittedAt: row.CommittedAt,
			Hold: cause.Decode(row.Hold, cause.Waiting), Problem: cause.Decode(row.Problem, cause.Rejected),
		}
		if k.plan.replacesAlone(b) {
			seen.Version = distrustedVersion
		}
		if b.mode.Query.GetPeriodic() != "" {
			seen.Period = k.settings.recomputing.Interval + clockInterval
		}
		if row.Locked {
			seen.Lock = cause.Cause{Kind: cause.Locked, Table: nameOf(b.result), Process: k.lockHolders[b.table()]}
		}
		if b.Id == blamed && isSuspended(d) {
			seen.Crash = crash
		}
		all = append(all, seen)
	}
	return all
}
