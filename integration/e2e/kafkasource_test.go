//go:build full

package e2e

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// anHour is an interval of checkpoints that no test waits for.
const anHour = 3_600_000

func (b *broker) properties(more kafka.Properties) kafka.Properties {
	p := kafka.Properties{"bootstrap.servers": b.address}
	maps.Copy(p, more)
	return p
}

// produceTo writes records to a partition.
func (b *broker) produceTo(topic string, partition int32, records ...*kgo.Record) {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	require.NoError(b.t, err)
	defer client.Close()
	ctx, cancel := limited()
	defer cancel()
	for _, r := range records {
		r.Topic, r.Partition = topic, partition
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		b.t.Fatalf("produce to %s/%d: %v", topic, partition, err)
	}
}

// numbered are records with the values <name>0 to <name>n-1, one a second from 1000 ms on.
func numbered(name string, n int) []*kgo.Record {
	var out []*kgo.Record
	for i := range n {
		out = append(out, &kgo.Record{Value: fmt.Append(nil, name, i), Timestamp: time.UnixMilli(int64(1000 * (i + 1)))})
	}
	return out
}

// transaction writes a transaction of n records to a partition and ends it so.
func (b *broker) transaction(topic string, partition int32, n int, end kgo.TransactionEndTry) {
	b.t.Helper()
	tx, err := kgo.NewClient(kgo.SeedBrokers(b.address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.TransactionalID(harness.RandomName("tx")))
	require.NoError(b.t, err)
	defer tx.Close()
	ctx, cancel := limited()
	defer cancel()
	require.NoError(b.t, tx.BeginTransaction())
	for i := range n {
		r := &kgo.Record{Topic: topic, Partition: partition, Value: fmt.Append(nil, "tx-", bool(end), "-", i)}
		require.NoError(b.t, tx.ProduceSync(ctx, r).FirstErr())
	}
	require.NoError(b.t, tx.EndTransaction(ctx, end))
}

// once is each value once.
func once(values ...string) map[string]int64 {
	out := map[string]int64{}
	for _, v := range values {
		out[v]++
	}
	return out
}

// TestKafkaSource_StartPositions runs a bounded job from each start position: what it
// has counted when it is FINISHED is what lies between the two.
func TestKafkaSource_StartPositions(t *testing.T) {
	b, c := sharedBroker(t), cluster(t, harness.Options{})
	topic := b.topic(2)
	b.produceTo(topic, 0, numbered("a", 4)...)
	b.produceTo(topic, 1, numbered("b", 4)...)
	for _, s := range []struct {
		name, start, stop string
		want              map[string]int64
	}{
		{"earliest", "earliest", "latest", once("a0", "a1", "a2", "a3", "b0", "b1", "b2", "b3")},
		{"latest", "latest", "latest", once()},
		{"timestamp", "timestamp:3000", "latest", once("a2", "a3", "b2", "b3")},
		{"committed", "committed:earliest", "latest", once("a3", "b0", "b1", "b2", "b3")},
		{"committed-latest", "committed:latest", "latest", once("a3")},
		{"offsets", fmt.Sprintf("offsets:%s:1:2", topic), "latest", once("a3", "b2", "b3")},
		{"default", "", "latest", once("a3")},
		{"until-timestamp", "earliest", "timestamp:2000", once("a0", "b0")},
		{"until-offsets", "earliest", fmt.Sprintf("offsets:%s:0:1,%s:1:3", topic, topic), once("a0", "b0", "b1", "b2")},
	} {
		t.Run(s.name, func(t *testing.T) {
			group := harness.RandomName("group") // of its own: checkpoints commit, for display
			b.commit(group, topic, 3)
			p := startKafkaJob(t, c, kafkaJob{
				Job: s.name, Topics: []string{topic}, Properties: b.properties(kafka.Properties{"group.id": group}),
				Start: s.start, Stop: s.stop, CheckpointMs: anHour,
			})
			c.WaitStatus(s.name, holdfastv1.JobStatus_JOB_STATUS_FINISHED)
			<-p.Done()
			checkCounted(t, s.want, p)
		})
	}
}

// TestKafkaSource_BoundedKills: a bounded job whose operators and leader are killed on
// the way counts every record up to the end of its first discovery exactly once, and is
// FINISHED behind a last checkpoint; what is written later is not read. The last offsets
// of its partitions are control records and records of transactions that were aborted.
func TestKafkaSource_BoundedKills(t *testing.T) {
	for _, backend := range []string{"", "rocksdb"} {
		t.Run("backend "+backend, func(t *testing.T) {
			const partitions, each, kills = 3, 1500, 3
			b, c := sharedBroker(t), cluster(t, harness.Options{})
			topic := b.topic(partitions)
			want := map[string]int64{}
			for p := range int32(partitions) {
				var records []*kgo.Record
				for i := range each {
					v := fmt.Sprintf("p%d-%d", p, i%20)
					records = append(records, &kgo.Record{Value: []byte(v)})
					want[v]++
				}
				b.produceTo(topic, p, records...)
				b.transaction(topic, p, 5, kgo.TryCommit)
				b.transaction(topic, p, 5, kgo.TryAbort)
			}
			for i := range 5 {
				want[fmt.Sprint("tx-true-", i)] += partitions
			}
			job := kafkaJob{
				Job: "bounded", Topics: []string{topic}, Properties: b.properties(nil), Start: "earliest", Stop: "latest",
				CheckpointMs: 100, PauseUs: 500, Backend: backend,
			}
			processes := []*kafkaProcess{startKafkaJob(t, c, job)}
			c.WaitStatus("bounded", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
			for n := range kills {
				// Two new checkpoints show progress. Without any, a job is suspended when the third of its hosts dies.
				first := c.WaitCheckpoint("bounded", c.Completed("bounded"))
				c.WaitCheckpoint("bounded", first.Id)
				processes = append(processes, startKafkaJob(t, c, job))
				processes[n].Kill()
				old := c.Leader()
				c.Kill(old.Index)
				c.WaitForNewLeader(old)
				c.Start(old.Index)
				b.produceTo(topic, 0, numbered("later", 10)...)
			}
			c.WaitStatus("bounded", holdfastv1.JobStatus_JOB_STATUS_FINISHED)
			<-processes[kills].Done()
			if code := processes[kills].ExitCode(); code != 0 {
				t.Errorf("the operator of a finished job exited with %d", code)
			}
			checkCounted(t, want, processes...)
			// Values, the committed transaction, the aborted one, a marker behind each.
			checkEnds(t, c, "bounded", partitions, each+12)
		})
	}
}

// checkEnds looks at the newest completed checkpoint of a job that has finished: it is
// at the end of every partition.
func checkEnds(t *testing.T, c *harness.Cluster, job string, partitions int, end int64) {
	t.Helper()
	all := c.Checkpoints(job).Checkpoints
	i := slices.IndexFunc(all, func(k *holdfastv1.Checkpoint) bool {
		return k.Status == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED
	})
	if i < 0 {
		t.Fatalf("%s finished without a completed checkpoint", job)
	}
	n := 0
	for _, a := range all[i].Acks {
		for _, p := range a.Positions {
			n++
			if p.NextOffset != end {
				t.Errorf("the last checkpoint, %d, is at %d of partition %d, want %d", all[i].Id, p.NextOffset, p.Partition, end)
			}
		}
	}
	if n != partitions {
		t.Errorf("the last checkpoint has %d positions, want %d", n, partitions)
	}
	t.Logf("%s is FINISHED behind checkpoint %d, at %d of every partition", job, all[i].Id, end)
}
