//go:build full

package limits

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A job that exceeds a quota is warned, then suspended; once the quota is raised it continues with every key.
func TestQuota_SuspendsAndLosesNothing(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	c := harness.Processes(t, harness.Options{})
	holdfast := c.CommandLine()
	for _, x := range []struct{ backend, resource string }{{"", "log"}, {"filesystem", "storage"}} {
		feed := harness.NewFeed(t, 1, 1_000_000)
		cfg := feed.Operator(harness.RandomName(x.resource))
		cfg.StateBackend, cfg.ValueBytes, cfg.CheckpointMs, cfg.Retained, cfg.Directory = x.backend, 10_000, 200, 1, c.CheckpointDir("quota")
		subject := "job:" + cfg.Job
		holdfast.Must("quota", "set", subject, "--"+x.resource, "1mb")
		harness.StartOperator(t, cfg, c.Addresses())
		feed.Produce(90)
		c.Until("a warning", func() error { return has(holdfast, "of its "+x.resource+" quota of 1.0 MiB", "describe", cfg.Job) })
		if limit := c.Metrics(c.Leader().Index)[`holdfast_stateserver_quota_limit{resource="`+x.resource+`_bytes",subject="`+subject+`"}`]; limit != 1<<20 {
			t.Errorf("the metrics have the limit %v", limit)
		}

		feed.Produce(110)
		why := c.WaitStatus(cfg.Job, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED).Reason
		if why.Reason != holdfastv1.ErrorReason_ERROR_REASON_QUOTA_EXCEEDED || why.Metadata["subject"] != subject || !strings.Contains(why.Message, "holdfast quota set job:NAME --"+x.resource) {
			t.Errorf("the job is suspended with %v", why)
		}
		old := c.Leader()
		c.Restart(old.Index)
		c.WaitForAllToKnow()
		holdfast.Must("quota", "set", subject, "--"+x.resource, "none")
		holdfast.Must("resume", cfg.Job)
		want := harness.NewestOffsets(feed.Seed, feed.Heads(), feed.Keys)
		c.Until("every key", func() error {
			state, err := c.Scan(0, harness.StateRef{Job: cfg.Job, Operator: harness.OperatorUID, State: harness.OperatorState}, 100)
			for key, at := range want {
				if err == nil && string(state[key]) != string(harness.RecordValue(feed.Seed, at.Partition, at.Offset, cfg.ValueBytes)) {
					return fmt.Errorf("the key %q has %d bytes", key, len(state[key]))
				}
			}
			return err
		})
	}
	c.VerifyReplicas()

	holdfast.Must("quota", "set", "cluster", "--subtasks", "2")
	o := harness.StartOperator(t, harness.NewFeed(t, 1, 1).Operator("third"), c.Addresses())
	if code := o.WaitExit(t); code != 78 || !strings.Contains(o.Log(), "all jobs together would have 3, and the quota is 2") {
		t.Errorf("a third job ended with %d:\n%s", code, o.Log())
	}
	for _, wrong := range [][]string{{"alice", "--log", "1mb"}, {"job:shop-*", "--log", "1mb"}, {"cluster"}, {"cluster", "--log", "1.5 GiB"}, {"cluster", "--subtasks", "2kb"}, {"cluster", "--subtasks", "0"}} {
		if _, errs, code := holdfast.Run(append([]string{"quota", "set"}, wrong...)...); code != 2 {
			t.Errorf("quota set %v: exit code %d, %s", wrong, code, errs)
		}
	}
}

func has(holdfast harness.CommandLine, text string, args ...string) error {
	if out, errs, _ := holdfast.Run(args...); !strings.Contains(out, text) {
		return fmt.Errorf("holdfast %v printed no %q:\n%s%s", args, text, out, errs)
	}
	return nil
}
