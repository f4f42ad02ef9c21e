package fetch_test

import (
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/fetch"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

const (
	topic    = "in"
	patience = time.Minute
)

// rig is a Kafka of three brokers, a writer, and a reader whose records are looked at: those of
// a partition are numbered from 0 on, and none may be missing or there twice.
type rig struct {
	*kfake.Cluster
	t       *testing.T
	kafka   *kgo.Client
	written []int64
	reader  *fetch.Reader
	next    []int64 // by split
	batch   source.Batch
}

func newRig(t *testing.T, partitions int, options ...kfake.Opt) *rig {
	t.Helper()
	c, err := kfake.NewCluster(append(options, kfake.NumBrokers(3), kfake.SeedTopics(int32(partitions), topic))...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return &rig{Cluster: c, t: t, kafka: connect(t, c), written: make([]int64, partitions)}
}

func connect(t *testing.T, c *kfake.Cluster) *kgo.Client {
	t.Helper()
	k, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.MaxVersions(fetch.MaxVersions()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond))
	require.NoError(t, err)
	t.Cleanup(k.Close)
	return k
}

// write adds a batch to a partition.
func (r *rig) write(partition, records int) {
	r.t.Helper()
	var all []*kgo.Record
	for range records {
		all = append(all, &kgo.Record{Topic: topic, Partition: int32(partition), Value: fmt.Append(nil, r.written[partition])})
		r.written[partition]++
	}
	require.NoError(r.t, r.kafka.ProduceSync(r.t.Context(), all...).FirstErr())
}

// open reads partitions from their beginnings.
func (r *rig) open(o fetch.Options, partitions ...int) {
	r.t.Helper()
	r.reader = fetch.NewReader(r.t.Context(), connect(r.t, r.Cluster), o, slog.New(slog.DiscardHandler))
	r.t.Cleanup(r.reader.Close)
	r.add(partitions...)
}

// add adds them in one call, as a source does: one that came later would wait for the answer of
// a broker that is asked for the others.
func (r *rig) add(partitions ...int) {
	var splits []source.Split
	for _, p := range partitions {
		splits = append(splits, source.Split{Topic: topic, Partition: uint32(p), Resolved: true})
		r.next = append(r.next, 0)
	}
	r.reader.Add(splits)
}

// poll looks at what is there.
func (r *rig) poll() error {
	r.t.Helper()
	r.batch.Reset()
	err := r.reader.Poll(r.t.Context(), &r.batch, 100, 1<<20)
	for i := range r.batch.Len() {
		sp := r.batch.Split(i)
		if at := r.batch.Offset(i); at != r.next[sp] || string(r.batch.Value(i)) != fmt.Sprint(at) {
			r.t.Fatalf("split %d: offset %d has %q, want offset %d", sp, at, r.batch.Value(i), r.next[sp])
		}
		r.next[sp]++
	}
	return err
}

// reads reads so many records of each split, without an error.
func (r *rig) reads(want ...int64) {
	r.t.Helper()
	await.Until(r.t, patience, fmt.Sprint("records ", want), func() bool {
		require.NoError(r.t, r.poll())
		return fmt.Sprint(r.next) == fmt.Sprint(want)
	}, func() string { return fmt.Sprint(r.next) })
}

// fails reads until there is an error.
func (r *rig) fails() (err error) {
	r.t.Helper()
	await.Until(r.t, patience, "an error", func() bool { err = r.poll(); return err != nil })
	return err
}

// answers controls Fetch requests, all of them: nil is for the broker to answer.
func (r *rig) answers(answer func(node int32, req *kmsg.FetchRequest) *kmsg.FetchResponse) {
	r.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.KeepControl()
		resp := answer(r.CurrentNode(), req.(*kmsg.FetchRequest))
		if resp == nil {
			return nil, nil, false
		}
		return resp, nil, true
	})
}

// answer is one for the only partition that is asked for.
func answer(req *kmsg.FetchRequest, with func(*kmsg.FetchResponseTopicPartition)) *kmsg.FetchResponse {
	resp := req.ResponseKind().(*kmsg.FetchResponse)
	t, p := kmsg.NewFetchResponseTopic(), kmsg.NewFetchResponseTopicPartition()
	t.Topic, t.TopicID, p.Partition = req.Topics[0].Topic, req.Topics[0].TopicID, req.Topics[0].Partitions[0].Partition
	p.RecordBatches = []byte{}
	with(&p)
	t.Partitions = append(t.Partitions, p)
	resp.Topics = append(resp.Topics, t)
	return resp
}

// asked counts requests for partitions, and has the newest offset of each.
type asked struct {
	mu      sync.Mutex
	times   map[int32]int
	offsets map[int32]int64
}

func (r *rig) observe() *asked {
	a := &asked{times: map[int32]int{}, offsets: map[int32]int64{}}
	r.answers(func(_ int32, req *kmsg.FetchRequest) *kmsg.FetchResponse {
		a.mu.Lock()
		defer a.mu.Unlock()
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				a.times[p.Partition]++
				a.offsets[p.Partition] = p.FetchOffset
			}
		}
		return nil
	})
	return a
}

func (a *asked) of(partition int32) (times int, offset int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.times[partition], a.offsets[partition]
}
