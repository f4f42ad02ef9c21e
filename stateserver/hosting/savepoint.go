package hosting

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
)

const (
	// delegateBytes is the threshold for delegating a savepoint. If a node holds more bytes of a subtask's files than this, that
	// node writes the subtask's part of the savepoint.
	delegateBytes = 8 << 20
	// writerSilence is how long a node that writes part of a savepoint may be silent before the request to that node is cancelled.
	writerSilence = 10 * time.Second
)

// Writer implements [snapshots.Distributed].
func (x checkpointSource) Writer(subtask uint64) (node string) {
	var holders map[string]uint64
	x.m.node.Read(func(view *coordinator.View, _ *keyed.Store) { holders = view.Holders(subtask) })
	for id, bytes := range holders {
		if bytes > max(delegateBytes, holders[node]) {
			node = id
		}
	}
	if node == x.m.node.ID() {
		return ""
	}
	return node
}

// WriteOn implements [snapshots.Distributed].
func (x checkpointSource) WriteOn(ctx context.Context, node string, to snapshots.Target, subtask uint64) snapshots.Keyed {
	files, err := x.askToWrite(ctx, node, &internalv1.WriteKeyedStateRequest{
		JobId: x.snap.JobID, CheckpointId: x.snap.Checkpoint.Id, SubtaskId: subtask, Url: to.Files.URL(), AppliedIndex: x.m.node.AppliedIndex(),
	})
	for _, of := range files {
		for _, f := range of.GetFiles() {
			if file := f.GetHandle().GetFile(); file != nil && err == nil {
				_, err = to.Files.Stat(ctx, file.Path) // the other node may lack the mount
			}
		}
	}
	if err == nil {
		return files
	}
	if ctx.Err() == nil {
		x.m.log.Warn("a node has not written its part of a savepoint, so the leader writes it", "job", x.snap.JobID, "subtask", subtask, "peer", node, "err", err)
	}
	return nil
}

func (x checkpointSource) askToWrite(ctx context.Context, node string, r *internalv1.WriteKeyedStateRequest) (snapshots.Keyed, error) {
	client, err := x.m.node.Peer(node)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(writerSilence, cancel)
	defer silence.Stop()
	stream, err := client.WriteKeyedState(ctx, r)
	var answer *internalv1.WriteKeyedStateResponse
	for err == nil && len(answer.GetSnapshots()) == 0 {
		silence.Reset(writerSilence)
		answer, err = stream.Recv()
	}
	return answer.GetSnapshots(), err
}

// WriteKeyedState writes a subtask's part of a savepoint at the leader's request.
func (m *States) WriteKeyedState(r *internalv1.WriteKeyedStateRequest, stream internalv1.PeerService_WriteKeyedStateServer) error {
	if err := m.node.WaitApplied(stream.Context(), r.AppliedIndex); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(m.node.Context(), cancel)()
	answer, done := &internalv1.WriteKeyedStateResponse{}, make(chan error, 1)
	m.node.Go(func() {
		var err error
		answer.Snapshots, err = m.writeKeyed(ctx, r)
		done <- err
	})
	for {
		select {
		case err := <-done:
			if err != nil {
				return err
			}
			return stream.Send(answer)
		case <-time.After(time.Second):
			if err := stream.Send(&internalv1.WriteKeyedStateResponse{}); err != nil {
				return err
			}
		}
	}
}

func (m *States) writeKeyed(ctx context.Context, r *internalv1.WriteKeyedStateRequest) (snapshots.Keyed, error) {
	var snap *coordinator.Snapshot
	m.node.Read(func(view *coordinator.View, _ *keyed.Store) { snap, _ = view.SnapshotOf(r.JobId, r.CheckpointId) })
	if snap == nil {
		return nil, fmt.Errorf("checkpoint %d of job %s is not retained", r.CheckpointId, r.JobId)
	}
	dir, err := m.directories.Open(ctx, r.Url)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	m.log.Info("writing the state of a subtask into a savepoint", "job", r.JobId, "subtask", r.SubtaskId, "path", r.Url)
	to := snapshots.Target{Files: dir, Kind: holdfastv1.SnapshotKind_SNAPSHOT_KIND_SAVEPOINT, Inline: int64(snap.Spec.Checkpoint.GetInlineThreshold())}
	return snapshots.WriteKeyed(ctx, to, snap, m.Source(snap), r.SubtaskId)
}
