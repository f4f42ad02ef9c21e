package coordinator

import (
	"slices"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// A new version stays on trial until its sinks have published its first output, and fails if a sink refuses that output. Refused
// output would also block the output of the version that comes back. A rollback therefore undoes the generation: it drops the
// output, and returns to the state of the take-over, so that the earlier version processes the same input. That repeats nothing only
// if none of the output is published, or can still be. So publishers announce their commits while a job is undoable (rule R9 of
// integration/models).

// RollbackHelps is a metadata key in the described problem of a sink. It is set if a rollback would drop the refused output.
const RollbackHelps = "rollback_helps"

// keptLogMs is how long a database has to keep the log since a take-over. A new version may have no output for much longer.
const keptLogMs = 10 * 60 * 1000

// awaitSinks begins the part of the trial that waits for the sinks of a job which has just taken over.
func (m *Machine) awaitSinks(j jobState) {
	j.AwaitsSinks = j.OnTrial && m.Has(feature.SinkTrials) && slices.ContainsFunc(j.Spec.Operators, exactlyOnce)
	forgets := func(o *holdfastv1.Operator) bool { return o.Source != nil && !traits.Rereads(o.Source) && !keepsLog(o) }
	j.Undoable = j.AwaitsSinks && !j.Fresh && !slices.ContainsFunc(j.Spec.Operators, forgets)
}

// keepsLog reports whether an operator is a source with a replication slot, which is not confirmed while the job is undoable.
func keepsLog(o *holdfastv1.Operator) bool { return traits.OfSource(o.Source).GetHoldsSlot() }

// limitKeptLog lets the replication slots of a job advance again, if its trial has lasted too long by the checkpoint c.
func (m *Machine) limitKeptLog(j jobState, c *holdfastv1.Checkpoint) {
	if j.Undoable && c.EndedMs-j.BeganMs >= keptLogMs && slices.ContainsFunc(j.Spec.Operators, keepsLog) {
		m.keepOutput(j, c.EndedMs)
	}
}

// awaitsVerdict reports whether the trial of a job waits for this sink to publish its first records.
func awaitsVerdict(j jobState, s sinkState) bool {
	return j.AwaitsSinks && !IsTakenOver(s) && !s.Accepted && slices.ContainsFunc(s.Units, func(u *holdfastv1.OutputUnit) bool { return u.Records > 0 })
}

// refuses reports whether the target of a sink refuses the first records of a job on trial.
func refuses(j jobState, s sinkState) bool {
	said := s.Problem.GetMetadata()
	final := s.Problem.GetOutcome() == holdfastv1.Outcome_OUTCOME_FINAL
	return final && (said[missingTopic] != "" || said["record"] != "") && awaitsVerdict(j, s)
}

// RefusingSink returns a sink whose target refuses the first records of a job on trial, or nil.
func RefusingSink(j jobState) *internalv1.Sink {
	if i := slices.IndexFunc(j.Sinks, func(s sinkState) bool { return refuses(j, s) }); i >= 0 {
		return j.Sinks[i]
	}
	return nil
}

// sinkAccepts notes that a job's own sink has published records. The trial no longer waits once no other sink has yet to do so.
func (m *Machine) sinkAccepts(j jobState, s sinkState, timeMs int64) {
	if !j.AwaitsSinks {
		return
	}
	s.Accepted = true
	j.AwaitsSinks = slices.ContainsFunc(j.Sinks, func(x sinkState) bool { return awaitsVerdict(j, x) })
	if !FailsTrial(j) {
		m.callOffRollback(j, "has passed its trial after all", timeMs)
	}
	m.keepOutput(j, timeMs)
}

// keepOutput makes the output of a job final, so that no rollback drops that output.
func (m *Machine) keepOutput(j jobState, timeMs int64) {
	if !j.Undoable {
		return
	}
	j.Undoable = false
	for _, s := range j.Sinks {
		s.OpenCommit = 0
	}
	if m.CandidateOf(j).GetFromTakeOver() && !j.OnTrial {
		m.callOffRollback(j, "may have published output, so its input is not processed again", timeMs)
	}
	m.touch(j)
}

// abandonCommit notes that nobody will report a refusal of a sink's open commit, if there is one. That commit may succeed at any time.
func (m *Machine) abandonCommit(j jobState, s sinkState, timeMs int64) {
	if s.OpenCommit != 0 {
		m.keepOutput(j, timeMs)
	}
}

// commitBegins records that a publisher is about to commit records.
func (m *Machine) commitBegins(index uint64, j jobState, s sinkState, timeMs int64) *internalv1.CommandResult {
	m.abandonCommit(j, s, timeMs)
	if traits.OfSink(sinkSpec(j, s)).GetInProgram() { // a function keeps the rest of a batch from which it rejects a value
		m.keepOutput(j, timeMs)
	}
	if j.Undoable {
		s.OpenCommit = index
	}
	return &internalv1.CommandResult{FencingToken: s.Token}
}

// commitRefused records that the commit which was announced at the log index `begun` has written nothing.
func commitRefused(s sinkState, begun uint64) *internalv1.CommandResult {
	if s.OpenCommit == begun {
		s.OpenCommit = 0
	}
	return &internalv1.CommandResult{FencingToken: s.Token}
}

// committing reports whether a job has a commit that may still succeed.
func committing(j jobState) bool {
	return slices.ContainsFunc(j.Sinks, func(s sinkState) bool { return s.OpenCommit != 0 })
}

// RollbackUndoes reports whether a sink refuses the output of a job, and a rollback would drop that output.
func (view *View) RollbackUndoes(j jobState) bool {
	return j.Undoable && RefusingSink(j) != nil && view.thenIsThere(j)
}

// UndoDue reports whether the candidate `next` is a rollback that should drop the output of the job `old`. It needs no cut.
func (view *View) UndoDue(old, next jobState) bool {
	return next.ProgramOf != 0 && (view.RollbackUndoes(old) || next.FromTakeOver && old.Undoable)
}

// `undoes` reports whether the take-over by `next` drops the output of `old`. It refuses the take-over if the cluster itself chose the
// state of the take-over, and output would be repeated.
func (m *Machine) undoes(old, next jobState) (bool, *holdfastv1.Error) {
	undoes := m.UndoDue(old, next) && !committing(old)
	if !undoes && old.AwaitsSinks && !old.OnTrial && next.FromTakeOver && next.Reason != nil {
		return false, jobStateError(old, "some of its output may be published")
	}
	return undoes, nil
}

// dropOutput drops the output of a job's own sinks, and removes those sinks from the restore point r. They need no closing marker,
// because a publisher without a token can announce no commit.
func (m *Machine) dropOutput(j jobState, r *internalv1.Restore) {
	for _, s := range j.Sinks {
		if !IsTakenOver(s) {
			m.releaseUnits(j, s, s.Units)
			s.Units, s.Token, s.Problem = nil, 0, nil
		}
	}
	r.Sinks = slices.DeleteFunc(r.Sinks, func(s *holdfastv1.SinkSnapshot) bool { return lineage(s.Id) == j.JobId })
}
