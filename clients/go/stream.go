package holdfast

import (
	"io"
	"os"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/through"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Key is the constraint for the keys of a stream. Keys of type float64 are compared by their bits.
type Key interface {
	~string | ~[]byte | ~bool | ~float64 |
		~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32
}

// Stream is a [*DataStream] or a [*KeyedStream].
type Stream[T any] interface{ input() chain.Input[T] }

// DataStream is a stream of values of one type.
type DataStream[T any] struct{ stream *chain.Stream[T] }

// KeyedStream is a stream whose values have a key.
type KeyedStream[K Key, T any] struct{ keyed *chain.KeyedStream[K, T] }

// FromSource returns the stream of values that `deserialize` produces from the records of src. uid identifies the source in the
// job; checkpoints store the source's positions under this uid.
func FromSource[T any](env *StreamExecutionEnvironment, uid string, src source.Source, deserialize Deserializer[T]) *DataStream[T] {
	return &DataStream[T]{chain.FromSource(env.job.Graph, uid, src, deserialize)}
}

// KeyBy gives each value the key that `selector` returns. All values with the same key go to the same subtask, which holds that
// key's state. See [DataStream.Returns] for the types that can be sent between subtasks.
func KeyBy[K Key, T any](s *DataStream[T], selector func(T) K) *KeyedStream[K, T] {
	return &KeyedStream[K, T]{chain.KeyBy(s.stream, selector, holdfastv1.Partitioning_PARTITIONING_HASH)}
}

// KeyByCoPartitioned is like [KeyBy] for a source that is already partitioned by the key, such as a Kafka topic whose producers use
// the same key. No value has to move to another subtask, because the key group of a value is the value's source partition. Flink
// calls this DataStreamUtils.reinterpretAsKeyedStream.
//
// The job is SUSPENDED if the topic gets more partitions or a key turns up in several partitions. To continue, take a savepoint
// and restore it in a job that uses KeyBy.
func KeyByCoPartitioned[K Key, T any](s *DataStream[T], selector func(T) K) *KeyedStream[K, T] {
	return &KeyedStream[K, T]{chain.KeyBy(s.stream, selector, holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED)}
}

// Print writes each value as a line to standard output. In a job with checkpoints, lines are written immediately, so a restart may
// repeat some. Without checkpoints, a line is written once the state changes that led to it are durable.
func (s *DataStream[T]) Print() { s.PrintTo(os.Stdout) }

// PrintTo is like [DataStream.Print], but writes to w. Each call of w.Write contains whole lines, and there is at most one call for
// each batch of records.
func (s *DataStream[T]) PrintTo(w io.Writer) { s.stream.PrintTo(w) }

func (s *DataStream[T]) input() chain.Input[T] { return s.stream }

func (s *KeyedStream[K, T]) input() chain.Input[T] { return s.keyed }

// ThroughTopic is a topic that connects two parts of a job, for [KeyedStream.Through]. Create one with kafka.NewTopic.
type ThroughTopic interface {
	Name() string
	// Source returns a source that reads the topic from its first record, with the given number of subtasks. Once `ended` returns
	// true, the source stops at the end of the topic.
	Source(parallelism func() int, ended func() bool) source.Source
	// Sink returns a sink that writes all records with the same key to the same partition.
	Sink(sink.DeliveryGuarantee) sink.Sink
}

// Through passes the stream through a Kafka topic. This splits the job into two parts that fail, restart and fall behind
// independently. Each value keeps its key, and the timestamp and headers of the original record. Downstream state is tied to the
// topic's partitions, so the number of partitions must not change.
//
// The job needs checkpoints. In [ExactlyOnce] mode, each record passes once, when its checkpoint completes. In [AtLeastOnce] mode,
// records pass immediately, and some may be repeated after a failure.
//
// The topic is read with the parallelism of the next operator.
func (s *KeyedStream[K, T]) Through(topic ThroughTopic) *KeyedStream[K, T] {
	return &KeyedStream[K, T]{through.Add(s.keyed, topic)}
}
