package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/internal/grpctls"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// counter is the operator process.
type counter struct {
	c     *cluster
	job   string
	cmd   *exec.Cmd
	lines *bufio.Scanner
}

// startOperator starts an operator process of a job of a measurement.
func (c *cluster) startOperator(ctx context.Context, job string, command []string, args ...string) (*counter, error) {
	op := &counter{c: c, job: job}
	op.cmd = exec.CommandContext(ctx, command[0], slices.Concat(command[1:], []string{"--job", job}, args)...)
	op.cmd.Env = slices.Concat(os.Environ(), grpctls.Settings{}.Override(), []string{"HOLDFAST_ADDRESS=" + strings.Join(c.calls.Addresses(), ",")}, c.operatorEnv)
	op.cmd.Stderr = os.Stderr
	out, err := op.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	op.lines = bufio.NewScanner(out)
	op.lines.Buffer(nil, 1<<20)
	return op, op.cmd.Start()
}

// line reads what the operator says next.
func (op *counter) line() (r counterLine, err error) {
	if !op.lines.Scan() {
		return r, errors.Join(errors.New("the operator of the measurement ended early"), op.lines.Err())
	}
	if err := json.Unmarshal(op.lines.Bytes(), &r); err != nil {
		return r, fmt.Errorf("the operator of the measurement said %q: %w", op.lines.Text(), err)
	}
	return r, nil
}

// end ends the process; it may be called again.
func (op *counter) end() {
	_ = op.cmd.Process.Signal(syscall.SIGKILL) // it may have ended
	_ = op.cmd.Wait()                          // killed, as asked
}

// cancelJob ends a job of a measurement.
func (c *cluster) cancelJob(job string) {
	ctx, cancel := context.WithTimeout(context.Background(), c.cfg.Patience)
	defer cancel()
	_, _ = jobs.Call(ctx, c.calls, func(ctx context.Context, j holdfastv1.JobServiceClient) (*holdfastv1.CancelResponse, error) {
		return j.Cancel(ctx, &holdfastv1.CancelRequest{Job: job, RequestId: "bench"})
	}) // at worst a job without a program is left
}

type progress struct{ entries, checkpoints uint64 }

// sofar returns how far a node's log and a job's checkpoints are.
func (c *cluster) sofar(ctx context.Context, n node, job string) (p progress, err error) {
	conn, err := c.conn(n.address)
	if err != nil {
		return p, err
	}
	d, err := connect.View(ctx, conn)
	if err != nil {
		return p, err
	}
	list, err := c.checkpoints(ctx, job)
	return progress{d.GetCommandsApplied(), list.GetCounts().GetCompleted()}, err
}

func (c *cluster) checkpoints(ctx context.Context, job string) (*holdfastv1.ListCheckpointsResponse, error) {
	return jobs.Call(ctx, c.calls, func(ctx context.Context, j holdfastv1.JobServiceClient) (*holdfastv1.ListCheckpointsResponse, error) {
		return j.ListCheckpoints(ctx, &holdfastv1.ListCheckpointsRequest{Job: job})
	})
}

// checkCounted compares the counts of a completed checkpoint with its positions:
// every record before them is counted once. The operator has ended, so its newest
// checkpoint stays.
func (c *cluster) checkCounted(ctx context.Context, job string) (int64, error) {
	list, err := c.checkpoints(ctx, job)
	if err != nil {
		return 0, err
	}
	for _, k := range list.GetCheckpoints() {
		if k.Status != holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
			continue
		}
		records := int64(0)
		for _, a := range k.Acks {
			for _, p := range a.Positions {
				records += p.NextOffset
			}
		}
		counts, err := c.scan(ctx, &holdfastv1.StateSelector{Job: job, OperatorUid: counterUID, StateName: stateName, CheckpointId: k.Id})
		if err != nil {
			return 0, fmt.Errorf("read checkpoint %d of the measurement: %w", k.Id, err)
		}
		sum := int64(0)
		for _, n := range counts {
			sum += n
		}
		if sum != records {
			return 0, fmt.Errorf("the counts are wrong: checkpoint %d is after %d records and counts %d", k.Id, records, sum)
		}
		return sum, nil
	}
	return 0, errors.New("no checkpoint completed during the measurement")
}
