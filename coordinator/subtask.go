package coordinator

import (
	"fmt"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// takeSeq validates the token and the sequence number of a frame (invariants 1 and 6). It returns nil if the frame is the next one
// to apply, and otherwise the answer to give.
func (m *Machine) takeSeq(ref SubtaskRef, command string, token, seq uint64) *internalv1.CommandResult {
	st := ref.Subtask
	switch {
	case st == nil:
		return refusal(jobGone())
	case OnHost(ref.Job):
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "the state of this job is on its hosts and not in the log"))
	case !tokenIsCurrent(st, token):
		return m.answer(st, fenced(st))
	case seq <= st.LastSeq:
		m.metrics.countUnchanged(command, reasonDuplicate)
		return m.answer(st, nil)
	case st.Refusal != nil:
		return m.answer(st, Failure(holdfastv1.ErrorReason_ERROR_REASON_ATTEMPT_REFUSED,
			"an earlier flush of this attempt was refused: "+st.Refusal.Message))
	case st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED:
		return m.answer(st, fenced(st))
	case st.Loading:
		return m.answer(st, stillLoading())
	case seq > st.LastSeq+1:
		return m.answer(st, notApplied(holdfastv1.ErrorReason_ERROR_REASON_SEQ_GAP,
			fmt.Sprintf("seq %d does not follow %d; send again from %d", seq, st.LastSeq, st.LastSeq+1)))
	}
	return nil
}

func (m *Machine) answer(st subtaskState, e *holdfastv1.Error) *internalv1.CommandResult {
	return &internalv1.CommandResult{Error: e, FencingToken: st.FencingToken, Attempt: st.Attempt, LastSeq: st.LastSeq}
}

func (m *Machine) applyFlush(index uint64, c *internalv1.Flush) *internalv1.CommandResult {
	ref := m.bySubtask[c.SubtaskId]
	if r := m.takeSeq(ref, "flush", c.FencingToken, c.Seq); r != nil {
		return r
	}
	if e := m.keyed.Apply(c.SubtaskId, c.Sections, c.TimeMs, c.Divide); e != nil {
		m.nameState(ref, e)
		// If the keyed state refuses a flush, the program is at fault.
		m.remember(ref, e, holdfastv1.ExceptionClass_EXCEPTION_CLASS_USER, c.TimeMs)
		ref.Subtask.Refusal = e
		m.abortPending(ref.Job, e, c.TimeMs)
		m.suspend(index, ref.Job, ref.Subtask, e)
		return m.answer(ref.Subtask, e)
	}
	ref.Subtask.LastSeq = c.Seq
	ref.Subtask.FlushedBytes += sectionBytes(c.Sections)
	return m.answer(ref.Subtask, nil)
}

// nameState prefixes an error with the name of the state that the error mentions by number. It also adds advice on how the job can
// continue without losing state.
func (m *Machine) nameState(ref SubtaskRef, e *holdfastv1.Error) {
	key := e.Metadata["key"]
	delete(e.Metadata, "key")
	for _, s := range ref.Vertex.StateIds {
		if e.Metadata["state_id"] != strconv.FormatUint(uint64(s.Id), 10) {
			continue
		}
		text := e.Message
		if m.Has(feature.SizeAdvice) {
			switch {
			case e.Reason == holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE && e.Metadata["limit"] != "":
				text = fmt.Sprintf("it would have %s bytes, and %s are allowed; start the program with another state backend (state.backend.type: rocksdb) "+
					"or a larger state.memory.max-size, and it continues with this state", e.Metadata["bytes"], e.Metadata["limit"])
			case key != "":
				text = "the key " + key + ": " + text
			}
		}
		e.Message = fmt.Sprintf("state %q of operator %q: %s", s.StateName, s.OperatorUid, text)
	}
}

// applyReady acks the pending checkpoint, once. It consumes the frame's sequence number even if the checkpoint is already decided,
// so that the sequence has no gap.
func (m *Machine) applyReady(index uint64, c *internalv1.Ready) *internalv1.CommandResult {
	ref := m.bySubtask[c.SubtaskId]
	if r := m.takeSeq(ref, "ready", c.FencingToken, c.Seq); r != nil {
		return r
	}
	ref.Subtask.LastSeq = c.Seq
	res := m.answer(ref.Subtask, nil)
	if !waitsFor(ref.Job, c.CheckpointId) {
		m.metrics.countUnchanged("ready", reasonDecided)
		return res
	}
	if !HasAcked(ref.Job.Pending, ref.Subtask.Id) {
		declined := c.Declined
		if declined == nil {
			declined = checkInLog(ref, c.Handles)
		}
		if declined != nil {
			m.applyAbort(index, &internalv1.AbortCheckpoint{
				JobId: ref.Job.JobId, CheckpointId: c.CheckpointId, Reason: declined, TimeMs: c.TimeMs, Jitter: c.Jitter,
			})
			return res
		}
		countInline(ref.Job, c.Handles)
	}
	m.ack(ref, &holdfastv1.SubtaskAck{AckedMs: c.TimeMs, Positions: c.Positions, Handles: c.Handles, Times: c.Times, KeyTypes: c.KeyTypes, Totals: c.Totals})
	return res
}

// applyFinish ends a subtask. The subtask's final state and positions stand in for the subtask in the pending checkpoint and in all
// later ones.
func (m *Machine) applyFinish(index uint64, c *internalv1.Finish) *internalv1.CommandResult {
	ref := m.bySubtask[c.SubtaskId]
	if ref.Subtask != nil && OnHost(ref.Job) {
		return m.finishOnHost(index, ref, c)
	}
	if r := m.takeSeq(ref, "finish", c.FencingToken, c.Seq); r != nil {
		return r
	}
	if e := checkInLog(ref, c.Handles); e != nil {
		return m.answer(ref.Subtask, e)
	}
	ref.Subtask.LastSeq, ref.Subtask.FinishedHandles = c.Seq, c.Handles
	countInline(ref.Job, c.Handles)
	return m.finish(index, ref, c)
}

func (m *Machine) finish(index uint64, ref SubtaskRef, c *internalv1.Finish) *internalv1.CommandResult {
	st := ref.Subtask
	st.Status = holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED
	st.FinishedPositions, st.Totals = c.Positions, m.countedBy(st, c.Totals)
	m.setSession(st, "")
	m.touch(ref.Job)
	res := m.answer(st, nil)
	dropParts(ref.Job, func(p *internalv1.AckParts) bool { return p.SubtaskId == st.Id })
	if ref.Job.Pending != nil {
		m.ackFinished(ref, c.TimeMs)
		m.completeIfDue(ref.Job, c.TimeMs) // the checkpoint may have waited only for this subtask's output
	}
	if allFinished(ref.Job) {
		m.completeEnd(ref.Job, c.TimeMs)
		m.endJob(index, ref.Job, holdfastv1.JobStatus_JOB_STATUS_FINISHED, nil, c.TimeMs)
	} else {
		m.settleStatus(ref.Job)
	}
	return res
}

// applyAssign gives subtasks to streams. The restore point is chosen here, at this index, and every pending checkpoint is aborted
// by the same entry (invariant 4), so that no checkpoint can mix attempts.
func (m *Machine) applyAssign(index uint64, c *internalv1.Assign) *internalv1.CommandResult {
	j := m.byID[c.JobId]
	if j == nil {
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND, "no job "+c.JobId))
	}
	switch {
	case c.JobDefaults != "" && m.Has(feature.ProgramDefaults):
		m.settleJobEdition(index, j, c.JobDefaults)
		return &internalv1.CommandResult{}
	case !Assignable(j.Status), j.Candidate:
		return refusal(jobStateError(j, "its subtasks are not assigned"))
	case HasStopped(j):
		return refusal(jobStateError(j, "it ends once its savepoint is written"))
	}
	done := FinishedForGood(j)
	for _, t := range c.Targets {
		ref := m.bySubtask[t.SubtaskId]
		if ref.Job != j {
			return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "a target is not a subtask of the job"))
		}
		if ref.Subtask.FencingToken != t.ExpectedToken || done(ref.Vertex, ref.Subtask) || !ref.Vertex.SplitsRecorded {
			return m.answer(ref.Subtask, fenced(ref.Subtask))
		}
		if other, ok := m.bySession[t.SessionId]; ok && other != t.SubtaskId {
			return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "the stream has another subtask"))
		}
		if e := m.checkHome(ref, t); e != nil {
			return m.answer(ref.Subtask, e)
		}
	}
	if e := m.checkRegions(j, c.Targets); e != nil {
		return refusal(e)
	}
	// No checkpoint mixes attempts (invariant 4).
	m.abortPending(j, Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, m.wording("a subtask was assigned anew", "a subtask was assigned again")), c.TimeMs)
	stood := stands(j)
	countRestarts(m, j, c.Targets)
	for _, t := range c.Targets {
		if e := m.assignOne(index, m.bySubtask[t.SubtaskId], t); e != nil {
			m.remember(m.bySubtask[t.SubtaskId], e, holdfastv1.ExceptionClass_EXCEPTION_CLASS_INTERNAL, c.TimeMs)
			m.suspend(index, j, nil, e)
			return refusal(e)
		}
	}
	if stood && !stands(j) {
		m.subsume(j)
	}
	if CheckpointsEnabled(j) && (j.LatestCompleted != 0 || j.Restore != nil) {
		j.Counts.Restored++
	}
	m.settleDefaults(index, j, c.Defaults)
	m.settleStatus(j)
	m.touch(j)
	return &internalv1.CommandResult{FencingToken: index, Attempt: index}
}

func (m *Machine) assignOne(index uint64, ref SubtaskRef, t *internalv1.AssignTarget) *holdfastv1.Error {
	st, j := ref.Subtask, ref.Job
	st.Attempt, st.FencingToken, st.Refusal = index, index, nil
	st.LastSeq = 0 // the client of a new attempt counts from 1 (invariant 6)
	st.NodeId, st.InstanceId, st.ProcessId = t.NodeId, t.InstanceId, t.ProcessId
	m.setSession(st, t.SessionId)
	st.Status, st.GivenUp, st.Moved = holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING, false, false
	st.LastAborted, st.FlushedBytes = 0, 0
	st.FinishedPositions, st.FinishedHandles, st.FinishedBytes = nil, nil, 0
	dropParts(j, func(p *internalv1.AckParts) bool { return p.SubtaskId == st.Id })
	makeHome(index, ref, t)
	m.beginRestore(index, ref)
	if CheckpointsEnabled(j) {
		st.Totals = addTotals(ackOf(completedCheckpoint(j), st.Id).GetTotals())
	}
	if !CheckpointsEnabled(j) || OnHost(j) {
		return nil
	}
	if !m.keyed.Restore(st.Id, j.LatestCompleted) {
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST,
			fmt.Sprintf("the state of checkpoint %d is gone", j.LatestCompleted), "checkpoint", fmt.Sprint(j.LatestCompleted))
	}
	return nil
}

// countRestarts adds a restart to the job's count for each assigned subtask that had an earlier attempt. A whole region counts
// once, and a planned move does not count.
func countRestarts(m *Machine, j jobState, targets []*internalv1.AssignTarget) {
	counted := map[uint32]bool{}
	for _, t := range targets {
		ref := m.bySubtask[t.SubtaskId]
		if st := ref.Subtask; (st.NodeId != "" || st.RestoredCheckpoint != 0 || st.Attempt != 0) && !st.Moved && !counted[ref.Vertex.Region] {
			counted[ref.Vertex.Region] = ref.Vertex.Region != 0
			j.Restart.Restarts++
		}
	}
}

// applyResumeSubtask moves an attempt to another stream of the same instance; only the attempt's token changes. If the stream
// already holds the attempt, the command only revokes the attempt's loss.
func (m *Machine) applyResumeSubtask(index uint64, c *internalv1.ResumeSubtask) *internalv1.CommandResult {
	ref := m.bySubtask[c.SubtaskId]
	st := ref.Subtask
	if st == nil {
		return refusal(jobGone())
	}
	running := st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING || st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING
	if st.Attempt != c.Attempt || st.InstanceId != c.InstanceId || st.FencingToken != c.ExpectedToken || !running || st.GivenUp {
		return m.answer(st, fenced(st))
	}
	if other, ok := m.bySession[c.SessionId]; ok && other != st.Id || !Resumable(ref) && c.SessionId != st.SessionId {
		// This attempt cannot move to another stream, because the attempt has state on a host, or has output that no checkpoint
		// contains yet. Another stream needs an Assign.
		return m.answer(st, fenced(st))
	}
	if c.SessionId != st.SessionId {
		st.FencingToken = index
		st.NodeId = c.NodeId
		m.setSession(st, c.SessionId)
	}
	st.Status = holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
	m.settleStatus(ref.Job)
	m.touch(ref.Job)
	return m.answer(st, nil)
}

// applyLose records that the process of an attempt is gone. The attempt stays current until the next Assign, and may still resume
// unless the worker abandoned the attempt.
func (m *Machine) applyLose(index uint64, c *internalv1.LoseSubtask) *internalv1.CommandResult {
	ref := m.bySubtask[c.SubtaskId]
	if c.HostSilent && ref.Subtask.GetStatus() == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING && ref.Subtask.FencingToken == c.FencingToken {
		if e := m.countLostHost(index, ref, c.TimeMs); e != nil {
			m.remember(ref, c.Error, holdfastv1.ExceptionClass_EXCEPTION_CLASS_LOST, c.TimeMs)
			m.suspend(index, ref.Job, nil, e)
			return m.answer(ref.Subtask, nil)
		}
	}
	if ref.Vertex.GetRegion() != 0 {
		return m.applyLoseOfRegion(index, ref, c)
	}
	if waits := ref.Subtask.GetStatus() == holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING; waits && c.GivenUp && ref.Subtask.FencingToken == c.FencingToken {
		ref.Subtask.GivenUp = true // the loss is certain and must not be revoked
		m.touch(ref.Job)
		return m.answer(ref.Subtask, nil)
	}
	if ref.Subtask == nil || ref.Subtask.FencingToken != c.FencingToken || ref.Subtask.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_FENCED, "the attempt is not running"))
	}
	m.remember(ref, c.Error, holdfastv1.ExceptionClass_EXCEPTION_CLASS_LOST, c.TimeMs)
	if c.Died {
		if e := m.countEnd(ref, end{record: c.InHand, timeMs: c.TimeMs}); e != nil {
			m.suspend(index, ref.Job, nil, e)
			return m.answer(ref.Subtask, nil)
		}
	}
	ref.Subtask.Status, ref.Subtask.GivenUp = holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING, c.GivenUp
	m.settleStatus(ref.Job)
	m.touch(ref.Job)
	return m.answer(ref.Subtask, nil)
}

// applyFail ends an attempt that reported a failure, and applies the restart strategy. Each token can fail only once.
func (m *Machine) applyFail(index uint64, c *internalv1.FailSubtask) *internalv1.CommandResult {
	ref := m.bySubtask[c.SubtaskId]
	if ref.Subtask == nil || ref.Subtask.FencingToken != c.FencingToken || !Assignable(ref.Job.Status) || ref.Subtask.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED {
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_FENCED, "the attempt has ended"))
	}
	j := ref.Job
	if HasHome(j) && c.Error.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST {
		ref.Subtask.HomeLost = true
	}
	cause := m.inTermsOfFiles(c.Error)
	class := exceptionClass(c.FailureClass)
	if c.InHand != nil && c.Error.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_FAILED && m.Has(feature.UserSnapshotFailures) {
		class = holdfastv1.ExceptionClass_EXCEPTION_CLASS_USER // a function has not returned
	}
	m.remember(ref, cause, class, c.TimeMs)
	m.failTrial(j, class == holdfastv1.ExceptionClass_EXCEPTION_CLASS_USER)
	backingOff := anyFailed(j)
	m.abortPending(j, Failure(cause.GetReason(), "a subtask failed"), c.TimeMs)
	m.fence(index, ref.Subtask, holdfastv1.SubtaskStatus_SUBTASK_STATUS_FAILED)
	m.endRegion(index, ref)
	m.touch(j)
	if m.suspends(j, cause) {
		m.suspend(index, j, nil, cause)
		return m.answer(ref.Subtask, nil)
	}
	if c.InHand != nil {
		e := end{record: c.InHand, timeMs: c.TimeMs}
		if c.FailureClass == holdfastv1.FailureClass_FAILURE_CLASS_USER {
			e.why = c.Error
		}
		if e := m.countEnd(ref, e); e != nil {
			m.suspend(index, j, nil, e)
			return m.answer(ref.Subtask, nil)
		}
	}
	m.restart(index, j, c.Error, failedAt{nowMs: c.TimeMs, jitter: c.Jitter, backingOff: backingOff})
	return m.answer(ref.Subtask, nil)
}

// inTermsOfFiles turns the gap of a file source into a source that needs a repair, because files have no topics or offsets. It
// returns any other error unchanged.
func (m *Machine) inTermsOfFiles(e *holdfastv1.Error) *holdfastv1.Error {
	if e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE || !isFileGap(e) || !m.Has(feature.SourceRepairs) {
		return e
	}
	e = proto.CloneOf(e)
	e.Reason = holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL
	e.Metadata = map[string]string{"gap": e.Metadata["gap"], "source_state": "needs_repair"}
	return e
}

// isFileGap reports whether an error says that the rest of a file cannot be read.
func isFileGap(e *holdfastv1.Error) bool {
	gap := e.GetMetadata()["gap"]
	return gap == "file_changed" || gap == "file_damaged"
}

// failAll ends all attempts of a job after a failure that belongs to no single subtask, and applies the restart strategy.
func (m *Machine) failAll(index uint64, j jobState, e *holdfastv1.Error, class holdfastv1.ExceptionClass, timeMs int64, jitter float64) {
	m.remember(SubtaskRef{Job: j, Vertex: &internalv1.Vertex{}, Subtask: &internalv1.Subtask{}}, e, class, timeMs)
	backingOff := anyFailed(j)
	done := FinishedForGood(j)
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		if !done(v, st) {
			m.fence(index, st, holdfastv1.SubtaskStatus_SUBTASK_STATUS_FAILED)
		}
	})
	m.touch(j)
	m.restart(index, j, e, failedAt{nowMs: timeMs, jitter: jitter, backingOff: backingOff})
}

// `restart` applies the restart strategy after a failure: the job either waits for its restart delay or fails.
func (m *Machine) restart(index uint64, j jobState, e *holdfastv1.Error, at failedAt) {
	timeMs := at.nowMs
	at.nowMs = m.clock(timeMs)
	delay, ok := nextRestart(j, at)
	if !ok {
		m.endJob(index, j, holdfastv1.JobStatus_JOB_STATUS_FAILED, e, timeMs)
		return
	}
	j.Restart.NotBeforeMs = at.nowMs + int64(delay)
	j.Reason = e
	m.settleStatus(j)
}

// anyFailed reports whether a subtask of the job waits for its restart.
func anyFailed(j jobState) (found bool) {
	ForSubtasks(j, func(_ vertexState, st subtaskState) {
		found = found || st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FAILED
	})
	return found
}

// `fence` invalidates every token that was ever issued for the subtask.
func (m *Machine) fence(index uint64, st subtaskState, status holdfastv1.SubtaskStatus) {
	st.Attempt, st.FencingToken, st.LastSeq, st.Refusal = index, index, 0, nil
	st.NodeId, st.InstanceId, st.ProcessId = "", "", ""
	m.setSession(st, "")
	st.Status, st.GivenUp = status, false
}

func (m *Machine) setSession(st subtaskState, session string) {
	if st.SessionId != "" {
		delete(m.bySession, st.SessionId)
	}
	st.SessionId = session
	if session != "" {
		m.bySession[session] = st.Id
	}
}

// `remember` adds a failure to a job's exception history. Call it before `fence`, which forgets who held the attempt.
func (m *Machine) remember(ref SubtaskRef, e *holdfastv1.Error, class holdfastv1.ExceptionClass, timeMs int64) {
	m.metrics.failures.WithLabelValues(ReasonName(e.GetReason())).Inc()
	ref.Job.Exceptions = append(ref.Job.Exceptions, &holdfastv1.ExceptionRecord{
		TimeMs: timeMs, OperatorUid: ref.Vertex.OperatorUid, SubtaskIndex: ref.Subtask.Index, Attempt: ref.Subtask.Attempt,
		NodeId: ref.Subtask.NodeId, NodeName: m.NodeName(ref.Subtask.NodeId), ProcessId: ref.Subtask.ProcessId, Error: e, ExceptionClass: class,
	})
	if n := len(ref.Job.Exceptions); n > MaxExceptions {
		ref.Job.Exceptions = ref.Job.Exceptions[n-MaxExceptions:]
	}
}

// `suspends` reports whether a failure suspends the job because no restart can fix the failure.
func (m *Machine) suspends(j jobState, e *holdfastv1.Error) bool {
	switch e.GetReason() {
	case holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE,
		holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST,
		holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE,
		holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED:
		return true
	case holdfastv1.ErrorReason_ERROR_REASON_TOO_MANY_FAILED_RECORDS:
		return m.Has(feature.FailedRecords)
	case holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE, holdfastv1.ErrorReason_ERROR_REASON_VALUE_TOO_LARGE:
		// These are flushes that a host refused, nodes without room for the job, and sources that cannot track any more files.
		return OnHost(j) || e.Metadata["node"] != "" && m.Has(feature.MemorySuspension) || e.Metadata["source_state"] != "" && m.Has(feature.Connectors)
	case holdfastv1.ErrorReason_ERROR_REASON_QUOTA_EXCEEDED:
		return m.Has(feature.Quotas)
	case holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, holdfastv1.ErrorReason_ERROR_REASON_SOURCE_NOT_FOUND:
		return e.Metadata["source_state"] != "" && m.Has(feature.SourceRepairs)
	}
	return false
}
