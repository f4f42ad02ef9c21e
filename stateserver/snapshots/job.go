package snapshots

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

// jobFormat is the format name for the state of a job in this cluster. Only the job's Source can read that state.
const jobFormat = "job"

// `job` is a job's checkpoint that a Reader reads in place, instead of from a directory.
type job struct {
	snap *coordinator.Snapshot
	src  Source
}

// OfJob opens a completed checkpoint of a job of this cluster in place, from the log and from the files that the job's hosts wrote.
// src may be nil if only the manifest is needed.
func OfJob(snap *coordinator.Snapshot, src Source) *Reader {
	heads := map[string]string{}
	for _, v := range snap.Vertices {
		for _, uid := range v.Chain {
			heads[uid] = v.OperatorUID
		}
	}
	return &Reader{
		snap: &metadata.Snapshot{Metadata: jobManifest(snap), Files: storage.NewJobManager(0)}, files: storage.NewJobManager(0),
		heads: heads, job: &job{snap, src},
	}
}

// jobManifest returns the manifest of a checkpoint, without the files. For a job without a completed checkpoint, it lists the
// states that the specification declares.
func jobManifest(snap *coordinator.Snapshot) *holdfastv1.CheckpointMetadata {
	m := manifestOf(snap, Target{Kind: holdfastv1.SnapshotKind_SNAPSHOT_KIND_CHECKPOINT})
	migration.Snapshot(m)
	for _, op := range m.Operators {
		uid, unkeyed := op.Operator.Uid, len(op.Operator.OperatorStates) > 0
		v := vertexOf(snap, uid)
		if v == nil || len(op.Operator.States) == 0 && !unkeyed {
			continue
		}
		ids := statesOf(v, uid)
		for i := range v.Subtasks {
			s := subtaskOf(snap, v, i, len(ids) > 0)
			if len(ids) > 0 {
				x := &holdfastv1.StateSnapshot{Backend: snap.Spec.StateBackend.GetName(), Format: jobFormat}
				for _, id := range ids {
					x.States, x.StateIds = append(x.States, id.StateName), append(x.StateIds, id.Id)
				}
				s.Snapshots = []*holdfastv1.StateSnapshot{x}
			}
			s.OperatorState = nativeOperatorState(coordinator.OperatorStatePart(ackOf(snap, v.Subtasks[i].ID).GetHandles()), uid)
			if unkeyed && snap.Checkpoint.Id == 0 {
				s.OperatorState = &holdfastv1.Content{}
			}
			op.Subtasks = append(op.Subtasks, s)
		}
	}
	return m
}

// `subtask` finds a subtask by the first operator of its chain.
func (j *job) subtask(head string, index uint32) (coordinator.SubtaskRange, coordinator.Space, error) {
	if v := vertexOf(j.snap, head); v != nil && int(index) < len(v.Subtasks) {
		return v.Subtasks[index], v.Spaces[index], nil
	}
	return coordinator.SubtaskRange{}, coordinator.Space{}, fmt.Errorf("%w: job %s has no subtask %d for operator %q", backend.ErrDamaged, j.snap.JobID, index, head)
}

// `entries` returns the entries of all states of a subtask, with their original state numbers.
func (j *job) entries(ctx context.Context, key nativeKey) (backend.Entries, error) {
	st, space, err := j.subtask(key.head, key.index)
	if err != nil {
		return nil, err
	}
	return j.src.Entries(ctx, st, space)
}

// operatorStates returns the operator states of an operator's chain.
func (j *job) operatorStates(ctx context.Context, head string, index uint32) (*holdfastv1.OperatorStates, error) {
	st, _, err := j.subtask(head, index)
	if err != nil {
		return nil, err
	}
	return j.src.OperatorStates(ctx, st)
}
