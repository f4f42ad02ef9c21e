//go:build full

package integration

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/rocksdb"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

var transferTimeout = flag.Duration("transfer-timeout", 3*time.Second, "the checkpoint timeout in TestLongTransfers_Complete; 0: the default, and the test takes half an hour")

// throttle lets one byte pass in each pause while it is on.
type throttle struct {
	on    atomic.Bool
	pause time.Duration
}

// next waits for a turn, and returns the part of p that may pass.
func (th *throttle) next(ctx context.Context, p []byte) []byte {
	for waited := time.Duration(0); th.on.Load() && ctx.Err() == nil && len(p) > 0; waited += 10 * time.Millisecond {
		if waited >= th.pause {
			return p[:1]
		}
		<-time.After(10 * time.Millisecond)
	}
	return p
}

// slowBackend is rocksdb with a throttle between it and the checkpoint storage.
type slowBackend struct {
	backend.Backend
	reads, writes *throttle
}

func (b slowBackend) Open(ctx context.Context, spec backend.Spec) (backend.State, error) {
	st, err := b.Backend.Open(ctx, spec)
	return slowState{st, b}, err
}

type slowState struct {
	backend.State
	b slowBackend
}

func (s slowState) Restore(ctx context.Context, files backend.Files, handles []*holdfastv1.StateHandle) error {
	return s.State.Restore(ctx, slowFiles{files, s.b}, handles)
}

func (s slowState) Cut(checkpoint uint64) (backend.Snapshot, error) {
	sn, err := s.State.Cut(checkpoint)
	return slowSnapshot{sn, s.b}, err
}

type slowSnapshot struct {
	backend.Snapshot
	b slowBackend
}

func (s slowSnapshot) Write(ctx context.Context, files backend.Files, base *backend.Base, incremental bool) ([]*holdfastv1.StateHandle, error) {
	return s.Snapshot.Write(ctx, slowFiles{files, s.b}, base, incremental)
}

type slowFiles struct {
	backend.Files
	b slowBackend
}

func (f slowFiles) Open(ctx context.Context, h *holdfastv1.StateHandle) (io.ReadCloser, error) {
	r, err := f.Files.Open(ctx, h)
	return slowReader{r, ctx, f.b.reads}, err
}

func (f slowFiles) Create(ctx context.Context, name, format string, shared bool) (backend.Writer, error) {
	w, err := f.Files.Create(ctx, name, format, shared)
	return slowWriter{w, ctx, f.b.writes}, err
}

type slowReader struct {
	io.ReadCloser
	ctx context.Context
	th  *throttle
}

func (r slowReader) Read(p []byte) (int, error) { return r.ReadCloser.Read(r.th.next(r.ctx, p)) }

type slowWriter struct {
	backend.Writer
	ctx context.Context
	th  *throttle
}

func (w slowWriter) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var k int
		k, err = w.Writer.Write(w.th.next(w.ctx, p[n:]))
		n += k
	}
	return n, err
}

// TestLongTransfers_Complete has a restore and a first upload that each take three checkpoint timeouts, while the
// leader is killed. Neither begins again, and every record is counted once (rules L1 and L2 of integration/models).
func TestLongTransfers_Complete(t *testing.T) {
	timeout := *transferTimeout
	if timeout == 0 {
		timeout = 10 * time.Minute
	}
	reads, writes := &throttle{pause: timeout / 30}, &throttle{pause: timeout / 30}
	c := harness.InProcess(t, harness.Options{Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.Backends = backend.NewRegistry()
		err := cfg.Backends.Register(rocksdb.Name, func(env backend.Env) (backend.Backend, error) {
			b, err := rocksdb.New(env)
			return slowBackend{b, reads, writes}, err
		})
		if err != nil {
			t.Error(err)
		}
	}})
	feed := harness.NewFeed(t, 1, 100)
	feed.Produce(1000)
	start := func(job string, node int) *harness.Operator {
		cfg := feed.Operator(job)
		cfg.CheckpointMs, cfg.TimeoutMs, cfg.Earliest = 200, transferTimeout.Milliseconds(), true
		cfg.StateBackend, cfg.Directory, cfg.InlineBytes = rocksdb.Name, c.CheckpointDir("jobs"), 1
		return harness.StartOperator(t, cfg, c.Addresses(node))
	}
	transfers := func(job string, upload bool) *holdfastv1.JobDescription {
		return c.WaitJob(job, "a transfer that makes progress", func(d *holdfastv1.JobDescription) error {
			if x := d.Subtasks[0].Transfer; x.GetBytes() == 0 || (x.UploadCheckpointId != 0) != upload {
				return fmt.Errorf("the transfer is %v", x)
			}
			return nil
		})
	}

	// The hosts are two nodes, and the third one is killed: it leads, unless an election comes between.
	hosts := c.Followers()
	first := start("restores", hosts[0])
	c.WaitStatus("restores", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCounted("restores", 1000)
	c.WaitCheckpoint("restores", c.Completed("restores")+1)
	reads.on.Store(true)
	first.Kill()
	start("restores", hosts[0])
	restoring := transfers("restores", false)
	writes.on.Store(true)
	start("uploads", hosts[1])
	uploading := transfers("uploads", true)
	if s := restoring.Summary.Status; s != holdfastv1.JobStatus_JOB_STATUS_RESTARTING || restoring.Subtasks[0].Transfer.TotalBytes == 0 {
		t.Errorf("the job that restores is %s with %v, want RESTARTING and the size of its checkpoint", s, restoring.Subtasks[0].Transfer)
	}

	<-time.After(3 * timeout / 2)
	c.Kill(3 - hosts[0] - hosts[1])
	c.Leader()
	<-time.After(3 * timeout / 2)
	for job, before := range map[string]*holdfastv1.JobDescription{"restores": restoring, "uploads": uploading} {
		now := transfers(job, job == "uploads")
		was, is := before.Subtasks[0], now.Subtasks[0]
		if is.Attempt != was.Attempt || is.Transfer.Bytes <= was.Transfer.Bytes || now.CheckpointCounts.Triggered != before.CheckpointCounts.Triggered {
			t.Errorf("%s: attempt %d had %v after %d checkpoints; now attempt %d has %v after %d", job,
				was.Attempt, was.Transfer, before.CheckpointCounts.Triggered, is.Attempt, is.Transfer, now.CheckpointCounts.Triggered)
		}
		t.Logf("%s: %v", job, is.Transfer)
	}

	reads.on.Store(false)
	writes.on.Store(false)
	slow := uploading.Subtasks[0].Transfer.UploadCheckpointId
	c.Until("the first checkpoint to complete", func() error {
		for _, k := range c.Checkpoints("uploads").Checkpoints {
			if k.Id == slow && k.Status == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
				return nil
			}
		}
		return errors.New("it has not")
	})
	c.WaitCheckpoint("restores", restoring.Summary.LatestCompletedCheckpoint)
	feed.Produce(1000)
	for _, job := range []string{"restores", "uploads"} {
		feed.CheckFinal(c, job, nil)
	}
}
