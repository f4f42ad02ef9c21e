//go:build full

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestBalance_Python: a job that starts at one node is spread over the nodes, and then over a second process. It loses no attempt
// and no checkpoint, and its function gets each record once.
func TestBalance_Python(t *testing.T) {
	const job = "balanced"
	b, c := sharedBroker(t), harness.Processes(t, harness.Options{SessionTimeout: 8 * time.Second, Env: []string{"HOLDFAST_SCALE_UP_DELAY=1s"}})
	in, calls := b.topic(6), filepath.Join(t.TempDir(), "calls")
	root := harness.ModuleRoot(t)
	command := harness.Command{
		Path: filepath.Join(root, "build", "venv-python", "bin", "python"),
		Args: []string{filepath.Join(root, "integration", "e2e", "testdata", "balanced.py"), b.address, in, b.topic(1), calls},
		Env:  append(c.ClientEnv(), "PYTHONPATH="+pythonClient(root), "HOLDFAST_ADDRESS="+c.Addresses()[0]),
	}
	startOrders(t, command)
	stop := b.flow(in, 40, 100)
	c.WaitJob(job, "subtasks on each node", func(d *holdfastv1.JobDescription) error {
		on := map[string]int{}
		for _, s := range d.Subtasks {
			on[s.NodeId]++
		}
		if len(on) != 3 || d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
			return fmt.Errorf("the job is %s on %v", d.Summary.Status, on)
		}
		return nil
	})
	startOrders(t, command)
	c.WaitShared(job, 2)
	c.WaitCheckpoint(job, c.Completed(job)+1)
	stop()
	var want []string
	for word, n := range b.counts(in, 6) {
		for i := range n {
			want = append(want, fmt.Sprint(word, " ", i+1))
		}
	}
	slices.Sort(want)
	harness.Until(t, "one call for each record", func() error {
		raw, err := os.ReadFile(calls)
		if got := slices.Sorted(strings.SplitSeq(strings.TrimSpace(string(raw)), "\n")); err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("there were %d calls for %d records", len(got), len(want))
		}
		return err
	})
	c.Unharmed(job)
}
