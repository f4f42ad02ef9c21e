package holdfast

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Serializer makes a record of a value: it fills r, which is empty and whose Value has
// room to append to. An error fails the attempt.
type Serializer[T any] func(value T, r *sink.Record) error

// SimpleStringSerializer puts text into the value of a record.
func SimpleStringSerializer(value string, r *sink.Record) error {
	r.Value = append(r.Value, value...)
	return nil
}

// SinkTo writes each value to a sink. The uid names the sink in the job.
//
// With checkpoints records leave at once, and with the guarantee at-least-once each
// checkpoint waits until what was put out before its cut is confirmed. Without
// checkpoints they leave when what they tell is durable in the state; what is not written
// yet when an attempt ends otherwise than by the end of its job or process is lost, so
// that only the guarantee none is possible.
//
// With the guarantee exactly-once, which needs checkpoints, records go to the host, and
// the hosts write what is before the cut of a completed checkpoint, whatever becomes of
// this process: readers with isolation.level=read_committed see each of them once.
//
// Where event time goes through the job a record has the time of its value, unless the serializer sets another one. A Kafka record
// whose time is negative, or more than 50 minutes ahead of the clock, gets the time of writing.
//
// A sink has the parallelism of the stream that it ends.
func SinkTo[T any](s *DataStream[T], uid string, sk sink.Sink, serialize Serializer[T]) {
	n := s.env.add(&node{uid: uid, name: "Sink: " + uid, sink: sk, ends: true, writes: true})
	if isNilValue(sk) || serialize == nil {
		s.env.problem(fmt.Errorf("sink %q needs a sink and a serializer", uid))
		n.sink = nil
		return
	}
	attach(s, n, func(b *builder, direct bool) (func(T) error, error) {
		here := b.place(uid)
		out, err := b.openSink(uid, sk, n.sinkSpec)
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", uid, err)
		}
		k := &serializing[T]{serialize: serialize, room: []byte{}, out: out, here: here}
		if b.rt.EventTime() {
			k.time = b.task.timestamp
		}
		return unkeyed(b, direct, k.add), nil
	})
}

// recordOutput takes the records of a sink.
type recordOutput interface {
	Put(r *sink.Record) error
}

// openSink begins a sink for this attempt.
func (b *builder) openSink(uid string, sk sink.Sink, spec *holdfastv1.SinkSpec) (recordOutput, error) {
	out, err := b.openOutput(uid, sk, spec)
	if err != nil || spec.GetConnector() != "kafka" {
		return out, err
	}
	return &kafkaTimes{out: out}, nil
}

// kafkaMostAhead is how far the timestamp of a Kafka record may be ahead of the clock. By default a broker refuses more than an hour.
const kafkaMostAhead = 50 * time.Minute

// kafkaTimes gives records the time of writing in place of a timestamp that a broker would refuse.
type kafkaTimes struct {
	out recordOutput
	// latest is a timestamp that is known to be allowed, so that the clock is rarely read.
	latest int64
}

// allows reports whether a broker with default settings accepts a timestamp.
func (k *kafkaTimes) allows(at int64) bool {
	if at > k.latest {
		k.latest = time.Now().Add(kafkaMostAhead).UnixMilli()
	}
	return at >= 0 && at <= k.latest
}

// Put implements recordOutput.
func (k *kafkaTimes) Put(r *sink.Record) error {
	if !k.allows(r.Timestamp.UnixMilli()) {
		r.Timestamp = time.Time{}
	}
	return k.out.Put(r)
}

func (b *builder) openOutput(uid string, sk sink.Sink, spec *holdfastv1.SinkSpec) (recordOutput, error) {
	guarantee := spec.GetDeliveryGuarantee()
	if guarantee == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE {
		return b.rt.SinkOutput(uid, spec.GetTopics())
	}
	w, err := b.openWriter(uid, sk, spec.GetProperties())
	if err != nil {
		return nil, err
	}
	out := &slot.Output{W: batchWriter{w}, Sink: namedSink{w, uid}, Waits: guarantee == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE}
	b.task.outputs = append(b.task.outputs, out)
	return batched{out}, nil
}

// namedSink says of which sink an error is.
type namedSink struct {
	sink.Writer
	uid string
}

// Safe implements slot.Sink.
func (s namedSink) Safe() (uint64, error) {
	g, err := s.Writer.Safe()
	if err != nil {
		err = fmt.Errorf("sink %q: %w", s.uid, err)
	}
	return g, err
}

// openWriter opens the writer of a sink for this attempt and closes it at its end.
func (b *builder) openWriter(uid string, sk sink.Sink, properties map[string]string) (sink.Writer, error) {
	w, err := sk.Open(context.Background(), sink.OpenOptions{Logger: b.log.With("operator", uid), Notify: b.rt.Notify, Properties: properties})
	if err != nil {
		return nil, err
	}
	b.task.closers = append(b.task.closers, w.Close)
	return w, nil
}

// batchWriter is a sink's writer where bytes are written.
type batchWriter struct{ w sink.Writer }

// Write implements io.Writer. p is a batch of records.
func (b batchWriter) Write(p []byte) (int, error) { return len(p), b.w.Write(p) }

// batched puts the records of a writer one after the other.
type batched struct{ out *slot.Output }

// Put implements recordOutput.
func (b batched) Put(r *sink.Record) error {
	b.out.Buf = sink.Batch(b.out.Buf).Append(r)
	return nil
}

// serializing makes a record of each value.
type serializing[T any] struct {
	here      place
	out       recordOutput
	serialize Serializer[T]
	// time is that of a value, which its record keeps; nil: the record has the time of writing.
	time   func() int64
	record sink.Record
	room   []byte // for the value of the next record
}

func (s *serializing[T]) add(v T) error {
	s.here.enter()
	r := &s.record
	*r = sink.Record{Value: s.room[:0], Headers: r.Headers[:0]}
	if err := s.serialize(v, r); err != nil {
		return fmt.Errorf("serialize: %w", err)
	}
	if s.time != nil && r.Timestamp.IsZero() {
		if at := s.time(); at >= 0 { // Kafka has no others
			r.Timestamp = time.UnixMilli(at)
		}
	}
	if err := s.out.Put(r); err != nil {
		return err
	}
	if len(r.Value) > cap(s.room) {
		// The room is this stage's own: what the value is now may be the program's.
		s.room = make([]byte, 0, 2*len(r.Value))
	}
	return nil
}

// sinkSpec describes a sink of this job.
func (e *StreamExecutionEnvironment) sinkSpec(sk sink.Sink) (*holdfastv1.SinkSpec, error) {
	s, err := sk.Spec()
	if err != nil {
		return nil, err
	}
	out := &holdfastv1.SinkSpec{Connector: s.Connector, Topics: s.Topics, Properties: s.Properties, Managed: s.Managed}
	switch s.Guarantee {
	case sink.None:
		out.DeliveryGuarantee = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE
	case sink.AtLeastOnce:
		out.DeliveryGuarantee = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE
	case sink.ExactlyOnce:
		out.DeliveryGuarantee = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
		if e.checkpoint.GetIntervalMs() == 0 {
			return nil, errors.New("the delivery guarantee exactly-once publishes output with checkpoints, and the job has none; enable them (EnableCheckpointing, execution.checkpointing.interval), or take the guarantee none")
		}
		if s.Connector != "kafka" {
			return nil, fmt.Errorf("the delivery guarantee exactly-once is for the connector kafka, which the hosts write to themselves, and this one is %q; take at-least-once", s.Connector)
		}
	default:
		return nil, fmt.Errorf("%s is not one of none, at-least-once and exactly-once", s.Guarantee)
	}
	return out, nil
}
