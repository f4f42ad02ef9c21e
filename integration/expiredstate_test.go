//go:build full

package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestExpiredState_ARunAfterAStopNamesTheSavepoint(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1, Tune: withNodeDirectory, KeepState: time.Millisecond})
	f := harness.StartFlusher(c, harness.FlusherConfig{Job: "sums", StateBackend: "rocksdb", CheckpointMs: 100})
	c.WaitCheckpoint(f.JobID, 0)
	savepoint := c.StopWithSavepoint(f.JobID, c.CheckpointDir("savepoints"), false)
	spec := c.WaitStatus(f.JobID, holdfastv1.JobStatus_JOB_STATUS_FINISHED).GetSpec()
	c.Until("the state to expire", func() error {
		if _, err := c.Submit(spec, ""); err == nil || !strings.Contains(err.Error(), "not there any more") {
			return errors.Join(errors.New("it is kept"), err)
		}
		return nil
	})
	if _, err := c.Submit(spec, "again"); err == nil || !strings.Contains(err.Error(), "--from-savepoint "+savepoint) {
		t.Fatalf("a new run gets %v, want a refusal that names the savepoint", err)
	}
}

func TestExpiredState_ACancelledJobDoesNotStartOver(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1, Tune: withNodeDirectory, KeepState: time.Millisecond})
	f := harness.StartFlusher(c, harness.FlusherConfig{Job: "sums", StateBackend: "rocksdb", CheckpointMs: 100})
	c.WaitCheckpoint(f.JobID, 0)
	require.NoError(t, c.Cancel(f.JobID))
	spec := c.WaitStatus(f.JobID, holdfastv1.JobStatus_JOB_STATUS_CANCELED).GetSpec()
	c.Until("the state to expire", func() error {
		if _, err := c.Submit(spec, ""); err == nil || !strings.Contains(err.Error(), "not there any more") {
			return errors.Join(errors.New("it is kept"), err)
		}
		return nil
	})
	if _, err := c.Submit(spec, "again"); err == nil || !strings.Contains(err.Error(), "--fresh") {
		t.Fatalf("a new run gets %v, want a refusal that names --fresh", err)
	}
}

func TestExpiredState_AnEvictedJobDoesNotStartOver(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1, Tune: withNodeDirectory, KeepState: time.Hour})
	f := harness.StartFlusher(c, harness.FlusherConfig{Job: "sums", StateBackend: "rocksdb", CheckpointMs: 100})
	c.WaitCheckpoint(f.JobID, 0)
	savepoint := c.StopWithSavepoint(f.JobID, c.CheckpointDir("savepoints"), false)
	spec := c.WaitStatus(f.JobID, holdfastv1.JobStatus_JOB_STATUS_FINISHED).GetSpec()
	ended := 0
	// The state goes first, and then the job's record.
	for _, others := range []int{coordinator.MaxKeptStates + 1, coordinator.MaxKeptStates + 2*coordinator.MaxEndedJobs + 2} {
		for ; ended < others; ended++ {
			other := proto.CloneOf(spec)
			other.Name = fmt.Sprint("other-", ended)
			id, err := c.SubmitFrom(other, &holdfastv1.RestoreFrom{Path: savepoint})
			require.NoError(t, err)
			require.NoError(t, c.Cancel(id))
		}
		if _, err := c.Submit(spec, "again"); err == nil || !strings.Contains(err.Error(), "--from-savepoint "+savepoint) {
			t.Fatalf("after %d other jobs, a new run gets %v, want a refusal that names the savepoint", ended, err)
		}
	}
}
