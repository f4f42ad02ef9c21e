//go:build full

package e2e

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestSeek_KeepsTheState moves the source of a job that runs, and of one that waits because its topic is on another cluster.
func TestSeek_KeepsTheState(t *testing.T) { seekKeepsTheState(t, 1) }

// TestSeek_BehindAnEdge has the state in other subtasks than those that read: all of them begin anew together.
func TestSeek_BehindAnEdge(t *testing.T) {
	seekKeepsTheState(t, 2)
}

func seekKeepsTheState(t *testing.T, parallelism int) {
	t.Helper()
	c := cluster(t, harness.Options{})
	const topic = "moved"
	kafkaOf := func(id string) *broker {
		k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, topic), kfake.ClusterID(id))
		require.NoError(t, err)
		t.Cleanup(k.Close)
		b := &broker{t: t, address: strings.Join(k.ListenAddrs(), ",")}
		b.produceTo(topic, 0, values("a", 50)...)
		return b
	}
	one, two := kafkaOf("one"), kafkaOf("two")
	want := map[string]int64{}
	counted := func(from int) {
		for _, r := range values("a", 50)[from:] {
			want[string(r.Value)]++
		}
	}
	job := kafkaJob{Job: "before", Parallelism: parallelism, Moves: true, Topics: []string{topic}, Start: "earliest", CheckpointMs: 100, Properties: one.properties(kafka.Properties{})}
	startKafkaJob(t, c, job)
	checkLag(t, c, "before", 2/parallelism)
	counted(0)
	waitCounts(t, c, "before", want)

	seek := func(job string, to *holdfastv1.SeekTarget, from, at int64) {
		t.Helper()
		splits, err := c.Seek(job, c.MustDescribe(job).Subtasks[0].OperatorUid, to)
		require.NoError(t, err)
		for _, s := range splits {
			if s.Partition == 0 && (s.From != from || s.To != at) {
				t.Fatalf("partition 0 moved from %d to %d, want %d to %d", s.From, s.To, from, at)
			}
		}
	}
	seek("before", &holdfastv1.SeekTarget{To: &holdfastv1.SeekTarget_Earliest{Earliest: true}}, 50, 0)
	counted(0)
	waitCounts(t, c, "before", want)
	seek("before", &holdfastv1.SeekTarget{To: &holdfastv1.SeekTarget_Offsets{Offsets: &holdfastv1.SeekOffsets{
		Positions: []*holdfastv1.Position{{Topic: topic, NextOffset: 40}}}}}, 50, 40)
	counted(40)
	waitCounts(t, c, "before", want)

	job.Job, job.Properties = "after", two.properties(kafka.Properties{})
	job.Restore = c.StopWithSavepoint("before", c.CheckpointDir("savepoints"), false)
	startKafkaJob(t, c, job)
	c.WaitStatus("after", holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	seek("after", &holdfastv1.SeekTarget{To: &holdfastv1.SeekTarget_Offsets{Offsets: &holdfastv1.SeekOffsets{
		Positions: []*holdfastv1.Position{{Topic: topic, NextOffset: 45}, {Topic: topic, Partition: 1}}}}}, 50, 45)
	counted(45)
	waitCounts(t, c, "after", want)
}
