package driver

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Restores and uploads take as long as they need, provided that they make progress (rules L1 and L2 of integration/models). Hosts include
// the progress in their stream reports, so a new leader also learns of the progress.

// `progress` records how far a subtask's restore or upload has advanced, as seen by the leader.
type progress struct {
	token, checkpoint uint64 // checkpoint is 0 for a restore
	steps             uint64
	at                time.Time // when the count of steps last changed, or when this leader first looked
}

// transferOf returns the host's recent report on a subtask's restore or upload, or nil if there is none.
func (d *Driver) transferOf(now time.Time, st *internalv1.Subtask) *internalv1.StreamTransfer {
	if x := d.streamOf(now, st).GetTransfer(); x != nil && x.FencingToken == st.FencingToken {
		return x
	}
	return nil
}

// idleFor returns how long this leader has seen no progress in a subtask's upload for the given checkpoint. If `checkpoint` is 0,
// idleFor looks at the subtask's restore instead.
func (d *Driver) idleFor(now time.Time, t *jobTimers, st *internalv1.Subtask, checkpoint uint64) time.Duration {
	p := t.progress[st.Id]
	if p.token != st.FencingToken || p.checkpoint != checkpoint {
		p = progress{token: st.FencingToken, checkpoint: checkpoint, at: now}
		if checkpoint != 0 {
			p.at = t.pendingSince
		}
	}
	if x := d.transferOf(now, st); x != nil && x.Transfer.GetUploadCheckpointId() == checkpoint && x.Steps != p.steps {
		p.steps, p.at = x.Steps, now
	}
	if t.progress == nil {
		t.progress = map[uint64]progress{}
	}
	t.progress[st.Id] = p
	return now.Sub(p.at)
}

// uploadsProceed reports whether the pending checkpoint waits only for subtasks whose uploads have made progress within the
// timeout. Aborting such a checkpoint would not help: the next one has at least as much to upload.
func (d *Driver) uploadsProceed(now time.Time, j *internalv1.Job, t *jobTimers, timeout time.Duration) bool {
	if !coordinator.OnHost(j) {
		return false
	}
	done := make(map[uint64]bool, len(j.Pending.Acks))
	for _, a := range j.Pending.Acks {
		done[a.SubtaskId] = true
	}
	proceed := len(done) < coordinator.CountSubtasks(j)
	coordinator.ForSubtasks(j, func(_ *internalv1.Vertex, st *internalv1.Subtask) {
		if !done[st.Id] && d.idleFor(now, t, st, j.Pending.Id) >= timeout {
			proceed = false
		}
	})
	return proceed
}

// leastRestorePatience is the minimum time that a restore may go without progress, however short the checkpoint timeout is.
const leastRestorePatience = time.Minute

// stalledRestore proposes to end an attempt whose restore has made no progress for too long. The limit is one checkpoint timeout,
// plus one more for each failed checkpoint that the job tolerates.
func (d *Driver) stalledRestore(now time.Time, j *internalv1.Job, t *jobTimers) (c *internalv1.Command) {
	if !coordinator.OnHost(j) || !coordinator.CheckpointsEnabled(j) {
		return nil
	}
	config := j.Spec.Checkpoint
	timeout := time.Duration(config.TimeoutMs) * time.Millisecond
	coordinator.ForSubtasks(j, func(v *internalv1.Vertex, st *internalv1.Subtask) {
		if c != nil || !coordinator.Restoring(st) {
			return
		}
		idle := d.idleFor(now, t, st, 0)
		if idle < leastRestorePatience || idle/time.Duration(1+int64(config.TolerableFailedCheckpoints)) < timeout {
			return
		}
		c = &internalv1.Command{Command: &internalv1.Command_FailSubtask{FailSubtask: &internalv1.FailSubtask{
			SubtaskId: st.Id, FencingToken: st.FencingToken, FailureClass: holdfastv1.FailureClass_FAILURE_CLASS_EXTERNAL, TimeMs: now.UnixMilli(),
			Error: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STORAGE_UNAVAILABLE, fmt.Sprintf(
				"the restore of checkpoint %d into subtask %d of %q has made no progress for %s; check the log and the disk of its node, and the checkpoint storage",
				st.RestoredCheckpoint, st.Index, v.OperatorUid, idle.Round(time.Second)), "node", st.NodeId),
		}}}
	})
	return c
}

// shownAfterMs is how long a restore or an upload must have taken to appear in a description.
const shownAfterMs = 1000

// describeTransfer returns a subtask's current restore or upload, for use in the subtask's description. It returns nil if there is
// neither.
func (d *Driver) describeTransfer(now time.Time, st *internalv1.Subtask) *holdfastv1.StateTransfer {
	if x := d.transferOf(now, st).GetTransfer(); x.GetElapsedMs() >= shownAfterMs {
		return proto.CloneOf(x)
	}
	return nil
}
