package jobs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Begun is the response to a call that starts an operation.
type Begun interface {
	GetOperationId() string
	GetCheckpointId() uint64
}

// Begin starts an operation under a request id.
type Begin func(ctx context.Context, s holdfastv1.JobServiceClient, requestID string) (Begun, error)

// TakeCheckpoint triggers a checkpoint and waits until it completes or is aborted. An aborted checkpoint yields an *exit.Error with
// the reason.
func TakeCheckpoint(ctx context.Context, c *connect.Cluster, job string) (*holdfastv1.Checkpoint, error) {
	return Operate(ctx, c, func(ctx context.Context, s holdfastv1.JobServiceClient, id string) (Begun, error) {
		return s.TriggerCheckpoint(ctx, &holdfastv1.TriggerCheckpointRequest{Job: job, RequestId: id})
	}, nil)
}

// Operate starts an operation and waits for its outcome. A failure is an *exit.Error with the reason. If `look` is not nil, it
// receives progress updates. If a savepoint fails because one of the job's processes went away, Operate starts the savepoint again.
// The retry uses the newest completed checkpoint.
func Operate(ctx context.Context, c *connect.Cluster, begin Begin, look func(*holdfastv1.Checkpoint)) (*holdfastv1.Checkpoint, error) {
	for tries := 1; ; tries++ {
		begun, err := start(ctx, c, begin)
		if err != nil {
			return nil, err
		}
		done, err := outcome(ctx, c, begun, look)
		if tries == mostTries || !processWent(done) {
			return done, err
		}
	}
}

// mostTries is the maximum number of times that a savepoint is started.
const mostTries = 3

func processWent(c *holdfastv1.Checkpoint) bool {
	return c.GetKind() == holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT && c.GetStatus() == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_ABORTED &&
		c.GetReason().GetReason() == holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST
}

// outcome waits for the end of an operation. It returns the checkpoint even if the operation failed.
func outcome(ctx context.Context, c *connect.Cluster, begun Begun, look func(*holdfastv1.Checkpoint)) (*holdfastv1.Checkpoint, error) {
	for {
		op, err := Call(ctx, c, func(ctx context.Context, s holdfastv1.JobServiceClient) (*holdfastv1.GetOperationResponse, error) {
			return s.GetOperation(ctx, &holdfastv1.GetOperationRequest{OperationId: begun.GetOperationId()})
		})
		if err != nil {
			return nil, err
		}
		switch op.GetStatus() {
		case holdfastv1.OperationStatus_OPERATION_STATUS_COMPLETED:
			return op.GetCheckpoint(), nil
		case holdfastv1.OperationStatus_OPERATION_STATUS_FAILED:
			return op.GetCheckpoint(), failed(begun.GetCheckpointId(), op)
		}
		if look != nil && op.GetCheckpoint() != nil {
			look(op.GetCheckpoint())
		}
		if err := Pause(ctx, operationPoll); err != nil {
			return nil, err
		}
	}
}

// `start` starts an operation. If another checkpoint is pending, usually a periodic one, `start` waits for that checkpoint to end.
func start(ctx context.Context, c *connect.Cluster, begin Begin) (Begun, error) {
	give := time.Now().Add(c.Patience())
	for {
		id := RequestID()
		begun, err := Call(ctx, c, func(ctx context.Context, s holdfastv1.JobServiceClient) (Begun, error) {
			return begin(ctx, s, id)
		})
		var e *exit.Error
		if !errors.As(err, &e) || e.Reason != "CHECKPOINT_PENDING" || time.Now().After(give) {
			return begun, err
		}
		if err := Pause(ctx, operationPoll); err != nil {
			return nil, err
		}
	}
}

// `failed` returns the error of a failed operation. It distinguishes an aborted checkpoint from a completed one whose savepoint was
// not written.
func failed(id uint64, op *holdfastv1.GetOperationResponse) error {
	c := op.GetCheckpoint()
	if c.GetStatus() == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
		reason := op.GetError()
		if reason == nil {
			reason = c.GetExportError()
		}
		return &exit.Error{
			Code: exit.Failure, Reason: ReasonName(reason.GetReason()),
			Message: fmt.Sprintf("the savepoint was not written, but its checkpoint %d is complete: %s", id, reason.GetMessage()),
		}
	}
	return aborted(id, c.GetReason())
}
