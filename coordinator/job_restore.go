package coordinator

import (
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// maxRestoredID is the highest checkpoint id that can be restored. The limit leaves enough ids for the new job's checkpoints.
const maxRestoredID = 1 << 62

// checkRestore refuses a snapshot that another job owns. The node that read the snapshot has already validated its contents.
func (m *Machine) checkRestore(r *internalv1.Restore) *holdfastv1.Error {
	if r == nil {
		return nil
	}
	path := r.From.GetPath()
	if path == "" || len(r.MetadataSha256) != hashBytes || r.CheckpointId == 0 || r.CheckpointId > maxRestoredID {
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "the restore lacks the path, the hash of the metadata or the checkpoint id of a snapshot", "field", "restore")
	}
	owned := func(j jobState, how string) *holdfastv1.Error {
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED,
			fmt.Sprintf("the snapshot %s %s by job %q (%s), which deletes it when it needs it no more; take a savepoint of that job, and begin from it", Quote(path), how, j.Spec.Name, j.JobId), "job_id", j.JobId)
	}
	isCopy := r.Copied && m.Has(feature.RestoredCopies)
	for _, j := range m.jobs {
		if j.JobId == r.OwnerJobId && !isCopy && (!Ended(j.Status) || m.directoryGoes(j)) {
			return owned(j, "is owned")
		}
		if j.Restore.GetFrom().GetPath() != path {
			continue
		}
		switch {
		case claims(j) && (!Ended(j.Status) || j.DeleteRestored):
			return owned(j, "was claimed")
		case r.From.ClaimMode == holdfastv1.ClaimMode_CLAIM_MODE_CLAIM && !Ended(j.Status) && j.LatestCompleted == 0:
			return Failure(holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED,
				fmt.Sprintf("the snapshot %s cannot be claimed: job %q (%s) restores from it and has completed no checkpoint of its own yet", Quote(path), j.Spec.Name, j.JobId), "job_id", j.JobId)
		}
	}
	return m.checkOutputMode(r)
}

// SnapshotNeeded returns the reason why the snapshot at `path` may not be deleted, or nil. A checkpoint is needed while `owner`,
// the job that wrote the checkpoint, is running. A restored job also needs the snapshot that it started from, as long as the job
// owns the snapshot, has no checkpoint of its own, or has yet to publish the snapshot's output.
func (view *View) SnapshotNeeded(path, owner string) *holdfastv1.Error {
	for _, j := range view.jobs {
		why := ""
		restored := j.Restore.GetFrom().GetPath() == path
		switch {
		case owner != "" && j.JobId == owner && (!Ended(j.Status) || view.directoryGoes(j)):
			why = "is a checkpoint of"
		case restored && claims(j) && (!Ended(j.Status) || j.DeleteRestored):
			why = "was claimed by"
		case restored && !Ended(j.Status) && j.LatestCompleted == 0:
			why = "is what a restart would begin from of"
		default:
			continue
		}
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE,
			fmt.Sprintf("the snapshot %s %s job %q (%s), which is %s; end that job first (`holdfast stop` keeps its state)", Quote(path), why, j.Spec.Name, j.JobId, statusName(j.Status)), "job_id", j.JobId)
	}
	if j := view.unpublishedIn(path, owner); j != nil {
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE,
			fmt.Sprintf("the snapshot %s has output that job %q (%s) has yet to publish; wait for it (`holdfast describe` shows it)", Quote(path), j.Spec.Name, j.JobId), "job_id", j.JobId)
	}
	return nil
}

func claims(j jobState) bool {
	return j.Restore.GetFrom().GetClaimMode() == holdfastv1.ClaimMode_CLAIM_MODE_CLAIM
}

// subsumeRestored releases the snapshot that a job has claimed, if any.
func subsumeRestored(j jobState) {
	if claims(j) && !j.RestoreSubsumed {
		j.RestoreSubsumed, j.DeleteRestored = true, true
	}
}

// beginRestore chooses the state that a new attempt starts from. With checkpoints, that is the newest completed checkpoint, or the
// job's restore point if there is none yet. Without checkpoints, attempts start from the restore point until one of them has loaded
// that point. Later attempts use the current state. If the job is paused at a savepoint, later attempts also use the savepoint's
// positions.
func (m *Machine) beginRestore(index uint64, ref SubtaskRef) {
	st, j := ref.Subtask, ref.Job
	st.LoadedChunks = 0
	hostLoads := OnHost(j) && m.Has(feature.HostRestores) // rule L1
	switch {
	case CheckpointsEnabled(j) && (j.LatestCompleted != 0 || j.Restore == nil):
		st.RestoredCheckpoint, st.Loading = j.LatestCompleted, hostLoads && j.LatestCompleted != 0
	case CheckpointsEnabled(j):
		st.RestoredCheckpoint, st.Loading = j.Restore.CheckpointId, (hostLoads || !OnHost(j)) && j.Restore.CheckpointId != 0
	case j.Restore != nil && (st.RestoredAttempt == 0 || st.Loading):
		st.RestoredCheckpoint, st.RestoredAttempt, st.Loading = j.Restore.CheckpointId, index, j.Restore.CheckpointId != 0
		if !OnHost(j) {
			m.keyed.Restore(st.Id, 0)
		}
	default:
		st.RestoredCheckpoint, st.StandsAt = st.StandsAt, 0
	}
}

// applyLoad applies one chunk of a subtask's initial state. For a backend that keeps state on hosts, there is only a final, empty
// chunk, which says that the state is open.
func (m *Machine) applyLoad(index uint64, c *internalv1.LoadState) *internalv1.CommandResult {
	ref := m.bySubtask[c.SubtaskId]
	st := ref.Subtask
	switch {
	case st == nil:
		return refusal(jobGone())
	case !tokenIsCurrent(st, c.FencingToken):
		return m.answer(st, fenced(st))
	case c.Chunk <= st.LoadedChunks:
		m.metrics.countUnchanged("load_state", reasonDuplicate)
		return m.answer(st, nil)
	case !st.Loading:
		return m.answer(st, Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "the subtask does not begin from a snapshot outside"))
	case c.Chunk != st.LoadedChunks+1:
		return m.answer(st, notApplied(holdfastv1.ErrorReason_ERROR_REASON_SEQ_GAP,
			fmt.Sprintf("chunk %d does not follow %d; send again from there", c.Chunk, st.LoadedChunks), "chunk", fmt.Sprint(st.LoadedChunks)))
	case OnHost(ref.Job) && len(c.Sections) > 0:
		return m.answer(st, Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "the state of this job is on its hosts and not in the log"))
	}
	if !OnHost(ref.Job) {
		if e := m.keyed.Load(c.SubtaskId, c.Sections); e != nil {
			m.nameState(ref, e)
			m.suspend(index, ref.Job, nil, e)
			return m.answer(st, e)
		}
	}
	st.LoadedChunks, st.Loading = c.Chunk, !c.Last
	if c.Last {
		m.settleOrigin(ref.Job)
		m.settleStatus(ref.Job)
		m.touch(ref.Job)
	}
	return m.answer(st, nil)
}

// Restoring reports whether a subtask has an attempt that is still loading its state.
func Restoring(st subtaskState) bool {
	return st.Loading && st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
}

func stillLoading() *holdfastv1.Error {
	return notApplied(holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE, "the state of the attempt is still being loaded")
}

// fromRestore reports whether a subtask's current or next attempt starts from the job's restore point.
func fromRestore(j jobState, st subtaskState) bool {
	switch {
	case j.Restore == nil:
		return false
	case CheckpointsEnabled(j):
		return j.LatestCompleted == 0
	}
	return st.RestoredAttempt == 0 || st.RestoredAttempt == st.Attempt
}
