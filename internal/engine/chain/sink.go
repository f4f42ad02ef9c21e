package chain

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// Sink describes an operator at which values leave the job.
type Sink struct {
	// Connector is nil for a sink that prints, or that is a function of the program.
	Connector sink.Sink
	// Spec describes Connector to the nodes. It is set when the job is planned.
	Spec *holdfastv1.SinkSpec
	// Deliver is set for a sink in the program that receives committed output. It handles one batch and returns the reply.
	Deliver func(context.Context, *simplev1.DeliverResponse) *simplev1.DeliverRequest
	// takesLetters is set if the sink receives its chain's dead letters.
	takesLetters bool
}

// SinkConnector returns the connector to which the operator writes, or nil.
func (n *Node) SinkConnector() sink.Sink {
	if n.Sink == nil {
		return nil
	}
	return n.Sink.Connector
}

func (n *Node) takesLetters() bool { return n.Sink != nil && n.Sink.takesLetters }

// SinkTo adds an operator that writes each value to a sink.
func SinkTo[T any](s *Stream[T], uid string, sk sink.Sink, serialize func(T, *sink.Record) error) {
	n := s.Graph.Add(&Node{UID: uid, Name: "Sink: " + uid, Sink: &Sink{Connector: sk}, Ends: true})
	if IsNilValue(sk) || serialize == nil {
		s.Graph.Problem(fmt.Errorf("sink %q needs a sink and a serializer", uid))
		n.Sink.Connector = nil
		return
	}
	AddInput(s, n, func(b *Builder, direct bool) (func(T) error, error) {
		here := b.Place(uid)
		out, err := b.OpenSink(uid, n.Sink.Connector, n.Sink.Spec)
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", uid, err)
		}
		k := &serializing[T]{serialize: serialize, room: []byte{}, out: out, here: here, tap: b.Task.Tap(uid), anyTime: isConnectorSink(sk)}
		k.inherits = !b.Runtime.EventTime()
		if !k.inherits || traits.WritesTopics(traits.OfSink(n.Sink.Spec)) {
			k.time = b.Task.Timestamp
		}
		if n.upserts() {
			k.upserts = &upsertStamps{out: out, lag: n.Flow.Lag}
			b.Task.OnWithdrawal(n, k.upserts.withdraw)
		}
		return UnkeyedInput(b, direct, k.add), nil
	})
}

// Serialized adds an operator that serializes each value into a separate sink.Batch, for the sink with the given uid. The
// operator's failures are attributed to the sink.
func Serialized[T any](s *Stream[T], sinkUID string, serialize func(T, *sink.Record) error) *Stream[[]byte] {
	n := s.Graph.Add(&Node{UID: sinkUID + "-rows", Name: "Serialize: " + sinkUID, Ends: true})
	out := StreamOf[[]byte](s.Graph, n)
	AddInput(s, n, func(b *Builder, direct bool) (func(T) error, error) {
		here := b.Place(sinkUID)
		b.Task.Counts.senders[sinkUID] = n.UID
		emit, err := out.Out().Connect(b, direct)
		var r sink.Record
		room := []byte{}
		return func(v T) error {
			here.Enter()
			r = sink.Record{Value: room[:0]}
			if err := serialize(v, &r); err != nil {
				return fmt.Errorf("serialize: %w", err)
			}
			if len(r.Value) > cap(room) {
				room = make([]byte, 0, 2*len(r.Value))
			}
			return emit(sink.Batch(nil).Append(&r))
		}, err
	})
	return out
}

// RecordOutput receives the records that are written to a sink.
type RecordOutput interface {
	Put(r *sink.Record) error
}

// OpenSink opens a sink for this attempt.
func (b *Builder) OpenSink(uid string, sk sink.Sink, spec *holdfastv1.SinkSpec) (RecordOutput, error) {
	out, err := b.openOutput(uid, sk, spec)
	if err != nil || !traits.WritesTopics(traits.OfSink(spec)) {
		return out, err
	}
	return &KafkaTimes{out: out}, nil
}

// kafkaMostAhead is the furthest that a Kafka record's timestamp may be ahead of the clock. A later timestamp is replaced with the
// time of writing, because by default a broker refuses timestamps more than an hour ahead.
const kafkaMostAhead = 50 * time.Minute

// KafkaTimes replaces timestamps that a broker would reject. It substitutes the time of writing.
type KafkaTimes struct {
	out RecordOutput
	// `latest` caches a timestamp that is known to be allowed, so that the clock rarely has to be read.
	latest int64
}

// Allows reports whether a broker with default settings accepts a timestamp.
func (k *KafkaTimes) Allows(at int64) bool {
	if at > k.latest {
		k.latest = time.Now().Add(kafkaMostAhead).UnixMilli()
	}
	return at >= 0 && at <= k.latest
}

// Put implements RecordOutput.
func (k *KafkaTimes) Put(r *sink.Record) error {
	if !r.Timestamp.IsZero() && !k.Allows(r.Timestamp.UnixMilli()) {
		r.Timestamp = time.Time{}
	}
	return k.out.Put(r)
}

func (b *Builder) openOutput(uid string, sk sink.Sink, spec *holdfastv1.SinkSpec) (RecordOutput, error) {
	guarantee := spec.GetDeliveryGuarantee()
	if guarantee == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE {
		return b.Runtime.SinkOutput(uid, spec.GetTopics())
	}
	w, err := b.openWriter(uid, sk, spec.GetProperties())
	if err != nil {
		return nil, err
	}
	out := &slot.Output{W: batchWriter{w}, Sink: namedSink{w, uid}, Waits: guarantee == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE}
	b.Task.Sinks = append(b.Task.Sinks, out)
	return batched{out}, nil
}

// openWriter opens the writer of a sink for this attempt, and closes the writer when the attempt ends.
func (b *Builder) openWriter(uid string, sk sink.Sink, properties map[string]string) (sink.Writer, error) {
	w, err := sk.Open(context.Background(), sink.OpenOptions{Logger: b.log.With("operator", uid), Notify: b.Runtime.Notify, Properties: properties})
	if err != nil {
		return nil, err
	}
	b.Task.Closers = append(b.Task.Closers, w.Close)
	return w, nil
}

// namedSink adds the name of a sink to the sink's errors.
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

// batchWriter adapts a sink.Writer to io.Writer.
type batchWriter struct{ w sink.Writer }

// Write implements io.Writer. p is a batch of records.
func (b batchWriter) Write(p []byte) (int, error) { return len(p), b.w.Write(p) }

// `batched` appends records to the batch that goes to a sink's writer.
type batched struct{ out *slot.Output }

// Put implements RecordOutput.
func (b batched) Put(r *sink.Record) error {
	b.out.Buf = sink.Batch(b.out.Buf).Append(r)
	return nil
}

// `serializing` converts each value into a sink record.
type serializing[T any] struct {
	here      Place
	tap       *probe.Tap
	out       RecordOutput
	serialize func(T, *sink.Record) error
	// `time` returns the current value's timestamp, which becomes the record's timestamp. If `time` is nil, the record gets the
	// time of writing.
	time func() int64
	// `inherits` is set in a job without event time, where 0 means that a record has no timestamp.
	inherits bool
	// anyTime is set if the sink takes times before 1970, which Kafka does not.
	anyTime bool
	// `upserts` is nil unless the sink accepts withdrawals.
	upserts *upsertStamps
	record  sink.Record
	room    []byte // buffer for the next record's value
}

func (s *serializing[T]) add(v T) error {
	s.here.Enter()
	r := &s.record
	*r = sink.Record{Value: s.room[:0], Headers: r.Headers[:0]}
	if err := s.serialize(v, r); err != nil {
		return fmt.Errorf("serialize: %w", err)
	}
	if s.time != nil && r.Timestamp.IsZero() {
		if at := s.time(); at > 0 || !s.inherits && (at == 0 || s.anyTime) {
			r.Timestamp = time.UnixMilli(at)
		}
	}
	if s.upserts != nil {
		s.upserts.mark(r, s.here.Task)
	}
	if s.tap.IsOpen() {
		s.tap.Add(probe.Record{Key: r.Key, Value: r.Value, Timestamp: s.here.Task.Timestamp()})
	}
	if err := s.out.Put(r); err != nil {
		return err
	}
	if len(r.Value) > cap(s.room) {
		// The stage needs a buffer of its own, because the value's current memory may belong to the program.
		s.room = make([]byte, 0, 2*len(r.Value))
	}
	return nil
}
