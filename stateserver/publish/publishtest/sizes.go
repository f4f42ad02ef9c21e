package publishtest

import (
	"bytes"
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/internal/await"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `fields` checks that every field of a record arrives unchanged.
func (r Rig) fields(t *testing.T) {
	t.Parallel()
	l := r.Log(t, 4, 1)
	b := &holdfastv1.OutputBatch{
		KeyLengths: []uint32{4, 0, 1, 4}, Keys: []byte("onetwo"), ValueLengths: []uint32{1, 3, 0, 2}, Values: []byte("v2x"),
		TimestampsMs: []int64{1_700_000_000_000, 1, 1_600_000_000_000, 1_700_000_000_001}, Topics: []uint32{1, 0, 1, 0}, Partitions: []int32{-1, 3, 0, -1},
		Headers: []*holdfastv1.OutputHeaders{
			{Record: 1, Headers: []*holdfastv1.OutputHeader{{Key: "a", Value: []byte("1")}, {Key: "a"}, {Key: "", Value: []byte{}}}},
			{Record: 3, Headers: []*holdfastv1.OutputHeader{{Key: "b", Value: []byte("x")}}},
		},
	}
	l.Complete(t, b)
	Start(t, r.Servers, l, l.Assign(), Order{})
	l.AwaitPublished(t, 1)
	var read map[string][]*kgo.Record
	await.Until(t, Patience, "the records", func() bool { // a commit may be seen a little later
		read = Committed(t, r.Servers, l.Topics...)
		n := 0
		for _, records := range read {
			n += len(records)
		}
		return n >= 4
	})
	two := kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: []byte("two")}, 4)
	check := func(topic string, partition int32, want ...*kgo.Record) {
		t.Helper()
		got := read[at(topic, partition)]
		if len(got) != len(want) {
			t.Errorf("%s/%d has %d records, want %d", topic, partition, len(got), len(want))
			return
		}
		for i, w := range want {
			if g := got[i]; !same(g, w) {
				t.Errorf("%s/%d: %+v, want %+v", topic, partition, *g, *w)
			}
		}
	}
	inThree := []*kgo.Record{record(nil, []byte("v2"), 1, kgo.RecordHeader{Key: "a", Value: []byte("1")}, kgo.RecordHeader{Key: "a"}, kgo.RecordHeader{Value: []byte{}})}
	last := record([]byte("two"), []byte("x"), 1_700_000_000_001, kgo.RecordHeader{Key: "b", Value: []byte("x")})
	if two == 3 {
		inThree = append(inThree, last)
	} else {
		check(l.Topics[0], int32(two), last)
	}
	check(l.Topics[0], 3, inThree...)
	check(l.Topics[1], 0, record([]byte("one"), []byte{}, 1_700_000_000_000), record([]byte{}, nil, 1_600_000_000_000))
}

func record(key, value []byte, timestamp int64, headers ...kgo.RecordHeader) *kgo.Record {
	return &kgo.Record{Key: key, Value: value, Headers: headers, Timestamp: time0(timestamp)}
}

func same(a, b *kgo.Record) bool {
	equal := func(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
	if !equal(a.Key, b.Key) || !equal(a.Value, b.Value) || !a.Timestamp.Equal(b.Timestamp) || len(a.Headers) != len(b.Headers) || a.Attrs.TimestampType() != 0 {
		return false
	}
	for i, h := range a.Headers {
		if h.Key != b.Headers[i].Key || !equal(h.Value, b.Headers[i].Value) {
			return false
		}
	}
	return true
}

// `codecs` checks that a consumer can read each compression codec.
func (r Rig) codecs(t *testing.T) {
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		t.Run(codec, func(t *testing.T) {
			t.Parallel()
			l := r.Log(t, 2)
			l.Complete(t, Batch("a", 2000, 100), Batch("b", 2000, 100))
			Start(t, r.Servers, l, l.Assign(), Order{}, "compression.type", codec)
			l.AwaitPublished(t, 1)
			CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
		})
	}
}

// `large` publishes units that are too large to buffer, so that the units are read twice and sent in many pieces to many
// partitions. The publisher dies in the middle of a unit.
func (r Rig) large(t *testing.T) {
	t.Parallel()
	l := r.Log(t, 7, 2)
	var batches []*holdfastv1.OutputBatch
	for i := range 12 {
		b := Batch(fmt.Sprint("l", i), 1000, 1000)
		for j := range 1000 {
			b.Topics = append(b.Topics, uint32(j%5/4))
		}
		batches = append(batches, b)
	}
	l.Complete(t, batches...)
	a := Start(t, r.Servers, l, l.Assign(), Order{Point: "publisher-producing", Nth: 4})
	a.Reached()
	Start(t, r.Servers, l, l.Assign(), Order{})
	l.AwaitPublished(t, 1)
	CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
	l.Complete(t, batches...)
	l.Damage(2, func(raw []byte) []byte { raw[len(raw)/2] ^= 1; return raw })
	l.AwaitProblem(t, "hash")
	l.Damage(2, func(raw []byte) []byte { raw[len(raw)/2] ^= 1; return raw })
	l.AwaitPublished(t, 2)
}

// Configure changes a property of a topic.
func (r Rig) Configure(t testing.TB, topic, name, value string) {
	t.Helper()
	r.with(t, name+" of "+topic, func(ctx context.Context, client *kgo.Client) error {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name, c.Value = name, &value
		res := kmsg.NewIncrementalAlterConfigsRequestResource()
		res.ResourceType, res.ResourceName, res.Configs = kmsg.ConfigResourceTypeTopic, topic, append(res.Configs, c)
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = append(req.Resources, res)
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	})
}

// batchTooLarge checks that batches shrink to the topic's limit. An oversized record is reported, and is published once the topic
// accepts the record.
func (r Rig) batchTooLarge(t *testing.T) {
	t.Parallel()
	l := r.Log(t, 1)
	r.Configure(t, l.Topics[0], "max.message.bytes", "10000")
	l.Complete(t, Batch("a", 1000, 300))
	Start(t, r.Servers, l, l.Assign(), Order{})
	l.AwaitPublished(t, 1)
	if n := len(l.Problems()); n > 0 {
		t.Errorf("%d problems were recorded: %v", n, l.Problems())
	}
	l.Complete(t, Batch("b", 2, 300), Batch("c", 1, 20_000))
	l.AwaitProblem(t, "does not take record 3 of the output of checkpoint 2, for partition 0: it has 20")
	CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
	r.Configure(t, l.Topics[0], "max.message.bytes", "100000")
	l.AwaitPublished(t, 2)
	if p := l.State().Problem; p != nil {
		t.Errorf("the problem stands: %v", p)
	}
	CheckOnce(t, r.Servers, l.Values(t, 1, 2), l.Topics...)
}
