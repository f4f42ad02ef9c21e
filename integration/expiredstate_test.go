//go:build full

package integration

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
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
