package holdfast

import (
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Stream is a DataStream or a KeyedStream.
type Stream[T any] interface {
	stream() *DataStream[T]
	// keying is nil where the stream has no key.
	keying() *keying[T]
}

// DataStream is a stream of values of one type.
type DataStream[T any] struct {
	env *StreamExecutionEnvironment
	// op is the operator that makes it, nil where that is not one alone, or where it is partitioned.
	op    *node
	parts []part[T]
}

// part is the output of an operator, and how it goes on to the next one.
type part[T any] struct {
	out          *output[T]
	partitioning holdfastv1.Partitioning
	partition    func(v T, subtasks int) int
}

// streamOf is the output of an operator.
func streamOf[T any](env *StreamExecutionEnvironment, n *node) *DataStream[T] {
	return &DataStream[T]{env: env, op: n, parts: []part[T]{{out: &output[T]{node: n}, partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}}}
}

// KeyedStream is a stream whose values have a key.
type KeyedStream[K Key, T any] struct {
	base     *DataStream[T]
	selector func(T) K
	by       *keying[T]
}

// keying is how an operator behind KeyBy finds the key.
type keying[T any] struct {
	encode       func(dst []byte, v T) []byte
	partitioning holdfastv1.Partitioning
	keyType      string
}

func (s *DataStream[T]) stream() *DataStream[T] { return s }
func (s *DataStream[T]) keying() *keying[T]     { return nil }

func (s *KeyedStream[K, T]) stream() *DataStream[T] { return s.base }
func (s *KeyedStream[K, T]) keying() *keying[T]     { return s.by }

// FromSource begins a stream with what a source reads. The uid names the source
// in the job: positions belong to it.
func FromSource[T any](env *StreamExecutionEnvironment, uid string, src source.Source, deserialize Deserializer[T]) *DataStream[T] {
	n := env.add(&node{uid: uid, name: "Source: " + uid, source: src})
	if isNilValue(src) || deserialize == nil {
		env.problem(fmt.Errorf("source %q needs a source and a deserializer", uid))
	} else if remote, ok := src.(sourceForNodes); ok {
		n.onNodes = remote.ForNodes()
	}
	if n.onNodes != nil {
		return fromNodes(env, n, deserialize)
	}
	s := streamOf[T](env, n)
	n.build = func(b *builder) (func(*slot.Run) (int, error), error) {
		here := b.place(uid)
		if n.table {
			b.rt.LoadsTable()
		}
		out, err := s.parts[0].out.connect(b, false)
		if b.task.guard != nil {
			take := func(r Record) error {
				here.enter()
				v, err := deserialize(r)
				if err != nil {
					return fmt.Errorf("deserialize: %w", err)
				}
				return out(v)
			}
			return func(run *slot.Run) (int, error) { return b.task.guard.collect(run, take) }, err
		}
		return func(run *slot.Run) (int, error) {
			for i := range run.Len() {
				if i > 0 && b.rt.Attention() {
					return i, nil
				}
				b.task.record = i
				here.enter()
				v, err := deserialize(run.Record(i))
				if err != nil {
					return i, fmt.Errorf("deserialize: %w", err)
				}
				if err := out(v); err != nil {
					return i, err
				}
			}
			return run.Len(), nil
		}, err
	}
	return s
}

// KeyBy gives each value a key. All values of a key go to one subtask, which has the state of that key, at any parallelism.
// For what their type must be then see Returns.
func KeyBy[K Key, T any](s *DataStream[T], selector func(T) K) *KeyedStream[K, T] {
	return keyBy(s, selector, holdfastv1.Partitioning_PARTITIONING_HASH)
}

// KeyByCoPartitioned is KeyBy for a source that is partitioned by this key
// already, as a Kafka topic is whose producers use it for theirs: all values of
// a key come from one partition, and none has to move. It is what Flink calls
// DataStreamUtils.reinterpretAsKeyedStream; the key group of a value is the
// partition that it came from. The job is SUSPENDED where the topic gets more
// partitions, or has one key in several; a savepoint of it begins one with KeyBy.
func KeyByCoPartitioned[K Key, T any](s *DataStream[T], selector func(T) K) *KeyedStream[K, T] {
	return keyBy(s, selector, holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED)
}

func keyBy[K Key, T any](s *DataStream[T], selector func(T) K, p holdfastv1.Partitioning) *KeyedStream[K, T] {
	if selector == nil {
		s.env.problem(errors.New("KeyBy needs a function"))
	}
	encode := statecodec.KeyEncoder[K]()
	return &KeyedStream[K, T]{base: s, selector: selector, by: &keying[T]{
		partitioning: p, keyType: statecodec.KeyType[K](),
		encode: func(dst []byte, v T) []byte { return encode(dst, selector(v)) },
	}}
}

// Print writes each value as one line to standard output. With checkpoints it
// writes at once, so a restart may repeat lines; without, when what the lines
// tell is durable.
func (s *DataStream[T]) Print() { s.PrintTo(os.Stdout) }

// PrintTo is Print to another writer. It gets whole lines, at most one Write
// for each batch of records.
func (s *DataStream[T]) PrintTo(w io.Writer) {
	if isNilValue(w) {
		s.env.problem(errors.New("PrintTo needs a writer"))
	}
	n := s.env.add(&node{uid: s.env.sinkUID(s.parts[0].out.node.uid), name: "Sink: Print", ends: true, writes: true})
	lines := s.env.writer(w)
	attach(s, n, func(b *builder, direct bool) (func(T) error, error) {
		p := &printer[T]{out: &slot.Output{W: lines}}
		b.task.outputs = append(b.task.outputs, p.out)
		return unkeyed(b, direct, p.print), nil
	})
}

func isNilValue(v any) bool {
	if v == nil {
		return true
	}
	r := reflect.ValueOf(v)
	switch r.Kind() {
	case reflect.Pointer, reflect.Func, reflect.Map, reflect.Chan, reflect.Slice:
		return r.IsNil()
	}
	return false
}
