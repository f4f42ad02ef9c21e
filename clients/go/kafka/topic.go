package kafka

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Topic is a Kafka topic that connects two parts of a job. KeyedStream.Through writes to the topic and reads from it.
type Topic struct {
	name       string
	properties Properties
	// `published` holds properties that override the topic's other properties when the nodes write.
	published Properties
	managed   bool
	// `partitions` and `retention` apply only to a managed topic.
	partitions int
	retention  time.Duration
}

// NewTopic returns a topic for one call of Through; nothing else may write to the topic. The topic must exist unless it is
// [Topic.Managed]. The properties are those of a source. In an exactly-once job the nodes write to the topic, and take their
// connection settings from the same properties.
func NewTopic(name string, properties Properties) *Topic {
	return &Topic{name: name, properties: maps.Clone(properties), retention: time.Hour}
}

// WithPublisherProperties returns the topic with properties for the nodes' producer, which override those given to [NewTopic].
// Write passwords as references and certificates as PEM text: see [NewSink].
func (t *Topic) WithPublisherProperties(p Properties) *Topic {
	c := *t
	c.published = maps.Clone(p)
	return &c
}

// Managed returns a topic that the job manages itself. If the topic does not exist, the job creates it with the given number of
// partitions; 0 means four for each subtask that reads it. Records are deleted an hour after they have been read (see
// [Topic.WithRetention]).
//
// The cluster deletes the topic together with the job's state, unless the job runs in at-least-once mode or one of the job's
// savepoints may need the topic. If the topic existed before the job, neither the topic nor its records are ever deleted.
func (t *Topic) Managed(partitions int) *Topic {
	c := *t
	c.managed, c.partitions = true, partitions
	return &c
}

// WithRetention sets how long a managed topic keeps records after a completed checkpoint has covered them. No records are missed if
// a restored savepoint is at most this old, or if a copy of the job lags by at most this much.
func (t *Topic) WithRetention(d time.Duration) *Topic {
	c := *t
	c.retention = max(d, 0)
	return &c
}

// compression is a producer property that may appear among the topic's consumer properties.
const compression = "compression.type"

// Name returns the name of the topic.
func (t *Topic) Name() string { return t.name }

// Source returns a source that reads the topic from its first record, with the given number of subtasks. Once the function `ended`
// returns true, the source stops at the end of the topic.
func (t *Topic) Source(parallelism func() int, ended func() bool) source.Source {
	p := maps.Clone(t.properties)
	delete(p, compression)
	return &topicSource{Source: NewSource(t.name, p).WithStartingOffsets(Earliest()), topic: t, parallelism: parallelism, ended: ended}
}

// Sink returns a sink that writes to the topic. Records with the same key always go to the same partition, regardless of the
// configured partitioner.
func (t *Topic) Sink(guarantee sink.DeliveryGuarantee) sink.Sink {
	p := Properties{}
	for name, v := range t.properties {
		if name == compression || slices.ContainsFunc(connectionProperties, func(begin string) bool { return strings.HasPrefix(name, begin) }) {
			p[name] = v
		}
	}
	if guarantee == sink.ExactlyOnce {
		delete(p, engineProperty)
		maps.Copy(p, t.published)
	}
	p["partitioner"] = "murmur2"
	return topicSink{NewSink(t.name, p).WithDeliveryGuarantee(guarantee), t.managed}
}

// topicSink writes to a topic between two parts of a job.
type topicSink struct {
	*Sink
	managed bool
}

// Spec implements sink.Sink.
func (s topicSink) Spec() (sink.Spec, error) {
	spec, err := s.Sink.Spec()
	spec.Managed = s.managed
	return spec, err
}

type topicSource struct {
	*Source
	topic       *Topic
	parallelism func() int
	ended       func() bool
	// `created` is the id that Kafka gave the topic when this process created it.
	created atomic.Pointer[[16]byte]
}

// DiscoverSplits implements source.Source.
func (s *topicSource) DiscoverSplits(ctx context.Context, options source.DiscoverOptions) ([]source.Split, error) {
	if first := !options.NewAtFirstOffset || options.Restored; first {
		if err := s.prepare(ctx, options); err != nil {
			return nil, err
		}
	}
	return s.Source.DiscoverSplits(ctx, options)
}

// Open implements source.Source.
func (s *topicSource) Open(ctx context.Context, options source.OpenOptions) (source.Reader, error) {
	r, err := s.Source.Open(ctx, options)
	if err != nil {
		return nil, err
	}
	t := &topicReader{reader: r.(*reader), source: s, log: options.Logger}
	if s.topic.managed {
		t.read = &readRecords{keepFor: s.topic.retention}
	}
	return t, nil
}

// topicReader reads a topic between two parts of a job, and stops at the end of the topic once the writing part has finished.
type topicReader struct {
	*reader
	source *topicSource
	log    *slog.Logger
	ends   map[TopicPartition]int64
	// `read` is nil if the job does not manage the topic.
	read *readRecords
	// `created` holds the ids of the topics that the job created. It is valid once `told` is set.
	created [][]byte
	told    bool
}

// Poll implements source.Reader.
func (r *topicReader) Poll(ctx context.Context, b *source.Batch, max int) error {
	before := b.Len()
	if err := r.reader.Poll(ctx, b, max); err != nil || b.Len() > before || !r.source.ended() {
		return err
	}
	if r.ends == nil {
		splits, err := r.source.WithBounded(Latest()).DiscoverSplits(ctx, source.DiscoverOptions{Logger: r.log})
		if err != nil {
			return err
		}
		r.ends = map[TopicPartition]int64{}
		for _, sp := range splits {
			r.ends[partitionOf(sp)] = sp.StopOffset
		}
	}
	for i, p := range r.Positions(nil) {
		if p.NextOffset < r.ends[partitionOf(r.splits[i])] {
			return nil
		}
	}
	return io.EOF
}

// SetCreatedTopics implements source.TopicKeeper.
func (r *topicReader) SetCreatedTopics(ids [][]byte) { r.created, r.told = ids, true }

// CommitForDisplay implements source.Reader. It also schedules the deletion of records that a completed checkpoint has covered.
func (r *topicReader) CommitForDisplay(positions []source.Position) {
	r.reader.CommitForDisplay(positions)
	if r.read == nil {
		return
	}
	before := r.read.note(time.Now(), positions)
	switch {
	case len(positions) == 0 || !r.told:
	case !isCreated(r.created, positions[0].Origin.TopicID):
		r.warnNotCreated()
	case before != nil:
		go r.delete(r.assigned(), before, r.created)
	}
}
