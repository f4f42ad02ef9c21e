//go:build full

package e2e

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// produceKeys writes a record for each of n keys, whose value is the key, with a partitioner; nil is that of Java's
// producer. The client is new, and knows how many partitions there are now.
func (b *broker) produceKeys(topic string, n int, partitioner kgo.Partitioner) {
	b.t.Helper()
	k, err := kgo.NewClient(kgo.SeedBrokers(b.address), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(partitioner))
	require.NoError(b.t, err)
	defer k.Close()
	var records []*kgo.Record
	for i := range n {
		key := fmt.Appendf(nil, "k%d", i)
		records = append(records, &kgo.Record{Key: key, Value: key})
	}
	ctx, cancel := limited()
	defer cancel()
	require.NoError(b.t, k.ProduceSync(ctx, records...).FirstErr())
}

func byMurmur2() kgo.Partitioner { return kgo.StickyKeyPartitioner(nil) }
func byCRC32() kgo.Partitioner {
	return kgo.StickyKeyPartitioner(kgo.SaramaHasher(crc32.ChecksumIEEE))
}

// TestCoPartitioned_PartitionAdded gives the topic of a co-partitioned job a partition, so that keys move between the old
// ones, too. The job is suspended before it has counted one of them apart: started from its savepoint with KeyBy at
// parallelism 1, the program has every count.
func TestCoPartitioned_PartitionAdded(t *testing.T) {
	b, c := sharedBroker(t), cluster(t, harness.Options{})
	topic := b.topic(2)
	b.produceKeys(topic, 300, byMurmur2())
	job := kafkaJob{Job: "before", Topics: []string{topic}, Start: "earliest", Properties: b.properties(nil), CheckpointMs: 100, Parallelism: 2}
	startKafkaJob(t, c, job)
	startKafkaJob(t, c, job)
	c.WaitStatus(job.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	waitCounts(t, c, job.Job, b.counts(topic, 2))
	b.grow(topic, 3)
	b.produceKeys(topic, 400, byMurmur2())
	d := c.WaitStatus(job.Job, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	if r := d.Reason.GetMessage(); !strings.Contains(r, "gained partitions") && !strings.Contains(r, "new partitions, starting with") {
		t.Errorf("suspended with %v", d.Reason)
	}
	path := c.StopWithSavepoint(job.Job, c.CheckpointDir("savepoints"), false)
	job.Job, job.Parallelism = "after", 1
	startKafkaJob(t, c, job, "HOLDFAST_EXECUTION_STATE_RECOVERY_PATH="+path)
	c.WaitStatus(job.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	waitCounts(t, c, job.Job, b.counts(topic, 3))
}

// TestCoPartitioned_TwoPartitioners reads a topic that Java's producer and one on librdkafka have written.
func TestCoPartitioned_TwoPartitioners(t *testing.T) {
	b, c := sharedBroker(t), cluster(t, harness.Options{})
	topic := b.topic(4)
	b.produceKeys(topic, 60, byMurmur2())
	b.produceKeys(topic, 60, byCRC32())
	job := kafkaJob{Job: "mixed", Topics: []string{topic}, Start: "earliest", Properties: b.properties(kafka.Properties{}), CheckpointMs: 100, Parallelism: 2}
	startKafkaJob(t, c, job)
	startKafkaJob(t, c, job)
	d := c.WaitStatus(job.Job, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	if d.Reason.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE || !strings.Contains(d.Reason.GetMessage(), "is not partitioned by the key") {
		t.Errorf("suspended with %v", d.Reason)
	}
	harness.NewCommandLine(t, commandLineEnv(c)).Must("resume", job.Job, "--accept-gap")
	c.WaitStatus(job.Job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCheckpoint(job.Job, d.Summary.LatestCompletedCheckpoint)
}
