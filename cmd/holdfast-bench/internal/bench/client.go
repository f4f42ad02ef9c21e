package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// client speaks the operator protocol for one subtask of a benchmark's job. It belongs to one
// goroutine, apart from its heartbeats. A slot receives its messages in the background, so that
// a benchmark can send on a schedule; a lane receives them itself, which is cheaper.
type client struct {
	c       *cluster
	job     string // the name
	stream  holdfastv1.OperatorService_RunClient
	cancel  context.CancelFunc
	sending sync.Mutex
	assign  *holdfastv1.Assign
	// seq is the number of the last flush.
	seq uint64
}

// submit submits a job and returns its id.
func (c *cluster) submit(ctx context.Context, job *holdfastv1.JobSpec) (string, error) {
	submitted, err := jobs.Call(ctx, c.calls, func(ctx context.Context, j holdfastv1.JobServiceClient) (*holdfastv1.SubmitResponse, error) {
		return j.Submit(ctx, &holdfastv1.SubmitRequest{Spec: job, SubmissionId: job.Name})
	})
	if err != nil {
		return "", fmt.Errorf("submit the benchmark's job: %w", err)
	}
	return submitted.JobId, nil
}

// start submits a job with one subtask and takes that subtask.
func (c *client) start(ctx context.Context, conn *grpc.ClientConn, job *holdfastv1.JobSpec) error {
	id, err := c.c.submit(ctx, job)
	if err != nil {
		return err
	}
	if err = c.take(ctx, conn, id, 1, beatEvery); err != nil {
		c.close()
	}
	return err
}

// take opens the stream, waits for a subtask of the job, and starts the heartbeats.
func (c *client) take(ctx context.Context, conn *grpc.ClientConn, jobID string, splits int, beat time.Duration) (err error) {
	ctx, c.cancel = context.WithCancel(ctx)
	defer time.AfterFunc(c.c.patience(), bug.Guarded(c.cancel)).Stop()
	if c.stream, err = holdfastv1.NewOperatorServiceClient(conn).Run(ctx); err == nil {
		err = c.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Hello{Hello: &holdfastv1.Hello{
			ProtocolVersion: 1, ClientName: "holdfast-bench", JobId: jobID, OperatorUids: []string{sourceUID, countUID},
			InstanceId: rand.Text(), ProcessId: c.job,
		}}})
	}
	for err == nil && c.assign == nil {
		var m *holdfastv1.HostMessage
		m, err = c.stream.Recv()
		c.assign = m.GetAssign()
		if m.GetDiscoverSplits() != nil {
			found := &holdfastv1.SplitsFound{OperatorUid: sourceUID}
			for i := range splits {
				found.Splits = append(found.Splits, &holdfastv1.Split{Topic: topic, Partition: uint32(i), StartOffset: proto.Int64(0)})
			}
			err = c.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_SplitsFound{SplitsFound: found}})
		}
	}
	if err != nil {
		return fmt.Errorf("wait for a subtask of the benchmark's job: %w", err)
	}
	bug.Go(func() { c.beat(ctx, beat) })
	return nil
}

// close cancels the job and ends the stream.
func (c *client) close() {
	c.c.cancelJob(c.job)
	c.cancel()
}

func (c *client) send(m *holdfastv1.OperatorMessage) error {
	c.sending.Lock()
	defer c.sending.Unlock()
	return c.stream.Send(m)
}

func (c *client) beat(ctx context.Context, every time.Duration) {
	t := time.NewTicker(every)
	defer t.Stop()
	for n := uint64(1); ; n++ {
		select {
		case <-t.C:
			if c.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Heartbeat{Heartbeat: &holdfastv1.Heartbeat{Sequence: n}}}) != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// ready passes the barrier of a checkpoint and reports the source's position at once.
func (c *client) ready(checkpoint uint64, position int64) error {
	token := c.assign.FencingToken
	if err := c.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_BarrierPassed{BarrierPassed: &holdfastv1.BarrierPassed{
		FencingToken: token, CheckpointId: checkpoint}}}); err != nil {
		return err
	}
	c.seq++
	return c.send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_CheckpointReady{CheckpointReady: &holdfastv1.CheckpointReady{
		FencingToken: token, Seq: c.seq, CheckpointId: checkpoint, Positions: []*holdfastv1.Position{{Topic: topic, NextOffset: position, LeaderEpoch: -1}}}}})
}
