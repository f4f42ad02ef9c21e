package driver

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/shell"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// takeOverPause is how long a candidate waits after a refused take-over.
const takeOverPause = 500 * time.Millisecond

// `generations` proposes the commands that advance the take-overs of candidates, and the commands that handle generations without
// processes.
func (d *Driver) generations(now time.Time, view *coordinator.View) (out []*internalv1.Command) {
	for _, j := range view.JobRecords() {
		var c *internalv1.Command
		switch {
		case coordinator.Ended(j.Status):
		case j.Candidate:
			c = d.candidate(now, view, j)
		case j.ReplacesJobId != "", j.StoppedMs != 0:
			c = d.attended(now, view, j)
		}
		if c != nil {
			out = append(out, c)
		}
	}
	maps.DeleteFunc(d.there, func(job string, _ *presence) bool {
		return view.JobRecord(job) == nil || coordinator.Ended(view.JobRecord(job).Status)
	})
	return out
}

// `candidate` advances a candidate's take-over. Once the candidate has a stream for each subtask, the active generation takes a
// final checkpoint. If that is impossible or takes too long, the newest completed checkpoint is used.
func (d *Driver) candidate(now time.Time, view *coordinator.View, next *internalv1.Job) *internalv1.Command {
	old, t := view.JobRecord(next.ReplacesJobId), d.presenceOf(now, next)
	if old == nil || coordinator.Ended(old.Status) {
		return nil
	}
	if !d.whole(now, view, old, next) {
		if !t.whole.IsZero() && d.mayBeWhole(now, view, old, next) {
			return nil
		}
		t.whole = time.Time{}
		switch {
		case coordinator.IsCut(old.Pending):
			return &internalv1.Command{Command: &internalv1.Command_AbortCheckpoint{AbortCheckpoint: &internalv1.AbortCheckpoint{
				JobId: old.JobId, CheckpointId: old.Pending.Id, TimeMs: now.UnixMilli(),
				Reason: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, "a process of the version that was to take over is gone"),
			}}}
		case next.ProgramOf == 0 && !next.Rescales && t.goneFor(now) >= d.cfg.Unattended:
			return &internalv1.Command{Command: &internalv1.Command_GiveUpCandidate{GiveUpCandidate: &internalv1.GiveUpCandidate{
				JobId: next.JobId, TimeMs: now.UnixMilli(),
				Reason: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, fmt.Sprintf("it had no process for %s", d.cfg.Unattended)),
			}}}
		}
		return nil
	}
	if t.whole.IsZero() {
		t.whole = now
	}
	if now.Sub(t.asked) < takeOverPause {
		return nil
	}
	t.asked = now
	late := now.Sub(t.whole) >= d.cfg.TakeOver
	switch {
	case old.Stopping && !coordinator.IsCut(old.Pending):
		return nil // the candidate starts from the savepoint
	case late, next.FromTakeOver, view.Rebuilds(next), view.UndoDue(old, next), !coordinator.AnyRuns(old) && !coordinator.IsCut(old.Pending): // no subtask is left to complete any other pending checkpoint
		return &internalv1.Command{Command: &internalv1.Command_TakeOver{TakeOver: &internalv1.TakeOver{
			JobId: next.JobId, ReplacesJobId: old.JobId, CheckpointId: old.LatestCompleted, TimeMs: now.UnixMilli(),
		}}}
	case old.Pending != nil:
		// The take-over's checkpoint comes next, even if periodic checkpoints run back to back.
		d.Yield(old.JobId, old.Pending.Id)
		t.asked = time.Time{}
		return nil
	case old.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING:
		return nil
	}
	return &internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: &internalv1.BeginCheckpoint{
		JobId: old.JobId, TimeMs: now.UnixMilli(), Trigger: holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_TAKE_OVER,
		Kind: holdfastv1.CheckpointKind_CHECKPOINT_KIND_CHECKPOINT, Then: holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND,
	}}}
}

// `whole` reports whether a candidate has all the streams that it needs. A candidate that rescales the job inherits the job's
// streams.
func (d *Driver) whole(now time.Time, view *coordinator.View, old, next *internalv1.Job) bool {
	if next.Rescales {
		return d.enoughAt(now, view, old, next)
	}
	return d.enough(now, view, next)
}

// mayBeWhole is like `whole`, but tolerates the late reports of a busy host. It treats every report as valid for the session
// timeout, as the driver does for running subtasks. If each late report aborted the take-over checkpoint and restarted the wait for
// that checkpoint, the candidate might never take over.
func (d *Driver) mayBeWhole(now time.Time, view *coordinator.View, old, next *internalv1.Job) bool {
	return d.whole(now.Add(d.cfg.NodeSilence-d.cfg.SessionTimeout), view, old, next)
}

// `attended` proposes to record whether the active generation has a process, and when the generation began to run. If that
// generation is failing its trial while the previous generation stands by, `attended` proposes a rollback.
func (d *Driver) attended(now time.Time, view *coordinator.View, j *internalv1.Job) *internalv1.Command {
	t := d.presenceOf(now, j)
	gone := t.goneFor(now) >= d.cfg.Unattended
	if gone && !j.Unattended || t.seen.Equal(now) && j.Unattended {
		return &internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{
			JobId: j.JobId, Unattended: gone, TimeMs: now.UnixMilli(),
		}}}
	}
	if ms := d.begunAt(now, j); j.RunningMs == 0 && j.StoppedMs != 0 && ms != 0 {
		return &internalv1.Command{Command: &internalv1.Command_MarkUnattended{MarkUnattended: &internalv1.MarkUnattended{
			JobId: j.JobId, Unattended: j.Unattended, TimeMs: now.UnixMilli(), RunningMs: ms,
		}}}
	}
	before := view.JobRecord(j.ReplacesJobId)
	if !coordinator.FailsTrial(j) || before == nil || now.UnixMilli()-before.StandsByMs >= d.cfg.Unattended.Milliseconds() || view.CandidateOf(j) != nil {
		return nil
	}
	fromTakeOver := j.OnTrial || view.RollbackUndoes(j)
	if !fromTakeOver && before.Unfit { // the generation's output is final, so the previous version needs the newest state
		return nil
	}
	// The id differs from those of earlier rollbacks that were called off.
	id := sha256.Sum256(fmt.Appendf(nil, "back from %s at %d", j.JobId, j.NextCheckpointId))
	return &internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{
		JobId: j.JobId, Generation: coordinator.GenerationOf(before), NewJobId: hex.EncodeToString(id[:16]), FromTakeOver: fromTakeOver, TimeMs: now.UnixMilli(),
		Reason: trialFailure(j, coordinator.GenerationOf(before)),
	}}}
}

// trialFailure says why a generation has failed its trial, after which the generation `continues` gets the job.
func trialFailure(j *internalv1.Job, continues uint32) *holdfastv1.Error {
	if s := coordinator.RefusingSink(j); s != nil {
		cause, _, _ := strings.Cut(s.Problem.Message, "; `holdfast sink ") // those commands are for output that still waits
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, fmt.Sprintf(
			"the sink %q refused the output of generation %d, so generation %d continues: %s. Once that is fixed, start the new version and run "+
				"`holdfast rollback %s --to %[2]d`", s.OperatorUid, coordinator.GenerationOf(j), continues, cause, shell.Word(j.Spec.Name)))
	}
	reason, when := holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_FAILED, "and had no checkpoint"
	if !j.OnTrial {
		reason, when = holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, "before its windows had results"
	}
	why := coordinator.Failure(reason, fmt.Sprintf("generation %d failed %d times %s; generation %d continues", coordinator.GenerationOf(j), j.TrialFailures, when, continues))
	if j.Reason != nil {
		why.Message += ": " + j.Reason.Message
	}
	return why
}

// begunAt returns when the last subtask of a job started, or 0 if some subtask has not started.
func (d *Driver) begunAt(now time.Time, j *internalv1.Job) (last int64) {
	all := j.Status == holdfastv1.JobStatus_JOB_STATUS_RUNNING
	coordinator.ForSubtasks(j, func(_ *internalv1.Vertex, st *internalv1.Subtask) {
		s := d.streamOf(now, st)
		all = all && (s.GetBeganToken() == st.FencingToken && s.GetBeganMs() != 0 || st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED)
		last = max(last, s.GetBeganMs())
	})
	if !all {
		return 0
	}
	return last
}

// presence records when a leader has seen the processes of a generation.
type presence struct {
	since time.Time // when this leader first looked for the processes
	seen  time.Time // when any had a stream
	whole time.Time // when the candidate got a stream for each subtask, or zero
	asked time.Time // when a command was last proposed for the candidate
}

// goneFor returns the time since a process was last seen.
func (p *presence) goneFor(now time.Time) time.Duration {
	if p.seen.IsZero() {
		return now.Sub(p.since)
	}
	return now.Sub(p.seen)
}

// presenceOf checks whether a generation currently has processes, and returns the generation's updated presence record.
func (d *Driver) presenceOf(now time.Time, j *internalv1.Job) *presence {
	p := d.there[j.JobId]
	if p == nil {
		p = &presence{since: now}
		d.there[j.JobId] = p
	}
	if d.hasProcess(now, j) {
		p.seen = now
	}
	return p
}

// dropExpired proposes to drop the kept state of ended jobs whose retention time has passed.
func (d *Driver) dropExpired(now time.Time, view *coordinator.View) (out []*internalv1.Command) {
	maps.DeleteFunc(d.keptSince, func(job string, _ time.Time) bool { return !view.JobRecord(job).GetStateKept() })
	for _, j := range view.JobRecords() {
		if j.StateKept && !view.KeepsUntilNextRun(j) && d.hasExpired(now, view, j) {
			out = append(out, &internalv1.Command{Command: &internalv1.Command_DropKeptState{DropKeptState: &internalv1.DropKeptState{
				JobId: j.JobId, TimeMs: now.UnixMilli(),
			}}})
		}
	}
	return out
}

// A leader that has seen kept state for leastKept also believes the time at which the job ended, but allows for clockError.
const leastKept, clockError = time.Hour, 24 * time.Hour

// hasExpired reports whether the state of an ended job has been kept for long enough. Another node's clock may have recorded the end, so the
// leader measures the time itself. The second condition keeps changes of the leader from prolonging a long retention for ever.
func (d *Driver) hasExpired(now time.Time, view *coordinator.View, j *internalv1.Job) bool {
	age := now.Sub(time.UnixMilli(j.EndedMs))
	if len(view.NodeRecords()) == 1 { // there is only one clock, and the node of a local run never lives for long
		return age >= d.cfg.KeepState
	}
	if _, known := d.keptSince[j.JobId]; !known {
		d.keptSince[j.JobId] = now
	}
	seen := now.Sub(d.keptSince[j.JobId])
	return seen >= d.cfg.KeepState || seen >= leastKept && age-clockError >= d.cfg.KeepState
}
