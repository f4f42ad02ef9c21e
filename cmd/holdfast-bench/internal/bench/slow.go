package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/internal/machine"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// SlowConfig says which slow functions to measure.
type SlowConfig struct {
	// Servers are brokers of Kafka. A topic is made there, and removed again.
	Servers []string
	// Operator is the command line of the processes with the function.
	Operator []string
	// Functions are of SlowFunctions, and take Takes for each record.
	Functions []string
	Takes     time.Duration
	// Waiting are the records before the function.
	Waiting int
	// Give is how long a checkpoint and a savepoint may take; then there is no figure.
	Give time.Duration
}

// SlowFunctions are one with state, one without, one that takes batches, and the last two in the chain of the source.
func SlowFunctions() []string {
	return []string{"stateful", "stateless", "batch", "chained", "chained-batch"}
}

// SlowReport is what checkpoints of slow functions take.
type SlowReport struct {
	Versions Versions            `json:"versions"`
	Machine  machine.Description `json:"machine"`
	TakesMs  float64             `json:"takes_ms"`
	Waiting  int                 `json:"waiting_records"`
	GiveMs   float64             `json:"give_ms"`
	Rows     []SlowRow           `json:"rows"`
}

// SlowRow is one function. A time of 0 is more than SlowReport.GiveMs.
type SlowRow struct {
	Function     string  `json:"function"`
	CheckpointMs float64 `json:"checkpoint_ms"`
	SavepointMs  float64 `json:"savepoint_ms"`
	// NodeBytes is by how much the memory of a node rose at most.
	NodeBytes uint64 `json:"node_bytes"`
}

// Slow takes a checkpoint and a savepoint while records wait before a slow function.
func Slow(ctx context.Context, cfg Config, f SlowConfig) (r *SlowReport, err error) {
	r = &SlowReport{Versions: TheseVersions(), Machine: machine.Describe(), TakesMs: milliseconds(f.Takes), Waiting: f.Waiting, GiveMs: milliseconds(f.Give)}
	b, err := openBroker(f.Servers, 1)
	if err != nil {
		return nil, err
	}
	defer b.close()
	c, err := openPatient(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer closing(c, &err)
	input, err := b.topic(ctx, "slow")
	if err != nil {
		return nil, err
	}
	defer b.remove(input)
	err = b.fillWith(ctx, input, f.Waiting, func(to []byte, n int, _ time.Time) []byte { return fmt.Appendf(to, "%s-%07d", topicKey(n), n) })
	if err != nil {
		return nil, err
	}
	for _, function := range f.Functions {
		cfg.Note(function)
		row, err := c.slow(ctx, f, b.servers(), input, function)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", function, err)
		}
		r.Rows = append(r.Rows, row)
	}
	return r, nil
}

// slow measures one function.
func (c *cluster) slow(ctx context.Context, f SlowConfig, servers, input, function string) (row SlowRow, err error) {
	row.Function = function
	leader, others, err := c.nodes(ctx)
	if err != nil {
		return row, err
	}
	nodes := append(others, leader)
	before, err := anonymous(nodes)
	if err != nil {
		return row, err
	}
	op, err := c.startOperator(ctx, jobName(), f.Operator, "--count", "slow", "--function", function, "--takes", f.Takes.String(), "--bootstrap-servers", servers,
		"--input", input, "--interval", time.Hour.String(), "--directory", "file://"+c.room())
	if err != nil {
		return row, err
	}
	defer c.cancelJob(op.job)
	defer op.end()
	if _, err := op.line(); err != nil {
		return row, err
	}
	row.CheckpointMs, err = within(ctx, f.Give, func(ctx context.Context) error {
		_, err := jobs.TakeCheckpoint(ctx, c.calls, op.job)
		return err
	})
	if err != nil {
		return row, fmt.Errorf("checkpoint: %w", err)
	}
	if row.CheckpointMs == 0 {
		return row, nil // it is pending, and no savepoint can begin
	}
	row.SavepointMs, err = within(ctx, f.Give, func(ctx context.Context) error {
		_, err := jobs.Operate(ctx, c.calls, func(ctx context.Context, s holdfastv1.JobServiceClient, id string) (jobs.Begun, error) {
			return s.TriggerSavepoint(ctx, &holdfastv1.TriggerSavepointRequest{Job: op.job, RequestId: id, Directory: "file://" + c.room()})
		}, nil)
		return err
	})
	if err != nil {
		return row, fmt.Errorf("savepoint: %w", err)
	}
	after, err := anonymous(nodes)
	for i := range after {
		row.NodeBytes = max(row.NodeBytes, after[i]-min(after[i], before[i]))
	}
	return row, err
}

// within returns how long something took in milliseconds, 0 if that was too long.
func within(ctx context.Context, give time.Duration, do func(context.Context) error) (float64, error) {
	limited, cancel := context.WithTimeout(ctx, give)
	defer cancel()
	began := time.Now()
	err := do(limited)
	if ctx.Err() == nil && errors.Is(limited.Err(), context.DeadlineExceeded) {
		return 0, nil
	}
	return milliseconds(time.Since(began)), err
}

// anonymous returns the memory of each node that is no file's.
func anonymous(nodes []node) (out []uint64, err error) {
	for _, n := range nodes {
		m, err := memoryOf(n.pid)
		if err != nil {
			return nil, err
		}
		out = append(out, m.Anonymous)
	}
	return out, nil
}
