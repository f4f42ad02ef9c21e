package kafkaread

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

// Brokers are where topics are written and read.
type Brokers struct {
	Servers []string
	// Compact makes them look for what may be compacted, if they do not look by themselves.
	Compact func()
}

// Writer fills topics by way of several producers, each with a codec of its own.
type Writer struct {
	Brokers
	t         testing.TB
	rng       *rand.Rand
	admin     *kadm.Client
	producers []*producer
	compacted int // topics
}

type producer struct {
	*kgo.Client
	transactions, open bool
}

// NewWriter makes one that ends with the test. The same seed writes the same.
func NewWriter(t testing.TB, b Brokers, seed uint64) *Writer {
	t.Helper()
	w := &Writer{Brokers: b, t: t, rng: rand.New(rand.NewPCG(seed, 0))}
	w.admin = kadm.NewClient(w.connect())
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	for i := range 2 * len(codecs) {
		opts := []kgo.Opt{kgo.ProducerBatchCompression(codecs[i/2]), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(64 << 10), kgo.UnknownTopicRetries(-1)}
		if i%2 == 1 {
			opts = append(opts, kgo.TransactionalID(fmt.Sprintf("kafkaread-%d-%d", rand.Uint32(), i)),
				kgo.TransactionTimeout(10*time.Minute)) // one may be open while a topic is read
		}
		w.producers = append(w.producers, &producer{Client: w.connect(opts...), transactions: i%2 == 1})
	}
	return w
}

// connect makes a client that ends with the test.
func (w *Writer) connect(opts ...kgo.Opt) *kgo.Client {
	w.t.Helper()
	k, err := kgo.NewClient(append(opts, kgo.SeedBrokers(w.Servers...), kgo.MetadataMinAge(20*time.Millisecond))...)
	require.NoError(w.t, err)
	w.t.Cleanup(k.Close)
	return k
}

// Topic makes one and fills it in turns, so that transactions lie one in the other. One of
// them may be open at the end, or the topic is compacted.
func (w *Writer) Topic() *Topic {
	w.t.Helper()
	tp := &Topic{name: fmt.Sprintf("kafkaread-%d", rand.Uint64()), partitions: 1 + w.rng.IntN(5), compacted: w.rng.IntN(3) == 0}
	configs := map[string]*string{}
	if w.rng.IntN(4) == 0 {
		configs["message.timestamp.type"] = new("LogAppendTime")
	}
	if tp.compacted {
		w.compacted++
		configs["cleanup.policy"], configs["segment.ms"], configs["min.cleanable.dirty.ratio"], configs["delete.retention.ms"] = new("compact"), new("1"), new("0.001"), new("0")
	}
	if _, err := w.admin.CreateTopic(w.t.Context(), int32(tp.partitions), -1, configs, tp.name); err != nil {
		w.t.Fatal(err)
	}
	if tp.compacted {
		w.twice(tp, time.Now().Add(-time.Minute))
	}
	some := slices.Clone(w.producers)
	w.rng.Shuffle(len(some), func(i, j int) { some[i], some[j] = some[j], some[i] })
	some = some[:1+w.rng.IntN(5)]
	for range 4 + w.rng.IntN(12) {
		p := some[w.rng.IntN(len(some))]
		if p.transactions && !p.open {
			require.NoError(w.t, p.BeginTransaction())
			p.open = true
		}
		w.write(p, tp)
		if w.rng.IntN(2) == 0 {
			w.end(p)
		}
	}
	for i, p := range some {
		if i > 0 || tp.compacted || w.rng.IntN(2) == 0 {
			w.end(p)
		}
	}
	if tp.compacted {
		w.compact(tp)
	}
	return tp
}

// twice writes a key two times to each partition, in two batches.
func (w *Writer) twice(tp *Topic, at time.Time) {
	w.t.Helper()
	for range 2 {
		for i := range tp.partitions {
			w.one(&kgo.Record{Topic: tp.name, Partition: int32(i), Key: []byte("twice"), Value: []byte{}, Timestamp: at})
		}
	}
}

func (w *Writer) one(r *kgo.Record) {
	w.t.Helper()
	require.NoError(w.t, w.producers[0].ProduceSync(w.t.Context(), r).FirstErr())
}

// compact waits until the first record of each partition is gone, and then ends compaction.
func (w *Writer) compact(tp *Topic) {
	w.t.Helper()
	w.twice(tp, time.Now().Add(time.Second)) // what is written last, and its segment, is kept
	var firsts string
	await.Until(w.t, patience, "the compaction of "+tp.name, func() bool {
		if w.Compact != nil {
			w.Compact()
		}
		first, err := w.admin.ListOffsetsAfterMilli(w.t.Context(), 0, tp.name)
		if err = errors.Join(err, first.Error()); err != nil {
			w.t.Fatal(err)
		}
		firsts = fmt.Sprint(first)
		gone := true
		first.Each(func(o kadm.ListedOffset) { gone = gone && o.Offset != 0 })
		return gone
	}, func() string { return firsts })
	keep := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}, {Name: "retention.ms", Value: new("-1")}}
	if _, err := w.admin.AlterTopicConfigs(w.t.Context(), keep, tp.name); err != nil {
		w.t.Fatal(err)
	}
}

// Delete removes a topic.
func (w *Writer) Delete(tp *Topic) {
	w.t.Helper()
	if _, err := w.admin.DeleteTopic(w.t.Context(), tp.name); err != nil {
		w.t.Fatal(err)
	}
}

// end commits or aborts what is open.
func (w *Writer) end(p *producer) {
	w.t.Helper()
	if !p.open {
		return
	}
	p.open = false
	if err := p.EndTransaction(w.t.Context(), kgo.TransactionEndTry(w.rng.IntN(2) == 0)); err != nil {
		w.t.Fatalf("end a transaction: %v", err)
	}
}

// write adds records to one partition or two.
func (w *Writer) write(p *producer, tp *Topic) {
	w.t.Helper()
	first, n := w.rng.IntN(tp.partitions), 1+w.rng.IntN(1<<w.rng.IntN(9))
	var failed error
	for i := range n {
		r := w.record()
		r.Topic, r.Partition = tp.name, int32((first+i%2)%tp.partitions)
		if tp.compacted { // each record there has a key, and few of them are the last with it
			r.Key = make([]byte, w.rng.IntN(50))
		}
		p.Produce(w.t.Context(), r, func(_ *kgo.Record, err error) {
			if err != nil {
				failed = err // callbacks are called one after the other, and before Flush returns
			}
		})
	}
	if err := p.Flush(w.t.Context()); err != nil || failed != nil {
		w.t.Fatalf("write: %v, %v", err, failed)
	}
}

func (w *Writer) record() *kgo.Record {
	r := &kgo.Record{Key: w.cell(20), Value: w.cell(1 << w.rng.IntN(11)), Timestamp: time.Now().Add(-time.Duration(w.rng.IntN(1e9)))}
	if w.rng.IntN(8) == 0 {
		r.Timestamp = time.UnixMilli(-1) // which stands for none
	}
	for range max(0, w.rng.IntN(6)-3) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "name", Value: w.cell(100)})
	}
	return r
}

// cell is null, empty, or some bytes that can be compressed.
func (w *Writer) cell(most int) []byte {
	switch w.rng.IntN(10) {
	case 0:
		return nil
	case 1:
		return []byte{}
	}
	return bytes.Repeat([]byte{byte(w.rng.Uint32()), byte(w.rng.Uint32())}, (1+w.rng.IntN(most)+1)/2)
}

// seal ends what is open, and puts a record at the end of each partition: behind it a consumer
// has seen everything.
func (w *Writer) seal(tp *Topic) {
	w.t.Helper()
	if tp.sealed {
		return
	}
	tp.sealed = true
	for _, p := range w.producers {
		w.end(p)
	}
	for i := range tp.partitions {
		w.one(&kgo.Record{Topic: tp.name, Partition: int32(i), Key: []byte(sealed), Value: []byte(sealed)})
	}
}

// sealed is the value of the last record.
const sealed = "sealed"
