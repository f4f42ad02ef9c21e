//go:build full

package sinks

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

var backlog = flag.Int("backlog", 86_400, "the units that BenchmarkCheckpoint_Backlog piles up")

// K7: the median time of a checkpoint with no output waiting, and after a day's checkpoints during an outage. Run it with -benchtime 1x.
func BenchmarkCheckpoint_Backlog(b *testing.B) {
	db := postgrestest.Start(b)
	db.Query(b, "CREATE TABLE numbers (n bigint)")
	s := startStepping(newRig(b, 1), into(db, "numbers"))
	none := s.median(s.awaitPublished)
	db.Kill()
	for range *backlog {
		s.step()
	}
	b.ReportMetric(float64(s.MustDescribe(job).Sinks[0].Units), "units")
	piled := s.median(func() {})
	db.Restart()
	s.awaitPublished()
	if got, want := db.Query(b, "SELECT count(*), count(DISTINCT n) FROM numbers")[0], fmt.Sprint(s.rows, "|", s.rows); got != want {
		b.Errorf("the table has %s rows and distinct rows, want %s", got, want)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1000*none.Seconds(), "ms-none")
	b.ReportMetric(1000*piled.Seconds(), "ms-piled")
	b.ReportMetric(piled.Seconds()/none.Seconds(), "ratio")
}

// stepping is a job that reads a row and takes a checkpoint on demand, which is faster than the shortest interval.
type stepping struct {
	*rig
	in, seen chan row
	rows     int64
}

func startStepping(r *rig, write func(*holdfast.DataStream[row])) *stepping {
	s := &stepping{rig: r, in: make(chan row), seen: make(chan row, 1)}
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(r.Addresses()...), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
	env.EnableCheckpointing(24 * time.Hour)
	env.SetStateBackend(holdfast.MemoryStateBackend{})
	env.SetCheckpointStorage(r.CheckpointDir("checkpoints"))
	rows := holdfast.FromCursorSource(env, "rows", holdfast.CursorSource[row]{Read: s.next})
	write(holdfast.Filter(rows, "seen", holdfast.FilterFunc[row](func(x row) (bool, error) { s.seen <- x; return true, nil })))
	go env.Execute(r.t.Context(), job) //nolint:errcheck // it ends with the benchmark
	r.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	return s
}

func (s *stepping) next(ctx context.Context, _, _ string, _ int) (holdfast.Page[row], error) {
	select {
	case x := <-s.in:
		return holdfast.Page[row]{Values: []row{x}, Cursor: fmt.Sprint(x.N)}, nil
	case <-ctx.Done():
		return holdfast.Page[row]{}, ctx.Err()
	}
}

// step makes a unit with one row, and returns how long its checkpoint took.
func (s *stepping) step() time.Duration {
	s.rows++
	s.in <- row{s.rows}
	<-s.seen
	began := time.Now()
	triggered, err := s.Trigger(job, "")
	require.NoError(s.t, err)
	s.spin("a checkpoint", func() bool {
		operation, err := s.Operation(triggered.OperationId)
		require.NoError(s.t, err)
		return operation.GetCheckpoint().GetStatus() == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED
	})
	return time.Since(began)
}

// median returns the median time of some checkpoints, and calls between after each.
func (s *stepping) median(between func()) time.Duration {
	times := make([]time.Duration, 301)
	for i := range times {
		times[i] = s.step()
		between()
	}
	slices.Sort(times)
	return times[len(times)/2]
}

func (s *stepping) awaitPublished() {
	s.spin("all output to be published", func() bool { return s.MustDescribe(job).Sinks[0].Units == 0 })
}

// spin waits without pauses, which would count in a measurement or let the processors go idle before it.
func (s *stepping) spin(what string, done func() bool) {
	for began := time.Now(); !done(); {
		if time.Since(began) > 5*harness.Patience() {
			s.t.Fatalf("waited in vain for %s", what)
		}
	}
}
