//go:build full

package sinks

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

type wideRow struct {
	N   int64  `json:"n"`
	Pad string `json:"pad"`
}

// A wideSink adds a sink to a program, and reads the numbers of the rows that the sink has published.
type wideSink struct {
	add  func(*holdfast.DataStream[wideRow])
	read func() []string
}

func wideFiles(t *testing.T, r *rig) wideSink {
	dir := r.FilesDir() + "/out"
	return wideSink{
		add: func(rows *holdfast.DataStream[wideRow]) {
			holdfast.SinkTo(rows, "out", filesystem.NewSink(dir, format.JSON()), holdfast.ToRow[wideRow])
		},
		read: func() (all []string) {
			names, err := filepath.Glob(dir + "/*.json*")
			require.NoError(t, err)
			for _, name := range names {
				content, err := os.ReadFile(name)
				require.NoError(t, err)
				for line := range bytes.Lines(content) {
					var x row
					require.NoError(t, json.Unmarshal(line, &x))
					all = append(all, fmt.Sprint(x.N))
				}
			}
			return all
		},
	}
}

func wideTable(t *testing.T, _ *rig) wideSink {
	db := postgrestest.Start(t)
	db.Query(t, "CREATE TABLE wide (n bigint, pad text)")
	return wideSink{
		add: func(rows *holdfast.DataStream[wideRow]) {
			holdfast.SinkTo(rows, "out", postgres.NewSink(db.URL(), "wide").With("username", "postgres"), holdfast.ToRow[wideRow])
		},
		read: func() []string { return db.Query(t, "SELECT n FROM wide") },
	}
}

func wideFunction(*testing.T, *rig) wideSink {
	var mu sync.Mutex
	batches := map[string][]string{}
	return wideSink{
		add: func(rows *holdfast.DataStream[wideRow]) {
			holdfast.SinkCommitted(rows, "out", func(_ context.Context, b holdfast.Committed[wideRow]) error {
				mu.Lock()
				defer mu.Unlock()
				batches[b.ID] = nil
				for _, x := range b.Values {
					batches[b.ID] = append(batches[b.ID], fmt.Sprint(x.N))
				}
				return nil
			})
		},
		read: func() (all []string) {
			mu.Lock()
			defer mu.Unlock()
			for _, b := range batches {
				all = append(all, b...)
			}
			return all
		},
	}
}

// E17: the rows ahead of an aligned barrier fill the spool several times over, and the checkpoint completes all the same.
func TestSpool_GivesWayToAnAlignedCut(t *testing.T) {
	savepoint := func(r *rig, _ func()) error {
		r.BeginSavepoint(job, r.CheckpointDir("savepoints"))
		return nil
	}
	stop := func(drain bool) func(*rig, func()) error {
		return func(r *rig, _ func()) error {
			_, err := r.BeginStop(job, r.CheckpointDir("savepoints"), drain)
			return err
		}
	}
	newVersion := func(_ *rig, deploy func()) error {
		deploy()
		return nil
	}
	rescale := func(r *rig, _ func()) error {
		return r.Rescale(job, 1)
	}
	for _, tc := range []struct {
		name  string
		sink  func(*testing.T, *rig) wideSink
		begin func(r *rig, deploy func()) error
		ends  bool
	}{
		{"savepoint", wideFunction, savepoint, false},
		{"stop", wideFiles, stop(false), true},
		{"drain", wideFiles, stop(true), true},
		{"new version", wideTable, newVersion, false},
		{"rescale", wideFiles, rescale, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := newRig(t, 1, func(cfg *daemon.Config) { cfg.SpoolBytes, cfg.TakeOverTimeout = 1<<20, time.Hour })
			r.interval = time.Hour
			sink, arrived, gate := tc.sink(t, r), make(chan struct{}), make(chan struct{})
			arrive, open := sync.OnceFunc(func() { close(arrived) }), sync.OnceFunc(func() { close(gate) })
			defer open()
			pad := strings.Repeat("x", 128<<10)
			deploy := func(release string) func() error {
				t.Setenv("HOLDFAST_RELEASE", release)
				return r.start(t.Context(), 2, func(rows *holdfast.DataStream[row]) {
					// With event time, the cut of a rescale is aligned too.
					rows = holdfast.AssignTimestampsAndWatermarks(rows, holdfast.ForMonotonousTimestamps[row]().WithTimestampAssigner(func(x row, _ int64) int64 { return x.N }))
					sink.add(holdfast.Map(holdfast.Rebalance(rows), "widen", holdfast.MapOf(func(x row) (wideRow, error) {
						arrive()
						<-gate
						return wideRow{x.N, pad}, nil
					})))
				})
			}
			r.available.Store(40)
			wait := deploy("1")
			<-arrived
			r.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
			id := r.MustDescribe(job).Summary.JobId
			require.NoError(t, tc.begin(r, func() { wait = deploy("2") }))
			harness.Until(t, "the checkpoint to begin", func() error {
				if len(r.Checkpoints(id).Checkpoints) == 0 {
					return fmt.Errorf("job %s has no checkpoint", id)
				}
				return nil
			})
			open()
			harness.Until(t, "the first checkpoint to complete", func() error {
				all := r.Checkpoints(id).Checkpoints
				if first := all[len(all)-1]; first.Status != holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
					return fmt.Errorf("it is %v", first)
				}
				return nil
			})
			r.complete.Store(true)
			require.NoError(t, wait())
			if tc.ends { // the next run reads what was after the cut
				t.Setenv("HOLDFAST_SUBMISSION_ID", "second")
				require.NoError(t, deploy("2")())
			}
			r.expect(sink.read())
			if log := r.log.String(); strings.Contains(log, "the stream broke") {
				t.Errorf("the log warns of a broken stream, although nothing has failed:\n%s", log)
			}
		})
	}
}
