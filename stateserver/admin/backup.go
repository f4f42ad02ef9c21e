package admin

import (
	"context"
	"errors"
	"io"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// snapshotPart is the number of snapshot bytes in one message.
const snapshotPart = 256 << 10

// SaveSnapshot implements holdfastv1.ClusterService. Any node has the whole state. Unless a stale snapshot is allowed, the node
// first catches up with the leader.
func (c *clusterService) SaveSnapshot(r *holdfastv1.SaveSnapshotRequest, stream holdfastv1.ClusterService_SaveSnapshotServer) error {
	ctx := stream.Context()
	if e := c.s.node.NotMember(); e != nil {
		return failure.Status(e)
	}
	if !r.Stale {
		if err := c.catchUp(ctx); err != nil {
			return err
		}
	}
	file, size, err := c.s.node.OpenSnapshot(ctx)
	if err != nil {
		return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, err.Error()+"; try another node"))
	}
	defer file.Close()
	part := &holdfastv1.SaveSnapshotResponse{TotalBytes: uint64(size)}
	buf := make([]byte, snapshotPart)
	for {
		n, err := io.ReadFull(file, buf)
		if n > 0 {
			part.Data = buf[:n]
			if err := stream.Send(part); err != nil {
				return err
			}
			part = &holdfastv1.SaveSnapshotResponse{}
		}
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return nil
		case err != nil:
			return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, "read the snapshot: "+err.Error()))
		}
	}
}

// ListBackups implements holdfastv1.ClusterService.
func (c *clusterService) ListBackups(ctx context.Context, _ *holdfastv1.ListBackupsRequest) (*holdfastv1.ListBackupsResponse, error) {
	return c.s.cfg.ListBackups(ctx), nil
}

// catchUp waits until this node has applied all log entries that are committed at the time of the call.
func (c *clusterService) catchUp(ctx context.Context) error {
	index, err := c.s.node.ReadIndex(ctx)
	if err != nil {
		return err
	}
	if err := c.s.node.WaitApplied(ctx, index); err != nil {
		e := failure.FromStore(err)
		if errors.Is(err, raftstore.ErrTimeout) {
			e.Reason = holdfastv1.ErrorReason_ERROR_REASON_PROPOSAL_TIMEOUT
		}
		e.Message = "this node has not caught up with the leader: " + e.Message
		return failure.Status(e)
	}
	return nil
}
