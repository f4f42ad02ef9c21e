package holdfast

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/edgecodec"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ThroughTopic is a topic between two parts of a job; kafka.NewTopic makes one.
type ThroughTopic interface {
	Name() string
	// Source reads what is written to Sink, from the first record on, with so many subtasks. It ends behind it once ended says that
	// nothing more comes.
	Source(parallelism func() int, ended func() bool) source.Source
	// Sink writes all records of a key to one partition.
	Sink(sink.DeliveryGuarantee) sink.Sink
}

// Through passes the stream through a Kafka topic, which becomes the border between two parts of the job: each fails, restarts
// and lags on its own. Values and keys come back as they were, with the time and the headers of the record that they were made
// of. The state behind it is that of the topic's partitions, so their number stays as it is.
//
// The job needs checkpoints. In the mode ExactlyOnce records pass when a checkpoint completes, each of them once. In the mode
// AtLeastOnce they pass at once, and some come twice after a failure.
//
// The part behind the topic has the parallelism of the operator that follows.
func (s *KeyedStream[K, T]) Through(topic ThroughTopic) *KeyedStream[K, T] {
	env, of := s.base.env, s.base.parts[0].out.node.uid
	if isNilValue(topic) {
		env.problem(errors.New("Through needs a topic: kafka.NewTopic"))
		return s
	}
	uid := env.freeUID(of + "-through")
	to := &throughSink{env: env, topic: topic, source: uid}
	passTo(s, env.freeUID(uid+"-sink"), to)
	n := env.add(&node{uid: uid, name: "Source: " + topic.Name(), leads: true})
	n.source = topic.Source(func() int { return env.parallelismOf(n) }, to.ended.Load)
	n.plan = func(op *operatorContext) error { return plan(op, &lineage{}) }
	out := streamOf[T](env, n)
	out.parts[0].out.serializer = s.base.parts[0].out.serializer
	n.build = func(b *builder) (func(*slot.Run) (int, error), error) { return readThrough(b, out.parts[0].out) }
	by := *s.by
	by.partitioning = holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
	return &KeyedStream[K, T]{base: out, selector: s.selector, by: &by}
}

// parallelismBehind is that of the first operator behind another one that has its own.
func (e *StreamExecutionEnvironment) parallelismBehind(n *node) int {
	for _, next := range e.nodes {
		if !next.ends && slices.ContainsFunc(next.inputs, func(in edge) bool { return in.from == n }) {
			return e.parallelismOf(next)
		}
	}
	return e.parallelism
}

// freeUID is uid, or one like it that no operator has.
func (e *StreamExecutionEnvironment) freeUID(uid string) string {
	free := uid
	for i := 2; ; i++ {
		taken := false
		for _, n := range e.nodes {
			taken = taken || n.uid == free
		}
		if !taken {
			return free
		}
		free = fmt.Sprintf("%s-%d", uid, i)
	}
}

// throughSink is the sink into a topic. What the job guarantees is known when the job is complete.
type throughSink struct {
	env   *StreamExecutionEnvironment
	topic ThroughTopic
	// source is the uid of what reads it.
	source string
	// check tells whether values can be written.
	check func() error
	// ended: everything is published that will ever be.
	ended atomic.Bool
}

func (t *throughSink) sink() sink.Sink {
	if t.env.checkpoint.GetMode() == holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE {
		return t.topic.Sink(sink.AtLeastOnce)
	}
	return t.topic.Sink(sink.ExactlyOnce)
}

// Spec implements sink.Sink.
func (t *throughSink) Spec() (sink.Spec, error) {
	if t.env.checkpoint.GetIntervalMs() == 0 {
		return sink.Spec{}, fmt.Errorf("%w: records pass through the topic %q with checkpoints, and the job has none; enable them (EnableCheckpointing, execution.checkpointing.interval)",
			sink.ErrPermanent, t.topic.Name())
	}
	if err := t.check(); err != nil {
		return sink.Spec{}, err
	}
	return t.sink().Spec()
}

// Open implements sink.Sink.
func (t *throughSink) Open(ctx context.Context, options sink.OpenOptions) (sink.Writer, error) {
	return t.sink().Open(ctx, options)
}

// noteEnds finds out which parts of the job have ended, so that those behind their topics can, too. soon: one is about to end.
func (e *StreamExecutionEnvironment) noteEnds(job *holdfastv1.JobDescription) (soon bool) {
	for _, n := range e.nodes {
		to, ok := n.sink.(*throughSink)
		if !ok || to.ended.Load() {
			continue
		}
		before, finished, left := map[string]bool{}, false, false
		n.addBefore(before)
		for _, s := range job.GetSubtasks() {
			if before[s.GetOperatorUid()] {
				done := s.GetStatus() == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED
				finished, left = finished || done, left || !done
			}
		}
		for _, s := range job.GetSinks() {
			left = left || s.GetOperatorUid() == n.uid && s.GetUnits() > 0
		}
		soon = soon || finished && left
		to.ended.Store(finished && !left)
	}
	return soon
}

// addBefore adds the uids of an operator and of all whose output comes to it.
func (n *node) addBefore(to map[string]bool) {
	if to[n.uid] {
		return
	}
	to[n.uid] = true
	for _, in := range n.inputs {
		in.from.addBefore(to)
	}
}

// beginThrough forgets what an earlier generation of the job has ended, and tells whether it has topics between its parts.
func (e *StreamExecutionEnvironment) beginThrough() (has bool) {
	for _, n := range e.nodes {
		if to, ok := n.sink.(*throughSink); ok {
			to.ended.Store(false)
			has = true
		}
	}
	return has
}

// checkThrough refuses topics between two parts of the job that something else of it reads or writes.
func (e *StreamExecutionEnvironment) checkThrough(operators []*holdfastv1.Operator) error {
	const servers = "bootstrap.servers"
	for _, n := range e.nodes {
		to, ok := n.sink.(*throughSink)
		if !ok {
			continue
		}
		name, at := to.topic.Name(), n.sinkSpec.GetProperties()[servers]
		for _, o := range operators {
			written := o.GetUid() != n.uid && o.GetSink().GetProperties()[servers] == at && slices.Contains(o.GetSink().GetTopics(), name)
			read := o.GetUid() != to.source && o.GetSource().GetProperties()[servers] == at &&
				(slices.Contains(o.GetSource().GetTopics(), name) || matches(o.GetSource().GetTopicPattern(), name))
			if written || read {
				return fmt.Errorf("the job cannot run: Through passes records by the topic %q, which operator %q uses as well; give Through a topic of its own", name, o.GetUid())
			}
		}
	}
	return nil
}

// passTo adds the sink that writes a keyed stream to a topic.
func passTo[K Key, T any](s *KeyedStream[K, T], uid string, to *throughSink) {
	env := s.base.env
	n := env.add(&node{uid: uid, name: "Sink: " + to.topic.Name(), sink: to, ends: true, writes: true})
	output := s.base.parts[0].out
	// The key says where values go, whatever was said before.
	attach(partitioned(s.base, holdfastv1.Partitioning_PARTITIONING_FORWARD, nil), n, func(b *builder, direct bool) (func(T) error, error) {
		here := b.place(uid)
		out, err := b.openSink(uid, to, n.sinkSpec)
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", uid, err)
		}
		codec, err := output.codec()
		if err != nil {
			return nil, err
		}
		p := &passing[T]{task: b.task, here: here, out: out, key: s.by.encode, codec: codec, room: newOrigin(b.rt.JobID(), b.rt.LatestCompleted())}
		b.task.snapshots = append(b.task.snapshots, p.cut)
		return unkeyed(b, direct, p.add), nil
	})
	to.check = func() error {
		if _, err := output.codec(); err != nil {
			return fmt.Errorf("what operator %q puts out cannot go through a topic: %w; change the type, or say how it is written with DataStream.Returns", output.node.uid, err)
		}
		return nil
	}
}

// revisionHeader marks a record that follows from a revised result of a window. timestampHeader has the time of a value, in decimal
// milliseconds, where Kafka would refuse it as the timestamp of the record.
const revisionHeader, timestampHeader = "__holdfast.revision", "__holdfast.timestamp"

// passing makes a record of each value.
type passing[T any] struct {
	task   *task
	here   place
	out    recordOutput
	key    func(dst []byte, v T) []byte
	codec  edgecodec.Codec[T]
	times  kafkaTimes
	record sink.Record
	keys   []byte
	// room begins with the origin of the records.
	room []byte
}

func (p *passing[T]) add(v T) error {
	p.here.enter()
	p.keys = p.key(p.keys[:0], v)
	if err := p.task.rt.CheckKey(p.keys); err != nil {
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
	if at := p.task.timestamp(); !p.times.allows(at) {
		r.Headers = append(r.Headers, sink.Header{Key: timestampHeader, Value: strconv.AppendInt(nil, at, 10)})
	} else if at > 0 {
		r.Timestamp = time.UnixMilli(at)
	}
	if len(p.task.rt.Inputs()) == 0 && p.task.firing == nil {
		for _, h := range p.task.run.Record(p.task.record).Headers() {
			if h.Key != revisionHeader && h.Key != timestampHeader {
				r.Headers = append(r.Headers, sink.Header{Key: strings.ToValidUTF8(h.Key, "?"), Value: h.Value})
			}
		}
	}
	if p.task.isRevision() {
		r.Headers = append(r.Headers, sink.Header{Key: revisionHeader})
	}
	return p.out.Put(r)
}

// cut notes the barrier that what follows comes after.
func (p *passing[T]) cut(checkpoint uint64) ([]*holdfastv1.OperatorState, error) {
	if checkpoint > 0 { // 0 is the end of the source
		setAfter(p.room, checkpoint)
	}
	return nil, nil
}

// readThrough makes the head of a chain that reads what was passed to its topic.
func readThrough[T any](b *builder, o *output[T]) (func(*slot.Run) (int, error), error) {
	here := b.place(o.node.uid)
	jobs := &lineage{job: originJob(b.rt.JobID())}
	if err := b.open(b.context(o.node, false), jobs); err != nil {
		return nil, err
	}
	codec, err := o.codec()
	if err != nil {
		return nil, err
	}
	b.rt.OwnTimestamps()
	out, err := o.connect(b, false)
	take := func(r Record) error {
		here.enter()
		value, ok, err := jobs.take(r.Value)
		if !ok {
			return err
		}
		v, err := codec.Decode(value)
		if err != nil {
			return fmt.Errorf("decode: %w", err)
		}
		readHeaders(r, b.task.run, b.task.record)
		return out(v)
	}
	return func(run *slot.Run) (int, error) {
		if g := b.task.guard; g != nil {
			return g.collect(run, take)
		}
		for i := range run.Len() {
			if i > 0 && b.rt.Attention() {
				return i, nil
			}
			b.task.record = i
			if err := take(run.Record(i)); err != nil {
				return i, err
			}
		}
		return run.Len(), nil
	}, err
}

// readHeaders gives the i-th record of a run the time that its value had before the topic, and marks it if it is a revision.
func readHeaders(r Record, run *slot.Run, i int) {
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
