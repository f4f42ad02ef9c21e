package harness

import (
	"fmt"
	"maps"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// WaitShared waits until a job runs, and so many processes have equal shares of its subtasks.
func (c *Cluster) WaitShared(job string, processes int) {
	c.t.Helper()
	c.WaitJob(job, "each process to have its share", func(d *holdfastv1.JobDescription) error {
		of := map[string]int{}
		for _, s := range d.Subtasks {
			of[s.ProcessId]++
		}
		n := slices.Sorted(maps.Values(of))
		if d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING || len(n) != processes || n[processes-1]-n[0] > 1 {
			return fmt.Errorf("the job is %s, and the processes have %v", d.Summary.Status, of)
		}
		return nil
	})
}

// Unharmed fails the test if a job has had an exception, a restart or a failed checkpoint.
func (c *Cluster) Unharmed(job string) {
	c.t.Helper()
	d := c.MustDescribe(job)
	if failed := d.GetCheckpointCounts().GetAborted(); len(d.Exceptions) > 0 || d.Summary.Restarts > 0 || failed > 0 {
		c.t.Errorf("%s has had %d restarts and %d failed checkpoints; its exceptions are %v", job, d.Summary.Restarts, failed, d.Exceptions)
	}
}
