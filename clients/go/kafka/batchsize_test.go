package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/clients/go/sink"
)

// takesLittle returns a broker whose topic takes batches of so many bytes.
func takesLittle(t *testing.T, most string) *broker {
	t.Helper()
	b := newBroker(t, 1)
	c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	c.Name, c.Value = "max.message.bytes", &most
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName, r.Configs = kmsg.ConfigResourceTypeTopic, testTopic, append(r.Configs, c)
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, r)
	if resp, err := req.RequestWith(t.Context(), b.client); err != nil || resp.Resources[0].ErrorCode != 0 {
		t.Fatalf("configure the topic: %v, %+v", err, resp)
	}
	return b
}

func ordinary() (out []sink.Record) {
	for i := range 500 {
		out = append(out, sink.Record{Key: []byte("k"), Value: fmt.Appendf(nil, "%0100d", i)})
	}
	return out
}

// TestBatchSizes_AreThoseOfTheTopic: records that are small enough are written, however many come together.
func TestBatchSizes_AreThoseOfTheTopic(t *testing.T) {
	b := takesLittle(t, "1000")
	r := openSink(t, b.sink(nil))
	r.write(ordinary()...)
	r.settle(r.writer.Mark())
	for i, rec := range b.read(500) {
		if want := fmt.Sprintf("%0100d", i); string(rec.Value) != want {
			t.Fatalf("record %d is %s", i, rec.Value)
		}
	}
	r.write(sink.Record{Value: make([]byte, 5000)})
	if err := r.failure(); !errors.Is(err, kerr.MessageTooLarge) || !strings.Contains(err.Error(), "a record for partition 0 has 5000 bytes, but the topic's max.message.bytes is 1000") {
		t.Errorf("the failure is %v", err)
	}
}

// TestBatchSizes_TimestampIsNamed: of records that came together the one is told that the broker must mean.
func TestBatchSizes_TimestampIsNamed(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.InvalidTimestamp})
	r := openSink(t, b.sink(nil))
	r.write(sink.Record{Value: []byte("a"), Timestamp: time.Now()}, sink.Record{Value: []byte("b"), Timestamp: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)}, sink.Record{Value: []byte("c")})
	const want = "a record for partition 0 has the timestamp 2100-01-01T00:00:00.000Z; raise the topic's message.timestamp.after.max.ms"
	if err := r.failure(); !strings.Contains(err.Error(), want) {
		t.Errorf("the failure is %v", err)
	}
}

// TestBatchSizes_AreLearned where the principal may not ask the topic: the attempts that follow write everything, and a record
// that is too large is named all the same.
func TestBatchSizes_AreLearned(t *testing.T) {
	b := takesLittle(t, "6000")
	b.cluster.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		r := kmsg.NewDescribeConfigsResponseResource()
		r.ErrorCode, r.ResourceType, r.ResourceName = kerr.TopicAuthorizationFailed.Code, kmsg.ConfigResourceTypeTopic, testTopic
		resp.Resources = append(resp.Resources, r)
		return resp, nil, true
	})
	s := b.sink(nil)
	attempt := func(records ...sink.Record) error {
		r := openSink(t, s)
		r.write(records...)
		for mark := r.writer.Mark(); ; r.await() {
			if g, err := r.writer.Safe(); err != nil || g >= mark {
				return err
			}
		}
	}
	records := append(ordinary(), sink.Record{Value: make([]byte, 5000)})
	tries := 1
	for ; attempt(records...) != nil; tries++ {
		if tries == 5 {
			t.Fatalf("attempt %d: %v", tries, attempt(records...))
		}
	}
	t.Logf("%d attempts", tries)
	var err error
	for range 5 {
		if err = attempt(sink.Record{Value: make([]byte, 7000)}); err != nil && strings.Contains(err.Error(), "7000 bytes, which is more than the topic accepts; raise its max.message.bytes") {
			return
		}
	}
	t.Errorf("the failure is %v", err)
}

// TestBatchSizes_ADeadLetterIsLargerThanItsRecord, and the program has no properties of its sink to raise.
func TestBatchSizes_ADeadLetterIsLargerThanItsRecord(t *testing.T) {
	b := takesLittle(t, "3000000")
	from := NewSource("orders", Properties{"bootstrap.servers": b.sink(nil).properties["bootstrap.servers"], "group.id": "g"})
	to, ok := from.DeadLetterSink(testTopic, sink.AtLeastOnce).(*Sink)
	if !ok {
		t.Fatal("it is another sink")
	}
	r := openSink(t, to)
	r.write(sink.Record{Value: make([]byte, 2_000_000), Headers: []sink.Header{{Key: "why", Value: make([]byte, 8000)}}})
	r.settle(r.writer.Mark())
	if n := len(b.read(1)[0].Value); n != 2_000_000 {
		t.Errorf("the letter has %d bytes", n)
	}
}
