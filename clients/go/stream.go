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

// Key is what a stream can be keyed by. A float64 is compared by its bits.
type Key interface {
	~string | ~[]byte | ~bool | ~float64 |
		~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32
}

// Stream is a DataStream or a KeyedStream.
type Stream[T any] interface{ input() chain.Input[T] }

// DataStream is a stream of values of one type.
type DataStream[T any] struct{ stream *chain.Stream[T] }

// KeyedStream is a stream whose values have a key.
type KeyedStream[K Key, T any] struct{ keyed *chain.KeyedStream[K, T] }

// FromSource begins a stream with what a source reads. The uid names the source
// in the job: positions belong to it.
func FromSource[T any](env *StreamExecutionEnvironment, uid string, src source.Source, deserialize Deserializer[T]) *DataStream[T] {
	return &DataStream[T]{chain.FromSource(env.job.Graph, uid, src, deserialize)}
}

// KeyBy gives each value a key. All values of a key go to one subtask, which has the state of that key, at any parallelism.
// For what their type must be then see Returns.
func KeyBy[K Key, T any](s *DataStream[T], selector func(T) K) *KeyedStream[K, T] {
	return &KeyedStream[K, T]{chain.KeyBy(s.stream, selector, holdfastv1.Partitioning_PARTITIONING_HASH)}
}

// KeyByCoPartitioned is KeyBy for a source that is partitioned by this key
// already, as a Kafka topic is whose producers use it for theirs: all values of
// a key come from one partition, and none has to move. It is what Flink calls
// DataStreamUtils.reinterpretAsKeyedStream; the key group of a value is the
// partition that it came from. The job is SUSPENDED where the topic gets more
// partitions, or has one key in several; a savepoint of it begins one with KeyBy.
func KeyByCoPartitioned[K Key, T any](s *DataStream[T], selector func(T) K) *KeyedStream[K, T] {
	return &KeyedStream[K, T]{chain.KeyBy(s.stream, selector, holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED)}
}

// Print writes each value as one line to standard output. With checkpoints it
// writes at once, so a restart may repeat lines; without, when what the lines
// tell is durable.
func (s *DataStream[T]) Print() { s.PrintTo(os.Stdout) }

// PrintTo is Print to another writer. It gets whole lines, at most one Write
// for each batch of records.
func (s *DataStream[T]) PrintTo(w io.Writer) { s.stream.PrintTo(w) }

func (s *DataStream[T]) input() chain.Input[T] { return s.stream }

func (s *KeyedStream[K, T]) input() chain.Input[T] { return s.keyed }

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
	return &KeyedStream[K, T]{through.Add(s.keyed, topic)}
}
