package through

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Topic is a topic between two parts of a job. It has the methods of holdfast.ThroughTopic.
type Topic interface {
	Name() string
	// Source reads the topic from its first record. Once the function `ended` returns true, the source stops at the end of the topic.
	Source(parallelism func() int, ended func() bool) source.Source
	// Sink writes all records of a key to one partition.
	Sink(sink.DeliveryGuarantee) sink.Sink
}

// Add adds a sink that writes a keyed stream to a topic, and a source that reads the stream back.
func Add[K, T any](s *chain.KeyedStream[K, T], topic Topic) *chain.KeyedStream[K, T] {
	env, of := s.Base.Graph, s.Base.Out().Node.UID
	if chain.IsNilValue(topic) {
		env.Problem(errors.New("the topic of Through is nil; create one with kafka.NewTopic"))
		return s
	}
	uid := env.FreeUID(of + "-through")
	to := &topicSink{env: env, topic: topic, source: uid}
	sinkUID := env.FreeUID(uid + "-sink")
	passTo(s, sinkUID, to)
	n := env.Add(&chain.Node{UID: uid, Name: "Source: " + topic.Name(), Leads: true, Source: &chain.Source{FollowsSink: sinkUID}})
	n.Source.Connector = topic.Source(func() int { return env.ParallelismOf(n) }, to.ended.Load)
	n.Plan = func(op *chain.Operator) error { return chain.DeclareStates(op, &lineage{}) }
	out := chain.StreamOf[T](env, n)
	out.Out().Serializer = s.Base.Out().Serializer
	n.Source.Build = func(b *chain.Builder) (func(*slot.Run) (int, error), error) { return readThrough(b, out.Out()) }
	by := *s.By
	by.Partitioning = holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
	return &chain.KeyedStream[K, T]{Base: out, Selector: s.Selector, By: &by}
}

// topicSink is the sink that writes the topic. Its guarantee is known only once the job's graph is complete.
type topicSink struct {
	env   *chain.Graph
	topic Topic
	// `source` is the uid of the source that reads the topic.
	source string
	// `check` returns an error if the values cannot be encoded.
	check func() error
	// `ended` is set once all records that the topic will ever get are published.
	ended atomic.Bool
}

func (t *topicSink) sink() sink.Sink {
	if t.env.Checkpoint.GetMode() == holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE {
		return t.topic.Sink(sink.AtLeastOnce)
	}
	return t.topic.Sink(sink.ExactlyOnce)
}

// Spec implements sink.Sink.
func (t *topicSink) Spec() (sink.Spec, error) {
	if t.env.Checkpoint.GetIntervalMs() == 0 {
		return sink.Spec{}, fmt.Errorf("%w: passing records through the topic %q needs checkpoints, but the job has none; enable them (EnableCheckpointing, execution.checkpointing.interval)",
			sink.ErrPermanent, t.topic.Name())
	}
	if err := t.check(); err != nil {
		return sink.Spec{}, err
	}
	return t.sink().Spec()
}

// Secrets implements sink.Lender.
func (t *topicSink) Secrets(ctx context.Context, mayReadFiles bool) (map[string][]byte, error) {
	if lender, ok := t.sink().(sink.Lender); ok {
		return lender.Secrets(ctx, mayReadFiles)
	}
	return nil, nil
}

// Open implements sink.Sink.
func (t *topicSink) Open(ctx context.Context, options sink.OpenOptions) (sink.Writer, error) {
	return t.sink().Open(ctx, options)
}

// NoteEnds detects when the part of the job that writes a topic has ended, so that the source that reads the topic can end too. The
// result `soon` reports that a part is about to end.
func NoteEnds(g *chain.Graph, job *holdfastv1.JobDescription) (soon bool) {
	for _, n := range g.Nodes {
		to, ok := n.SinkConnector().(*topicSink)
		if !ok || to.ended.Load() {
			continue
		}
		before, finished, left := map[string]bool{}, false, false
		n.AddBefore(before)
		for _, s := range job.GetSubtasks() {
			if before[s.GetOperatorUid()] {
				done := s.GetStatus() == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED
				finished, left = finished || done, left || !done
			}
		}
		for _, s := range job.GetSinks() {
			left = left || s.GetOperatorUid() == n.UID && s.GetUnits() > 0
		}
		soon = soon || finished && left
		to.ended.Store(finished && !left)
	}
	return soon
}

// Reset forgets which parts had ended in an earlier generation of the job. It reports whether the job has any topic between its
// parts.
func Reset(g *chain.Graph) (has bool) {
	for _, n := range g.Nodes {
		if to, ok := n.SinkConnector().(*topicSink); ok {
			to.ended.Store(false)
			has = true
		}
	}
	return has
}

// Check returns an error if another operator of the job reads or writes a topic between two parts.
func Check(g *chain.Graph, operators []*holdfastv1.Operator) error {
	const servers = "bootstrap.servers"
	for _, n := range g.Nodes {
		to, ok := n.SinkConnector().(*topicSink)
		if !ok {
			continue
		}
		name, at := to.topic.Name(), n.Sink.Spec.GetProperties()[servers]
		for _, o := range operators {
			written := o.GetUid() != n.UID && o.GetSink().GetProperties()[servers] == at && slices.Contains(o.GetSink().GetTopics(), name)
			read := o.GetUid() != to.source && o.GetSource().GetProperties()[servers] == at &&
				(slices.Contains(o.GetSource().GetTopics(), name) || chain.Matches(o.GetSource().GetTopicPattern(), name))
			if written || read {
				return fmt.Errorf("the job cannot run: Through uses the topic %q, which operator %q uses as well; give Through a topic of its own", name, o.GetUid())
			}
		}
	}
	return nil
}
