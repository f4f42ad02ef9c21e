package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// A candidate takes over in the same log entry that ends the previous generation. That entry is one of three kinds: the completion
// of the previous generation's final checkpoint (the cut), an entry that ends the generation for another reason, or a TakeOver
// command. A leader therefore cannot die between the end and the take-over, and one of the two generations is always assignable.

// IsCut reports whether c is a cut: the final checkpoint of a generation, from which a candidate takes over.
func IsCut(c *holdfastv1.Checkpoint) bool {
	return c.GetTrigger() == holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_TAKE_OVER
}

// settleGenerations starts the candidates that may take over after the entry that was just applied.
func (m *Machine) settleGenerations(index uint64) {
	for len(m.handsOver) > 0 {
		old := m.handsOver[0]
		m.handsOver = m.handsOver[1:]
		next := m.CandidateOf(old)
		switch {
		case next != nil:
			timeMs := max(old.EndedMs, completedCheckpoint(old).GetEndedMs())
			if e := m.takeOver(index, old, next, timeMs); e != nil && Ended(old.Status) {
				m.endJob(index, next, holdfastv1.JobStatus_JOB_STATUS_CANCELED, e, timeMs) // the candidate must not silently start with empty state
			}
		case !Ended(old.Status) && HasStopped(old):
			m.stopFailed(index, old) // no candidate is left, so the job continues from its cut
		}
	}
}

// takeOver replaces the job `old` with the job `next`, which starts from the old job's newest checkpoint or restore point.
func (m *Machine) takeOver(index uint64, old, next jobState, timeMs int64) *holdfastv1.Error {
	undoes, e := m.undoes(old, next)
	if e != nil {
		return e
	}
	m.saveAsItIs(old, timeMs)
	r, e := m.restoreOfJob(old, 0)
	if cutOnly(old) {
		e = needsCut(old)
	}
	switch {
	case e != nil && !next.Fresh:
		return e
	case e != nil: // only its output is left
		r = &internalv1.Restore{From: &holdfastv1.RestoreFrom{Job: old.JobId}, JobId: old.JobId, Sinks: snapshotSinks(old, old.LatestCompleted)}
	case undoes:
		next.FromTakeOver, r = true, then(old, r)
		m.dropOutput(old, r)
	case next.FromTakeOver:
		r = then(old, r)
	}
	if m.Rebuilds(next) {
		m.dropChanges(old, r)
	}
	next.StoppedMs = stoppedAt(old, timeMs)
	next.Candidate, next.BeganMs, next.Locked, next.OnTrial = false, timeMs, old.Locked, next.Reason == nil && CheckpointsEnabled(next)
	next.AwaitsResults = next.OnTrial && m.Has(feature.WindowTrials) && !hasResults(next, nil)
	m.awaitSinks(next)
	old.ReplacedByJobId = next.JobId
	if next.Rescales {
		m.continueGeneration(next, old)
	}
	missing := withoutTopic(old)
	next.Restore = withoutSinks(r) // so that the state is kept when the old job ends
	m.byName[next.Spec.Name] = next
	if !Ended(old.Status) {
		why := superseded(next, old)
		if next.Reason != nil {
			why = next.Reason
		}
		m.endJob(index, old, holdfastv1.JobStatus_JOB_STATUS_CANCELED, why, timeMs)
	}
	m.continueFrom(next, old, r)
	old.OutputBorder = max(old.OutputBorder, old.LatestCompleted)
	if next.Fresh {
		next.Restore, next.AcceptedGaps, next.NextCheckpointId, next.WithoutGroups = nil, nil, 1, true
	}
	m.startReadings(next, old)
	if !next.Fresh {
		m.takeOverSplits(next, old)
	}
	correctSinks(next, missing, m.publishable)
	m.settleOrigin(old)
	if next.Rescales {
		m.dropState(old) // takes effect when the next job has its own checkpoint
	}
	if m.Rebuilds(next) {
		old.StateKept = false
		m.settleEnded(old)
		m.settleOrigin(old)
	}
	m.touch(next)
	return nil
}

// cutOnly reports whether a job can be taken over only at a final checkpoint (a cut). That is so if the job has no periodic
// checkpoints and its state exists only on its state hosts.
func cutOnly(j jobState) bool {
	return HasHome(j) && everAssigned(j) && !Ended(j.Status) && !standsStill(j)
}

func needsCut(j jobState) *holdfastv1.Error {
	return jobStateError(j, "it runs without checkpoints, and its state is on its hosts, so a new version can take over only while all its "+
		"processes are running. If they are gone, start the earlier version again")
}

// stoppedAt returns when a job processed its last record. That is the time of the job's cut, or the time when its last running
// attempt was lost or failed.
func stoppedAt(j jobState, timeMs int64) int64 {
	switch c := completedCheckpoint(j); {
	case IsCut(c):
		return c.TriggeredMs
	case !Ended(j.Status) && AnyRuns(j), len(j.Exceptions) == 0:
		return timeMs
	}
	return j.Exceptions[len(j.Exceptions)-1].TimeMs
}

// `then` returns the restore point for a rollback. The result is the restore point that the job `old` started from, combined with
// the sinks in `newest`. The output that `old` has completed since it started is therefore still published, although the
// corresponding input will be processed again.
func then(old jobState, newest *internalv1.Restore) *internalv1.Restore {
	r := proto.CloneOf(tookOver(old))
	if r == nil {
		r = &internalv1.Restore{From: &holdfastv1.RestoreFrom{Job: old.JobId}, Positions: continuedPositions(old, nil)}
	}
	r.JobId, r.Sinks, r.BaseUrl = newest.JobId, newest.Sinks, newest.BaseUrl
	return r
}

// saveAsItIs turns the current state in the log into a checkpoint, for a job that takes no checkpoints. The job's sources start as
// after any restart of such a job, unless the job is paused at a cut.
func (m *Machine) saveAsItIs(j jobState, timeMs int64) {
	if CheckpointsEnabled(j) || OnHost(j) || Ended(j.Status) || !everAssigned(j) || beginsFromRestore(j) || standsStill(j) {
		return
	}
	m.abortPending(j, Failure(holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE, "a new version of the program takes over"), timeMs)
	m.beginPending(j, &holdfastv1.Checkpoint{
		Kind: holdfastv1.CheckpointKind_CHECKPOINT_KIND_CHECKPOINT, Trigger: holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_TAKE_OVER, TriggeredMs: timeMs,
	})
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		m.ack(SubtaskRef{j, v, st}, &holdfastv1.SubtaskAck{AckedMs: timeMs, Positions: st.FinishedPositions, Handles: st.FinishedHandles})
	})
}

// standsStill reports whether a job without periodic checkpoints has processed nothing since its newest cut.
func standsStill(j jobState) bool {
	still := j.LatestCompleted != 0
	ForSubtasks(j, func(_ vertexState, st subtaskState) { still = still && st.StandsAt == j.LatestCompleted })
	return still
}

// missingTopic is a metadata key in a sink's problem. It is set if the sink's topic or table does not exist, or if the rows do not
// fit the table's columns.
const missingTopic = "missing_topic"

// withoutTopic returns the ids of a job's sinks whose topic does not exist.
func withoutTopic(j jobState) map[string]bool {
	out := map[string]bool{}
	for _, s := range j.Sinks {
		if s.Problem.GetMetadata()[missingTopic] != "" {
			out[s.Id] = true
		}
	}
	return out
}

// correctSinks redirects output that waits for a missing topic to the topic that the new version names. A sink that has already
// published something keeps its brokers; only the user may change the brokers of such a sink.
func correctSinks(j jobState, missing map[string]bool, applies func(*holdfastv1.SinkSpec) bool) {
	for _, s := range j.Sinks {
		i := slices.IndexFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool { return o.Uid == s.OperatorUid })
		if !IsTakenOver(s) || i < 0 {
			continue
		}
		was, is := sinkSpec(j, s), j.Spec.Operators[i].Sink
		if !applies(was) || is.GetConnector() != was.Connector || len(is.Topics) != len(was.Topics) {
			continue
		}
		begun := s.Opened || s.OpenedUnknown || s.Published > 0
		if begun && (!missing[s.Id] || !Gathered(was) && slices.Equal(is.Topics, was.Topics) || MarkerPlace(was) != MarkerPlace(is)) {
			continue
		}
		to := proto.CloneOf(is)
		if !exactlyOnce(j.Spec.Operators[i]) { // such a sink's properties are only for display, and lack the connection settings
			to = proto.CloneOf(was)
			to.Topics = slices.Clone(is.Topics)
		}
		redirect(s, was, to)
	}
}

// OutputFirst reports whether a job must wait until the output inherited from an earlier job is published. Otherwise a sink that
// the program writes itself would put newer records ahead of that output.
func OutputFirst(j jobState) bool {
	return slices.ContainsFunc(j.Sinks, func(s sinkState) bool {
		return IsTakenOver(s) && len(s.Units) > 0 && slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool {
			return o.Uid == s.OperatorUid && o.Sink != nil && !exactlyOnce(o)
		})
	})
}

// takeOverSplits copies the splits of the old job to the sources of the next job, so that Kafka need not be asked again. A source
// that reads something else discovers its splits as usual.
func (m *Machine) takeOverSplits(next, old jobState) {
	for _, v := range next.Vertices {
		was := vertexOf(old, v.OperatorUid)
		if was == nil || !was.SplitsRecorded || v.SplitsRecorded || !readsAlike(sourceOf(old, was), sourceOf(next, v)) {
			continue
		}
		splits := make([]*holdfastv1.Split, 0, len(was.Splits))
		for _, s := range was.Splits {
			splits = append(splits, proto.CloneOf(s))
		}
		startAtRestore(next, v, splits)
		if checkSplits(next, v, splits) != nil || checkPartitions(next, v, splits) != nil {
			continue // a process will discover the splits, and report what is wrong
		}
		m.recordSplits(next, v, splits)
	}
}

// recordSplits records the initial splits of a source, and creates the state of its subtasks.
func (m *Machine) recordSplits(j jobState, v vertexState, splits []*holdfastv1.Split) {
	v.Splits, v.SplitsRecorded, v.FirstSplits = splits, true, uint32(len(splits))
	noteStarts(j, v, true)
	setKeyGroups(v)
	m.createState(j, v)
}

// createState creates the keyed state of a vertex's subtasks, if that state lives in the log.
func (m *Machine) createState(j jobState, v vertexState) {
	if OnHost(j) {
		return
	}
	for _, st := range v.Subtasks {
		m.keyed.Create(st.Id, spaceOf(j, v, st))
	}
}

// boundedBy is the prefix of the Kafka source properties that define where the source ends.
const boundedBy = "scan.bounded"

// readsAlike reports whether two sources have the same splits. The sources' starting points are ignored, because starting points
// are recorded in the positions. For a program's own connector, any property may affect the splits.
func readsAlike(a, b *holdfastv1.SourceSpec) bool {
	ends := func(s *holdfastv1.SourceSpec) map[string]string {
		out := maps.Clone(s.GetProperties())
		maps.DeleteFunc(out, func(k, _ string) bool { return traits.OfSource(s).GetReadsTopics() && !strings.HasPrefix(k, boundedBy) })
		return out
	}
	return a.GetConnector() == b.GetConnector() && slices.Equal(a.GetTopics(), b.GetTopics()) && a.GetTopicPattern() == b.GetTopicPattern() && maps.Equal(ends(a), ends(b))
}

// applyTakeOver starts a candidate without a cut, because the previous generation has no process or did not reach the cut in time.
func (m *Machine) applyTakeOver(index uint64, c *internalv1.TakeOver) *internalv1.CommandResult {
	old, next := m.byID[c.ReplacesJobId], m.byID[c.JobId]
	switch {
	case old == nil || next == nil || !IsWaitingCandidate(next) || next.ReplacesJobId != old.JobId || Ended(old.Status):
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_FENCED, "no such version is waiting to take over this job"))
	case old.LatestCompleted != c.CheckpointId:
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_FENCED, fmt.Sprintf("the newest checkpoint of job %q is %d", old.Spec.Name, old.LatestCompleted)))
	case old.Stopping && !IsCut(old.Pending):
		return refusal(jobStateError(old, "it is being stopped with a savepoint, from which the new version begins"))
	case next.StandsIn && !old.Unattended:
		return refusal(jobStateError(old, "its processes are back"))
	case m.UndoDue(old, next) && committing(old):
		return refusal(jobStateError(old, "a sink is trying to publish its output again"))
	}
	if e := m.takeOver(index, old, next, c.TimeMs); e != nil {
		return refusal(e)
	}
	return &internalv1.CommandResult{JobId: next.JobId, CheckpointId: next.Restore.GetCheckpointId()}
}
