//go:build full

package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// grow gives a topic more partitions.
func (b *broker) grow(topic string, partitions int32) {
	b.t.Helper()
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis = 30_000
	top := kmsg.NewCreatePartitionsRequestTopic()
	top.Topic, top.Count = topic, partitions
	req.Topics = append(req.Topics, top)
	ctx, cancel := limited()
	defer cancel()
	resp, err := req.RequestWith(ctx, b.client)
	if err == nil && resp.Topics[0].ErrorCode != 0 {
		err = fmt.Errorf("error code %d", resp.Topics[0].ErrorCode)
	}
	if err != nil {
		b.t.Fatalf("add partitions to %s: %v", topic, err)
	}
}

func (b *broker) deleteTopic(topic string) {
	b.t.Helper()
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = 30_000
	top := kmsg.NewDeleteTopicsRequestTopic()
	top.Topic = &topic
	req.Topics, req.TopicNames = append(req.Topics, top), append(req.TopicNames, topic)
	ctx, cancel := limited()
	defer cancel()
	resp, err := req.RequestWith(ctx, b.client)
	if err == nil && resp.Topics[0].ErrorCode != 0 {
		err = fmt.Errorf("error code %d", resp.Topics[0].ErrorCode)
	}
	if err != nil {
		b.t.Fatalf("delete %s: %v", topic, err)
	}
}

// values are n records whose values are among a few with this name.
func values(name string, n int) []*kgo.Record {
	var out []*kgo.Record
	for i := range n {
		out = append(out, &kgo.Record{Value: fmt.Append(nil, name, "-", i%7)})
	}
	return out
}

// fast looks for partitions often.
var fast = kafka.Properties{"partition.discovery.interval.ms": "200", "auto.offset.reset": "latest"}

// waitCounts waits until a job has counted what the topics hold.
func waitCounts(t *testing.T, c *harness.Cluster, job string, want map[string]int64) {
	t.Helper()
	harness.Until(t, fmt.Sprintf("%s to count %d records", job, harness.Sum(want)), func() error {
		got := c.Counts(harness.StateRef{Job: job, Operator: countUID, State: countState})
		if maps.Equal(got, want) {
			return nil
		}
		return fmt.Errorf("%s", harness.Difference(got, want))
	})
	t.Logf("%s: %d records counted exactly once", job, harness.Sum(want))
}

// TestKafkaSource_PartitionAdded adds partitions to the topic of a running job, with
// records from the first moment, and kills the operator and the leader around it: every
// record is counted exactly once, although the source begins at latest.
func TestKafkaSource_PartitionAdded(t *testing.T) {
	for _, backend := range []string{"", "filesystem"} {
		t.Run("backend "+backend, func(t *testing.T) {
			b, c := sharedBroker(t), cluster(t, harness.Options{})
			topic := b.topic(1)
			job := kafkaJob{Job: "growing", Topics: []string{topic}, Properties: b.properties(fast), CheckpointMs: 200, Backend: backend}
			running := startKafkaJob(t, c, job)
			c.WaitStatus("growing", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
			b.produceTo(topic, 0, values("p0", 100)...)
			partitions := int32(1)
			for n := range 4 {
				c.WaitCheckpoint("growing", 0)
				partitions++
				b.grow(topic, partitions)
				b.produceTo(topic, partitions-1, values(fmt.Sprint("p", partitions-1), 100)...)
				if n%2 == 0 {
					waitSplits(c, "growing", partitions)
				}
				if n < 2 {
					running.Kill()
					running = startKafkaJob(t, c, job)
				} else {
					old := c.Leader()
					c.Kill(old.Index)
					c.WaitForNewLeader(old)
					c.Start(old.Index)
				}
				waitSplits(c, "growing", partitions)
				b.produceTo(topic, 0, values("p0", 50)...)
			}
			waitCounts(t, c, "growing", b.counts(topic, partitions))
			checkLag(t, c, "growing", int(partitions))
			c.VerifyReplicas()
		})
	}
}

func waitSplits(c *harness.Cluster, job string, n int32) {
	c.WaitJob(job, "its splits", func(d *holdfastv1.JobDescription) error {
		if got := d.Subtasks[0].Splits; got != uint32(n) {
			return fmt.Errorf("it has %d splits, want %d", got, n)
		}
		return nil
	})
}

// checkLag waits for a checkpoint in which every split is at its end.
func checkLag(t *testing.T, c *harness.Cluster, job string, splits int) {
	t.Helper()
	c.WaitJob(job, "no lag", func(d *holdfastv1.JobDescription) error {
		at := d.Subtasks[0].Positions
		for _, p := range at {
			if p.HighWatermark == nil || p.GetHighWatermark() != p.NextOffset {
				return fmt.Errorf("position %v", p)
			}
		}
		if len(at) != splits {
			return fmt.Errorf("%d positions, want %d", len(at), splits)
		}
		return nil
	})
}

// TestKafkaSource_TopicPattern begins before any topic matches, and reads those that come.
func TestKafkaSource_TopicPattern(t *testing.T) {
	b, c := sharedBroker(t), cluster(t, harness.Options{})
	prefix := harness.RandomName("pattern")
	startKafkaJob(t, c, kafkaJob{Job: "pattern", Pattern: prefix + "-[ab]", Properties: b.properties(fast), CheckpointMs: 200})
	c.WaitStatus("pattern", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	want := map[string]int64{}
	for i, name := range []string{"a", "x", "b"} {
		topic := prefix + "-" + name
		b.createTopic(topic, 2)
		b.produceTo(topic, 0, values(name+"0", 40)...)
		b.produceTo(topic, 1, values(name+"1", 40)...)
		if name != "x" {
			maps.Copy(want, b.counts(topic, 2))
		}
		waitSplits(c, "pattern", []int32{2, 2, 4}[i])
	}
	waitCounts(t, c, "pattern", want)
}

// TestKafkaSource_TopicDeleted deletes the topic of a running job: the reason names it and
// what to do, attempts follow each other with the backoff of the strategy, and when there is a
// topic of that name again the job is suspended, although its offsets are there, too. One yes
// is enough for all partitions, and the new topic is counted from its first record on.
func TestKafkaSource_TopicDeleted(t *testing.T) {
	b, c := sharedBroker(t), cluster(t, harness.Options{})
	topic := b.topic(2)
	b.produceTo(topic, 0, values("old", 50)...)
	b.produceTo(topic, 1, values("old", 30)...)
	startKafkaJob(t, c, kafkaJob{
		Job: "deleted", Topics: []string{topic}, Start: "earliest", CheckpointMs: 100,
		Properties: b.properties(kafka.Properties{"topic.metadata.propagation.max.ms": "1000", "topic.metadata.refresh.interval.ms": "500"}),
	})
	c.WaitStatus("deleted", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	waitCounts(t, c, "deleted", b.counts(topic, 2))
	checkLag(t, c, "deleted", 2)
	b.deleteTopic(topic)
	c.WaitJob("deleted", "the reason that its topic is gone", func(d *holdfastv1.JobDescription) error {
		if e := d.Reason; e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_SOURCE_NOT_FOUND || !strings.Contains(e.GetMessage(), topic) {
			return fmt.Errorf("it is %s: %v", d.Summary.Status, e)
		}
		return nil
	})
	if d := c.MustDescribe("deleted"); d.Summary.Restarts > 3 {
		t.Errorf("%d attempts were begun by then", d.Summary.Restarts)
	}
	b.createTopic(topic, 2)
	b.produceTo(topic, 0, values("new", 80)...)
	b.produceTo(topic, 1, values("new", 80)...)
	c.WaitStatus("deleted", holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	if d := c.MustDescribe("deleted"); d.Reason.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE || d.Reason.Metadata["gap"] != "recreated" {
		t.Fatalf("suspended for %v", d.Reason)
	}
	harness.NewCommandLine(t, commandLineEnv(c)).Must("resume", "deleted", "--accept-gap")
	want := b.counts(topic, 2)
	for _, r := range slices.Concat(values("old", 50), values("old", 30)) {
		want[string(r.Value)]++
	}
	waitCounts(t, c, "deleted", want)
}

func commandLineEnv(c *harness.Cluster) []string {
	return append([]string{"HOLDFAST_ADDRESS=" + strings.Join(c.Addresses(), ",")}, harness.SecurityEnv(c.Addresses())...)
}

// TestKafkaSource_IsolationLevel reads a partition with a committed, an aborted and an
// open transaction. The committed default ends before the open one, and does not wait.
func TestKafkaSource_IsolationLevel(t *testing.T) {
	b, c := sharedBroker(t), cluster(t, harness.Options{})
	topic := b.topic(1)
	b.produceTo(topic, 0, numbered("plain", 1)...)
	b.transaction(topic, 0, 1, kgo.TryCommit)
	b.transaction(topic, 0, 1, kgo.TryAbort)
	open, err := kgo.NewClient(kgo.SeedBrokers(b.address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.TransactionalID(harness.RandomName("tx")))
	require.NoError(t, err)
	defer open.Close()
	ctx, cancel := limited()
	defer cancel()
	require.NoError(t, open.BeginTransaction())
	require.NoError(t, open.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("open")}).FirstErr())
	for level, want := range map[string]map[string]int64{
		"":                 once("plain0", "tx-true-0"),
		"read_uncommitted": once("plain0", "tx-true-0", "tx-false-0", "open"),
	} {
		p := b.properties(nil)
		if level != "" {
			p["isolation.level"] = level
		}
		job := "isolation-" + level
		o := startKafkaJob(t, c, kafkaJob{Job: job, Topics: []string{topic}, Properties: p, Start: "earliest", Stop: "latest", CheckpointMs: anHour})
		c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_FINISHED)
		<-o.Done()
		checkCounted(t, want, o)
	}
}
