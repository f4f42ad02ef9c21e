package runner_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Rule S35.
func TestKeys_AreSortedUnlessTheirStateIsNot(t *testing.T) {
	t.Parallel()
	c, b := cluster(t, 1), newBroker(t, []string{"in"})
	// expect starts a release of a job, and checks what its functions are told.
	expect := func(job, release string, offers, want bool, variables map[string]string) {
		t.Helper()
		p := newProgram(t, b.plan(fmt.Sprintf(`job_name: %q steps { uid: "source" kafka_source { topics: "in" BROKER } }`, job)+counterSteps), counter())
		p.plan.Release, p.plan.SortsKeys, p.plan.Environment = release, offers, variables
		p.plan.Steps[2].Schemas = map[string]string{"keys": `{"type":"any"}`}
		var opened *simplev1.Open
		p.raw = func(_ string, call *simplev1.Call) []*simplev1.Answer {
			if call.GetOpen() != nil {
				p.with(func() { opened = call.GetOpen() })
			}
			return nil
		}
		p.set(interval, "20 ms").start(c.Addresses()...)
		c.Until("a function to be opened", func() (err error) {
			p.with(func() {
				if opened == nil {
					err = errors.New("none is")
				} else if opened.GetSortsKeys() != want {
					t.Errorf("release %s of %s: sorts_keys is %t, want %t", release, job, !want, want)
				}
			})
			return err
		})
		awaitCheckpoint(c, job)
	}
	expect("new", "one", true, true, nil)
	expect("new", "two", true, true, nil)
	expect("old", "one", false, false, nil)
	expect("old", "two", true, false, nil)
	expect("old", "three", true, false, nil)
	path := c.Savepoint("old", c.CheckpointDir("savepoints"))
	expect("restored", "one", true, false, map[string]string{"HOLDFAST_EXECUTION_STATE_RECOVERY_PATH": path})
	expect("old", "four", true, true, map[string]string{"HOLDFAST_FRESH": "true"})
}

func awaitCheckpoint(c *harness.Cluster, job string) {
	c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCheckpoint(job, c.Completed(job))
}
