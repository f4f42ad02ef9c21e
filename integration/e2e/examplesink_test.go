//go:build full

package e2e

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestSink_ExactlyOnce: a leader, a host and operators are killed under traffic, and a
// reader of committed records sees each result of the example once.
func TestSink_ExactlyOnce(t *testing.T) {
	const parallelism, partitions = 2, 4
	b, c := sharedBroker(t), harness.Processes(t, harness.Options{SessionTimeout: hostedSession})
	in, out := b.topic(partitions), b.topic(partitions)
	const job = "once"
	stop := b.flow(in, 100, 1000)
	var operators []*harness.Process
	start := func() {
		operators = append(operators, startExampleProcess(t, c, "-bootstrap-servers", b.address, "-topic", in, "-job-name", job, "-group-id", job,
			"-auto-offset-reset", "earliest", "-key-by", "record", "-parallelism", fmt.Sprint(parallelism),
			"-checkpoint-enable", "-checkpoint-interval", "200", "-output-topic", out, "-delivery-guarantee", "exactly-once"))
	}
	for range parallelism + 1 {
		start()
	}
	c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	k := c.WaitCheckpoint(job, 0)
	leader := c.Leader()
	c.Kill(leader.Index)
	c.WaitForNewLeader(leader)
	c.Start(leader.Index)
	k = c.WaitCheckpoint(job, k.Id+1)
	operators[0].Kill()
	start()
	k = c.WaitCheckpoint(job, k.Id+1)
	host := c.NodeIndex(c.MustDescribe(job).Subtasks[0].NodeId)
	c.Kill(max(host, 0))
	k = c.WaitCheckpoint(job, k.Id+1)
	c.Start(max(host, 0))
	operators[1].Kill()
	c.WaitCheckpoint(job, k.Id+1)
	stop()

	want := map[printed]bool{}
	for value, n := range b.counts(in, partitions) {
		for i := range n {
			want[printed{value, i + 1}] = true
		}
	}
	lines, reader := map[string]int64{}, kafka.Shared(t).Read(out, partitions, true)
	compare := func() error {
		reader.ToEnd(func(r *kgo.Record) { lines[string(r.Value)]++ })
		got := b.parsed(lines)
		for p, n := range got {
			if n > 1 || !want[p] {
				return harness.Stop("%v is there %d times; it is a result: %v", p, n, want[p])
			}
		}
		if len(got) < len(want) {
			return fmt.Errorf("%d of them are there", len(got))
		}
		return nil
	}
	harness.Until(t, fmt.Sprintf("%d results", len(want)), compare)
	d := c.MustDescribe(job)
	c.StopWithSavepoint(job, c.CheckpointDir("stopped"), true)
	if err := compare(); err != nil {
		t.Fatalf("behind the savepoint with which the job ended: %v", err)
	}
	t.Logf("%d results in the topic, each once; a leader, two operators and a host killed; %d restarts, newest checkpoint %d",
		len(want), d.Summary.Restarts, d.Summary.LatestCompletedCheckpoint)
	c.VerifyReplicas()
}
