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

// TestKafkaSource_AnotherCluster moves a job to a cluster that mirrors its topic with equal offsets: a savepoint knows
// which cluster it is of, and after the yes of a person each record is counted once.
func TestKafkaSource_AnotherCluster(t *testing.T) {
	c := cluster(t, harness.Options{})
	const topic = "mirrored"
	mirror := func(id string) *broker {
		k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, topic), kfake.ClusterID(id))
		require.NoError(t, err)
		t.Cleanup(k.Close)
		b := &broker{t: t, address: strings.Join(k.ListenAddrs(), ",")}
		b.produceTo(topic, 0, values("a", 50)...)
		b.produceTo(topic, 1, values("b", 30)...)
		return b
	}
	one, two := mirror("one"), mirror("two")
	job := kafkaJob{Job: "before", Topics: []string{topic}, Start: "earliest", CheckpointMs: 100, Properties: one.properties(kafka.Properties{})}
	startKafkaJob(t, c, job)
	checkLag(t, c, "before", 2)
	want := map[string]int64{}
	for _, r := range append(values("a", 50), values("b", 30)...) {
		want[string(r.Value)]++
	}
	waitCounts(t, c, "before", want)

	job.Job, job.Properties = "after", two.properties(kafka.Properties{})
	job.Restore = c.StopWithSavepoint("before", c.CheckpointDir("savepoints"), false)
	startKafkaJob(t, c, job)
	if e := c.WaitStatus("after", holdfastv1.JobStatus_JOB_STATUS_SUSPENDED).Reason; e.GetMetadata()["gap"] != "other_cluster" {
		t.Fatalf("suspended for %v", e)
	}
	require.NoError(t, c.ResumeJob("after", true))
	two.produceTo(topic, 1, values("c", 20)...)
	for _, r := range values("c", 20) {
		want[string(r.Value)]++
	}
	waitCounts(t, c, "after", want)
}
