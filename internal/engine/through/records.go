package through

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/edgecodec"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// passTo adds the sink that writes a keyed stream to a topic.
func passTo[K, T any](s *chain.KeyedStream[K, T], uid string, to *topicSink) {
	env := s.Base.Graph
	n := env.Add(&chain.Node{UID: uid, Name: "Sink: " + to.topic.Name(), Sink: &chain.Sink{Connector: to}, Ends: true})
	output := s.Base.Out()
	// The key overrides any earlier partitioning.
	chain.AddInput(chain.Partitioned(s.Base, holdfastv1.Partitioning_PARTITIONING_FORWARD, nil), n, func(b *chain.Builder, direct bool) (func(T) error, error) {
		here := b.Place(uid)
		out, err := b.OpenSink(uid, to, n.Sink.Spec)
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", uid, err)
		}
		codec, err := output.Codec()
		if err != nil {
			return nil, err
		}
		p := &recordWriter[T]{task: b.Task, here: here, out: out, key: s.By.Encode, codec: codec, room: newOrigin(b.Runtime.JobID(), b.Runtime.LatestCompleted())}
		b.Task.Snapshots = append(b.Task.Snapshots, p.cut)
		return chain.UnkeyedInput(b, direct, p.add), nil
	})
	to.check = func() error {
		if _, err := output.Codec(); err != nil {
			return fmt.Errorf("the output of operator %q cannot go through a topic: %w; change the type, or set a serializer with DataStream.Returns", output.Node.UID, err)
		}
		return nil
	}
}

// revisionHeader marks a record that derives from a revised window result. timestampHeader holds a value's timestamp, in decimal
// milliseconds, if Kafka would reject that time as the record's timestamp, or if that time is old.
const revisionHeader, timestampHeader = "__holdfast.revision", "__holdfast.timestamp"

// oldAfter is the age from which a value's record gets the time of writing instead, because a topic's retention counts from that timestamp.
const oldAfter = time.Minute

// recordWriter converts each value into a Kafka record.
type recordWriter[T any] struct {
	task  *chain.Task
	here  chain.Place
	out   chain.RecordOutput
	key   func(dst []byte, v T) []byte
	codec edgecodec.Codec[T]
	times chain.KafkaTimes
	// oldBefore is the time before which values are old. It is 0 until the first value after a cut needs it.
	oldBefore int64
	record    sink.Record
	keys      []byte
	// `room` is the buffer for a record's value. It starts with the encoded origin.
	room []byte
}

func (p *recordWriter[T]) add(v T) error {
	p.here.Enter()
	p.keys = p.key(p.keys[:0], v)
	if err := p.task.Runtime.CheckKey(p.keys); err != nil {
		return err
	}
	p.room[0] = someValue
	value, err := p.codec.Encode(p.room[:originSize], v)
	if err != nil {
		return fmt.Errorf("encode the value: %w", err)
	}
	if value == nil {
		value = p.room[:originSize]
		value[0] = nullValue
	}
	p.room = value
	r := &p.record
	*r = sink.Record{Key: p.keys, Value: value, Headers: r.Headers[:0]}
	if at := p.task.Timestamp(); !p.times.Allows(at) || p.isOld(at) {
		r.Headers = append(r.Headers, sink.Header{Key: timestampHeader, Value: strconv.AppendInt(nil, at, 10)})
	} else if at > 0 {
		r.Timestamp = time.UnixMilli(at)
	}
	if len(p.task.Runtime.Inputs()) == 0 && p.task.Firing == nil {
		for _, h := range p.task.Run.Record(p.task.Record).Headers() {
			if h.Key != revisionHeader && h.Key != timestampHeader {
				r.Headers = append(r.Headers, sink.Header{Key: strings.ToValidUTF8(h.Key, "?"), Value: h.Value})
			}
		}
	}
	if p.task.Label().IsRevision() {
		r.Headers = append(r.Headers, sink.Header{Key: revisionHeader})
	}
	return p.out.Put(r)
}

func (p *recordWriter[T]) isOld(at int64) bool {
	if p.oldBefore == 0 {
		p.oldBefore = time.Now().Add(-oldAfter).UnixMilli()
	}
	return at > 0 && at < p.oldBefore
}

// `cut` records that the following records come after the given checkpoint's barrier.
func (p *recordWriter[T]) cut(checkpoint uint64) ([]*holdfastv1.OperatorState, error) {
	p.oldBefore = 0
	if checkpoint > 0 { // 0 is the end of the source
		setAfter(p.room, checkpoint)
	}
	return nil, nil
}

// readThrough builds the head of the chain that reads the topic.
func readThrough[T any](b *chain.Builder, o *chain.Output[T]) (func(*slot.Run) (int, error), error) {
	here := b.Place(o.Node.UID)
	jobs := &lineage{job: originJob(b.Runtime.JobID())}
	if err := b.Open(b.Context(o.Node, false), jobs); err != nil {
		return nil, err
	}
	codec, err := o.Codec()
	if err != nil {
		return nil, err
	}
	b.Runtime.OwnTimestamps()
	out, err := o.Connect(b, false)
	take := func(r source.Record) error {
		here.Enter()
		value, ok, err := jobs.take(r.Value)
		if !ok {
			return err
		}
		v, err := codec.Decode(value)
		if err != nil {
			return fmt.Errorf("decode: %w", err)
		}
		readHeaders(r, b.Task.Run, b.Task.Record)
		return out(v)
	}
	return func(run *slot.Run) (int, error) {
		if g := b.Task.Guard; g != nil {
			return g.Collect(run, take)
		}
		for i := range run.Len() {
			if i > 0 && b.Runtime.Attention() {
				return i, nil
			}
			b.Task.Record = i
			if err := take(run.Record(i)); err != nil {
				return i, err
			}
		}
		return run.Len(), nil
	}, err
}

// readHeaders restores the timestamp that the i-th record of a run had before it passed through the topic. If the record is a
// revision, readHeaders marks the record as a revision.
func readHeaders(r source.Record, run *slot.Run, i int) {
	at := r.TimestampMillis
	for _, h := range r.Headers() {
		switch h.Key {
		case revisionHeader:
			run.MarkRevision(i)
		case timestampHeader:
			if ms, err := strconv.ParseInt(string(h.Value), 10, 64); err == nil {
				at = ms
			}
		}
	}
	run.SetTimestamp(i, at)
}
