//go:build full

package integration

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// slowCounter takes a while for each event.
type slowCounter struct{ keyCounter }

func (c *slowCounter) FlatMap(e event, out holdfast.Collector[string]) error {
	time.Sleep(50 * time.Millisecond) // the slow user code that this is about
	return c.keyCounter.FlatMap(e, out)
}

// slowJob is a program with two splits of events, and its name.
type slowJob struct {
	c    *harness.Cluster
	name string
	out  lines
	// retained: its checkpoints stay when it is cancelled.
	retained bool
}

const slowRecords, slowKeys = 150, 7

// run runs the program until ctx ends or the job does.
func (j *slowJob) run(ctx context.Context, t *testing.T, parallelism int, backend holdfast.StateBackend, more ...holdfast.Option) (done chan error) {
	env := holdfast.GetExecutionEnvironment(append(more, holdfast.WithAddresses(j.c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))...)
	env.SetParallelism(parallelism)
	env.EnableCheckpointing(100 * time.Millisecond)
	env.SetStateBackend(backend)
	env.SetCheckpointStorage(j.c.CheckpointDir("slow"))
	env.SetDataInlineThreshold(1)
	if j.retained {
		env.SetExternalizedCheckpointRetention(holdfast.RetainOnCancellation)
	}
	events := holdfast.FromSource(env, "events", datagen.NewSource(datagen.Options{Splits: 2, Records: slowRecords}), func(r holdfast.Record) (event, error) {
		return event{fmt.Sprintf("k%d", r.Offset%slowKeys), time.UnixMilli(r.Offset).UTC()}, nil
	})
	holdfast.FlatMap(holdfast.KeyBy(events, func(e event) string { return e.Key }), "counter", &slowCounter{}).PrintTo(&j.out)
	done = make(chan error, 1)
	go func() { done <- env.Execute(ctx, j.name) }()
	return done
}

// waitCheckpoints waits for some that complete soon, while events wait.
func (j *slowJob) waitCheckpoints(t *testing.T, done chan error) {
	t.Helper()
	j.c.Until("a count", func() error {
		select {
		case err := <-done:
			return harness.Stop("the program ended: %v", err)
		default:
		}
		if len(j.out.all()) == 0 {
			return fmt.Errorf("there is none")
		}
		return nil
	})
	n := uint64(0)
	for range 4 {
		k := j.c.WaitCheckpoint(j.name, n)
		n = k.Id
		if k.EndedMs-k.TriggeredMs > 2000 {
			t.Errorf("checkpoint %d took %d ms", n, k.EndedMs-k.TriggeredMs)
		}
	}
	if counted := len(j.out.all()); counted > slowRecords {
		t.Fatalf("%d events were counted meanwhile: nothing has waited", counted)
	}
}

// waitCounted waits for the end of the job, which has counted every event once. A restart may print counts again.
func (j *slowJob) waitCounted(t *testing.T, done chan error) {
	t.Helper()
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(2 * time.Minute):
		t.Fatalf("the job did not end; %d lines", len(j.out.all()))
	}
	got := map[string]bool{}
	for _, l := range j.out.all() {
		got[l] = true
	}
	for k := range slowKeys {
		count := 2 * ((slowRecords - k + slowKeys - 1) / slowKeys)
		if !got[fmt.Sprintf("k%d=%d", k, count)] || got[fmt.Sprintf("k%d=%d", k, count+1)] {
			t.Errorf("the last count of k%d is not %d", k, count)
		}
	}
	if len(got) != 2*slowRecords {
		t.Errorf("%d different counts of %d events", len(got), 2*slowRecords)
	}
}

// TestSlowCounter_HoldsUpNoCheckpoint has seconds of work waiting for each counter: checkpoints complete all the same, and a restart from
// them counts every event once.
func TestSlowCounter_HoldsUpNoCheckpoint(t *testing.T) {
	for name, backend := range map[string]holdfast.StateBackend{"Log": holdfast.MemoryStateBackend{}, "Hosts": holdfast.FilesystemStateBackend{}} {
		t.Run(name, func(t *testing.T) {
			c := harness.InProcess(t, harness.Options{})
			c.Until("the newest cluster version", func() error { return atVersion(c, 5) })
			j := &slowJob{c: c, name: harness.RandomName("slow")}
			done := j.run(t.Context(), t, 2, backend)
			j.waitCheckpoints(t, done)
			if name == "Hosts" {
				wantInFlight(t, strings.TrimPrefix(c.CheckpointDir("slow"), "file://"))
			}
			victim := c.Followers()[0]
			c.Kill(victim)
			c.Start(victim)
			j.waitCounted(t, done)
		})
	}
}

// TestSlowCounter_GoesOnAtAnotherParallelism has another version take over from a checkpoint with records in flight.
func TestSlowCounter_GoesOnAtAnotherParallelism(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	c.Until("the newest cluster version", func() error { return atVersion(c, 5) })
	j := &slowJob{c: c, name: harness.RandomName("slow")}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := j.run(ctx, t, 2, holdfast.FilesystemStateBackend{})
	j.waitCheckpoints(t, done)
	wantInFlight(t, strings.TrimPrefix(c.CheckpointDir("slow"), "file://"))
	stop()
	if err := <-done; err != nil {
		t.Log("it was told to stop:", err)
	}
	j.waitCounted(t, j.run(t.Context(), t, 3, holdfast.FilesystemStateBackend{}))
	first := 0
	for _, l := range j.out.all() {
		if l == "k0=1" {
			first++
		}
	}
	if first != 1 {
		t.Errorf("k0 was counted from the beginning %d times: the new version did not begin from a checkpoint", first)
	}
}

// TestSlowCounter_BeginsFromARetainedCheckpoint: a job that would have both operators in one chain begins from a checkpoint, by its path,
// that has records in flight between them.
func TestSlowCounter_BeginsFromARetainedCheckpoint(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	c.Until("the newest cluster version", func() error { return atVersion(c, 6) })
	j := &slowJob{c: c, name: harness.RandomName("slow"), retained: true}
	done := j.run(t.Context(), t, 2, holdfast.FilesystemStateBackend{})
	j.waitCheckpoints(t, done)
	require.NoError(t, c.Cancel(j.name))
	t.Log("cancelled:", <-done)
	path := ""
	c.Until("the manifest of the newest checkpoint", func() error {
		k := harness.Completed(c.Checkpoints(j.name))
		if path = k.GetExternalPath(); path == "" {
			return fmt.Errorf("checkpoint %d has none", k.GetId())
		}
		return nil
	})
	wantInFlight(t, strings.TrimPrefix(path, "file://"))
	again := &slowJob{c: c, name: harness.RandomName("again")}
	done = again.run(t.Context(), t, 1, holdfast.FilesystemStateBackend{}, holdfast.WithRestore(holdfast.Restore{Path: path}))
	c.WaitStatus(again.name, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	if n := len(c.MustDescribe(again.name).Subtasks); n != 2 {
		t.Errorf("the job has %d subtasks, want one for each operator", n)
	}
	for _, line := range j.out.all() {
		fmt.Fprintln(&again.out, line)
	}
	again.waitCounted(t, done)
}

// wantInFlight looks for a file with records that were on their way.
func wantInFlight(t *testing.T, dir string) {
	t.Helper()
	found := false
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { // files go meanwhile
		found = found || strings.HasSuffix(path, coordinator.InFlightFormat)
		return nil
	})
	if !found {
		t.Error("no checkpoint has records in flight")
	}
}
