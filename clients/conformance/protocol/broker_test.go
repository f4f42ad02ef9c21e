//go:build full

package protocol

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/internal/fakekafka"
)

// inputTopic and group are what the operator reads.
const (
	inputTopic  = "input"
	outputTopic = "output"
	group       = "group"
)

// broker is a Kafka cluster in this process, to which a scenario adds record by record.
type broker struct {
	t       testing.TB
	cluster *kfake.Cluster
	client  *kgo.Client
	// records are those of each partition of the input, from offset 0.
	records [][]string
	// times are those of the records that produce added, in ms.
	times []int64
}

func newBroker(t testing.TB, partitions int32) *broker {
	t.Helper()
	c, err := fakekafka.New(kfake.NumBrokers(1), kfake.SeedTopics(partitions, inputTopic), kfake.SeedTopics(1, outputTopic))
	if err != nil {
		t.Fatalf("kfake: %v", err)
	}
	t.Cleanup(c.Close)
	b := &broker{t: t, cluster: c, records: make([][]string, partitions)}
	b.connect()
	return b
}

// connect makes a client that knows the partitions of now.
func (b *broker) connect() {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.ListenAddrs()...), kgo.DefaultProduceTopic(inputTopic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		b.t.Fatalf("kgo: %v", err)
	}
	b.t.Cleanup(client.Close)
	b.client = client
}

func (b *broker) bootstrap() string { return strings.Join(b.cluster.ListenAddrs(), ",") }

// produce adds records to a partition of the input.
func (b *broker) produce(partition int32, values ...string) {
	b.t.Helper()
	b.produceAt(partition, time.Time{}, values...)
}

// produceAt adds records of a time.
func (b *broker) produceAt(partition int32, at time.Time, values ...string) {
	b.t.Helper()
	var batch []*kgo.Record
	for _, v := range values {
		batch = append(batch, &kgo.Record{Partition: partition, Value: []byte(v), Timestamp: at})
	}
	if err := b.client.ProduceSync(b.t.Context(), batch...).FirstErr(); err != nil {
		b.t.Fatalf("produce %q: %v", values, err)
	}
	b.records[partition] = append(b.records[partition], values...)
	for _, r := range batch {
		b.times = append(b.times, r.Timestamp.UnixMilli())
	}
}

// marker is what stands in records for the offset of a transaction's marker.
const marker = ""

// produceTransaction adds records to partition 0 in a transaction; its marker takes an
// offset behind them.
func (b *broker) produceTransaction(values ...string) {
	b.t.Helper()
	b.transact(kgo.TryCommit, values)
	b.records[0] = append(append(b.records[0], values...), marker)
}

// abortTransaction takes offsets of partition 0 for records that nobody may count.
func (b *broker) abortTransaction(values ...string) {
	b.t.Helper()
	b.transact(kgo.TryAbort, values)
	b.records[0] = append(b.records[0], slices.Repeat([]string{marker}, len(values)+1)...)
}

func (b *broker) transact(end kgo.TransactionEndTry, values []string) {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.ListenAddrs()...), kgo.DefaultProduceTopic(inputTopic), kgo.TransactionalID("input"))
	if err != nil {
		b.t.Fatalf("kgo: %v", err)
	}
	defer client.Close()
	err = client.BeginTransaction()
	for _, v := range values {
		err = errors.Join(err, client.ProduceSync(b.t.Context(), &kgo.Record{Value: []byte(v)}).FirstErr())
	}
	if err = errors.Join(err, client.EndTransaction(b.t.Context(), end)); err != nil {
		b.t.Fatalf("produce %q in a transaction: %v", values, err)
	}
}

// committed returns the group's offset of partition 0, -1 if it has none.
func (b *broker) committed() int64 {
	b.t.Helper()
	r, err := kadm.NewClient(b.client).FetchOffsets(b.t.Context(), group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		b.t.Fatalf("fetch the offsets of %s: %v", group, err)
	}
	if o, ok := r.Lookup(inputTopic, 0); ok {
		return o.At
	}
	return -1
}

func (b *broker) commit(offset int64) {
	b.t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset(inputTopic, 0, offset, -1)
	if err := kadm.NewClient(b.client).CommitAllOffsets(b.t.Context(), group, offsets); err != nil {
		b.t.Fatalf("commit: %v", err)
	}
}

// deleteBefore makes offset the first one of partition 0 that is there.
func (b *broker) deleteBefore(offset int64) {
	b.t.Helper()
	r := kmsg.NewPtrDeleteRecordsRequest()
	p := kmsg.NewDeleteRecordsRequestTopicPartition()
	p.Offset = offset
	tp := kmsg.NewDeleteRecordsRequestTopic()
	tp.Topic, tp.Partitions = inputTopic, append(tp.Partitions, p)
	r.Topics, r.TimeoutMillis = append(r.Topics, tp), 5000
	if _, err := r.RequestWith(b.t.Context(), b.client); err != nil {
		b.t.Fatalf("delete records: %v", err)
	}
}

// addPartition gives the input another one.
func (b *broker) addPartition() {
	b.t.Helper()
	r, err := kadm.NewClient(b.client).CreatePartitions(b.t.Context(), 1, inputTopic)
	if err = errors.Join(err, r.Error()); err != nil {
		b.t.Fatalf("add a partition: %v", err)
	}
	b.records = append(b.records, nil)
	b.connect()
}

// holdProduce lets nobody write until release is called.
func (b *broker) holdProduce() (release func()) {
	gate := make(chan struct{})
	b.cluster.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		b.cluster.SleepControl(func() { <-gate })
		return nil, nil, false
	})
	release = sync.OnceFunc(func() { close(gate) })
	b.t.Cleanup(release)
	return release
}

// written returns how many records the output has.
func (b *broker) written() int64 {
	b.t.Helper()
	ends, err := kadm.NewClient(b.client).ListEndOffsets(b.t.Context(), outputTopic)
	if err != nil {
		b.t.Fatalf("list the offsets of %s: %v", outputTopic, err)
	}
	o, _ := ends.Lookup(outputTopic, 0)
	return o.Offset
}
