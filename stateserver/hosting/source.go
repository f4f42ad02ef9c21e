package hosting

import (
	"context"
	"fmt"
	"io"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// checkpointSource implements [snapshots.Source].
type checkpointSource struct {
	m    *States
	snap *coordinator.Snapshot
}

// Source returns a source for the state in a completed checkpoint of a job, whichever backend wrote it.
func (m *States) Source(snap *coordinator.Snapshot) snapshots.Source {
	return checkpointSource{m, snap}
}

// Entries implements [snapshots.Source].
func (x checkpointSource) Entries(ctx context.Context, st coordinator.SubtaskRange, space coordinator.Space) (es backend.Entries, err error) {
	if x.snap.Spec.StateBackend.Name != coordinator.MemoryBackend {
		return x.m.SnapshotEntries(ctx, x.snap, st.ID)
	}
	x.m.node.Read(func(_ *coordinator.Machine, k *keyed.Store) {
		var f *keyed.Frozen
		if f, err = k.Frozen(st.ID, x.snap.Checkpoint.Id); err == nil {
			es = snapshots.Frozen(f, space)
		}
	})
	if err != nil {
		return nil, fmt.Errorf("checkpoint %d is not in the log any more: %w", x.snap.Checkpoint.Id, err)
	}
	return es, nil
}

// OperatorStates implements [snapshots.Source].
func (x checkpointSource) OperatorStates(ctx context.Context, st coordinator.SubtaskRange) (*holdfastv1.OperatorStates, error) {
	for _, a := range x.snap.Checkpoint.Acks {
		if a.SubtaskId == st.ID {
			return x.m.readOperatorState(ctx, x.snap.JobID, x.snap.Spec.Checkpoint, coordinator.OperatorStatePart(a.Handles))
		}
	}
	return nil, nil
}

// InFlight implements [snapshots.Source].
func (x checkpointSource) InFlight(ctx context.Context, st coordinator.SubtaskRange) (*holdfastv1.InFlight, error) {
	for _, a := range x.snap.Checkpoint.Acks {
		if a.SubtaskId == st.ID {
			return x.m.readInFlight(ctx, x.snap.JobID, x.snap.Spec.Checkpoint, coordinator.InFlightPart(a.Handles))
		}
	}
	return nil, fmt.Errorf("%w: checkpoint %d has no state of subtask %d", backend.ErrDamaged, x.snap.Checkpoint.Id, st.ID)
}

// Output implements [snapshots.Source].
func (x checkpointSource) Output(ctx context.Context, u *holdfastv1.OutputUnit) (io.ReadCloser, error) {
	stores := x.m.directories
	var job storage.Storage
	if url := x.snap.Spec.Checkpoint.Directory; url != "" {
		dir, err := stores.Get(ctx, url)
		if err != nil {
			return nil, err
		}
		job = storage.Sub(dir, x.snap.JobID)
	}
	return snapshots.OpenOutput(ctx, stores.Registry, job, u)
}

// SnapshotEntries reads the entries of one subtask in a completed checkpoint.
func (m *States) SnapshotEntries(ctx context.Context, snap *coordinator.Snapshot, subtask uint64) (backend.Entries, error) {
	space, ok := spaceIn(snap, subtask)
	if !ok || m.backends == nil {
		return nil, fmt.Errorf("checkpoint %d has no state of subtask %d that this node can read", snap.Checkpoint.Id, subtask)
	}
	b, err := m.backends.Get(snap.Spec.StateBackend.Name)
	if err != nil {
		return nil, err
	}
	files, err := m.directories.Files(ctx, snap.JobID, subtask, coordinator.FilesOf(snap.Spec.Checkpoint, snap.Checkpoint), 0, 0)
	if err != nil {
		return nil, err
	}
	var handles []*holdfastv1.StateHandle
	for _, a := range snap.Checkpoint.Acks {
		if a.SubtaskId == subtask {
			for _, h := range coordinator.BackendParts(a.Handles) {
				handles = append(handles, proto.CloneOf(h))
			}
		}
	}
	if len(handles) == 0 {
		return snapshots.None{}, nil
	}
	return b.ReadSnapshot(ctx, backend.Spec{Name: fmt.Sprintf("%d-read", subtask), Space: space}, files, handles)
}

// spaceIn returns the keyed state of a subtask at a checkpoint.
func spaceIn(snap *coordinator.Snapshot, subtask uint64) (keyedstate.SpaceConfig, bool) {
	for _, v := range snap.Vertices {
		for i, st := range v.Subtasks {
			if st.ID == subtask {
				return raftstore.SpaceConfig(v.Spaces[i]), true
			}
		}
	}
	return keyedstate.SpaceConfig{}, false
}
