package kafka_test

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/internal/await"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// produced counts the records of each Produce request, and may refuse one of them.
type produced struct {
	mu      sync.Mutex
	records []int
	// refuse answers a batch with an error that names records, or none.
	refuse func(records int) (err *kerr.Error, named []int32)
}

func watchProduce(c *kfake.Cluster, refuse func(records int) (*kerr.Error, []int32)) *produced {
	p := &produced{refuse: refuse}
	c.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		q := req.(*kmsg.ProduceRequest)
		part := q.Topics[0].Partitions[0]
		n := int(binary.BigEndian.Uint32(part.Records[57:]))
		p.mu.Lock()
		defer p.mu.Unlock()
		p.records = append(p.records, n)
		if p.refuse == nil {
			return nil, nil, false
		}
		err, named := p.refuse(n)
		if err == nil {
			return nil, nil, false
		}
		resp := q.ResponseKind().(*kmsg.ProduceResponse)
		topic, answer := kmsg.NewProduceResponseTopic(), kmsg.NewProduceResponseTopicPartition()
		topic.Topic, answer.Partition, answer.ErrorCode = q.Topics[0].Topic, part.Partition, err.Code
		for _, i := range named {
			r := kmsg.NewProduceResponseTopicPartitionErrorRecord()
			r.RelativeOffset = i
			answer.ErrorRecords = append(answer.ErrorRecords, r)
		}
		topic.Partitions = append(topic.Partitions, answer)
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
	return p
}

func (p *produced) all() []int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.records)
}

// TestRefused_IsTriedAlone: what comes before a record that its topic does not take is not written with each try.
func TestRefused_IsTriedAlone(t *testing.T) {
	r, c := fake(t)
	l := r.Log(t, 1)
	r.Configure(t, l.Topics[0], "max.message.bytes", "10000")
	l.Complete(t, publishtest.Batch("a", 500, 100), publishtest.Batch("large", 1, 20_000))
	requests := watchProduce(c, nil)
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	l.AwaitProblem(t, "does not take record 501 of the output of checkpoint 1, for partition 0: it has 20")
	l.AwaitProblem(t, "raise the topic's max.message.bytes, which is 10000; or give it up: `holdfast sink discard JOB SINK --record 501`")
	if m := l.State().Problem.Metadata; m["checkpoint"] != "1" || m["record"] != "501" || m["topic"] != l.Topics[0] {
		t.Errorf("the problem has %v", m)
	}
	before := len(requests.all())
	await.Until(t, publishtest.Patience, "four more tries", func() bool { return len(requests.all()) >= before+4 })
	for _, n := range requests.all()[before:] {
		if n != 1 {
			t.Errorf("a try has written %d records before the one that is refused: %v", n, requests.all()[before:])
			break
		}
	}
	r.Configure(t, l.Topics[0], "max.message.bytes", "100000")
	l.AwaitPublished(t, 1)
	publishtest.CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
}

// TestRefused_CompressionEnlarges: a batch that is as large as its topic takes can be larger once it is compressed.
func TestRefused_CompressionEnlarges(t *testing.T) {
	r, c := fake(t)
	l := r.Log(t, 1)
	const size = 100_000
	r.Configure(t, l.Topics[0], "max.message.bytes", strconv.Itoa(2*size+104)) // room for two, by 21 bytes
	b, random := &holdfastv1.OutputBatch{}, rand.NewChaCha8([32]byte{})
	for range 4 {
		value := make([]byte, size)
		_, _ = random.Read(value)
		b.KeyLengths, b.ValueLengths, b.TimestampsMs = append(b.KeyLengths, 0), append(b.ValueLengths, size+1), append(b.TimestampsMs, 1)
		b.Values = append(b.Values, value...)
	}
	l.Complete(t, b)
	requests := watchProduce(c, nil)
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{}, "compression.type", "gzip")
	l.AwaitPublished(t, 1)
	if sent := requests.all(); sent[0] != 4 || !slices.Contains(sent, 2) {
		t.Errorf("the batches had %v records, and none was as large as the topic takes them", sent)
	}
}

// TestRefused_Timestamp: the brokers say which records of a batch they mean. What a person has given up is left out, and the
// rest is published.
func TestRefused_Timestamp(t *testing.T) {
	r, c := fake(t)
	l := r.Log(t, 1)
	b := publishtest.Batch("a", 4, 10)
	b.TimestampsMs[2] = 4_102_444_800_000 // 2100
	l.Complete(t, publishtest.Batch("first", 3, 10))
	l.Complete(t, b)
	watchProduce(c, func(records int) (*kerr.Error, []int32) {
		switch records {
		case 7: // both units
			return kerr.InvalidTimestamp, []int32{5}
		case 1:
			return kerr.InvalidTimestamp, nil
		}
		return nil, nil
	})
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	l.AwaitPublished(t, 1) // it does not wait for the second
	l.AwaitProblem(t, "does not take record 3 of the output of checkpoint 2, for partition 0: its timestamp is 2100-01-01T00:00:00.000Z; raise the topic's message.timestamp.after.max.ms")
	l.Discard(2, 3)
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	l.AwaitPublished(t, 2)
	values := l.Values(t, 1, 2)
	without := slices.DeleteFunc(slices.Clone(values), func(v string) bool { return strings.HasPrefix(v, "a/2") })
	if len(without) != len(values)-1 {
		t.Fatalf("the values are %q", values)
	}
	publishtest.CheckOnce(t, r.Servers, without, l.Topics...)
}

// TestRefused_WithoutAWord: brokers before Kafka 2.4 say only that something is wrong with a batch.
func TestRefused_WithoutAWord(t *testing.T) {
	r, c := fake(t)
	l := r.Log(t, 1)
	l.Complete(t, publishtest.Batch("a", 8, 10))
	var sent int
	watchProduce(c, func(records int) (*kerr.Error, []int32) {
		sent = records
		return kerr.InvalidRecord, nil
	})
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	l.AwaitProblem(t, "does not take record 1 of the output of checkpoint 1")
	if sent != 1 {
		t.Errorf("the last batch had %d records", sent)
	}
}
