package holdfast

import (
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
)

// Serializer turns a value into a record by filling in r. r is empty, and r.Value has spare capacity to append to. If the
// serializer returns an error, the job's [RecordErrorAction] applies.
type Serializer[T any] func(value T, r *sink.Record) error

// SimpleStringSerializer is a [Serializer] that writes a string as the record's value.
func SimpleStringSerializer(value string, r *sink.Record) error {
	r.Value = append(r.Value, value...)
	return nil
}

// SinkTo writes each value to a sink. uid identifies the sink in the job. The sink has the same parallelism as the stream.
//
// In a job with checkpoints, records are written immediately. With the guarantee at-least-once, each checkpoint waits until the
// sink has confirmed all earlier records.
//
// With the guarantee exactly-once, which requires checkpoints, records go to the nodes. The nodes publish a record once the
// checkpoint that covers it has completed, even if this process has died. Readers with isolation.level=read_committed see each
// record once.
//
// In a job without checkpoints, a record is written once the state changes that led to it are durable. Unwritten records are lost
// if the attempt fails, so only the guarantee sink.None is possible.
//
// A PostgreSQL sink with a key deletes the rows of results that are withdrawn. Files and tables without a key receive a provisional
// result only once it is final, as if [FinalWithin] were applied with pipeline.max-idle-lag as the longest wait.
//
// If the job uses event time, a record gets the timestamp of the value that it was serialized from, unless the serializer sets one.
// A Kafka record whose timestamp is negative or more than 50 minutes in the future gets the current time instead.
func SinkTo[T any](s *DataStream[T], uid string, sk sink.Sink, serialize Serializer[T]) {
	if _, isChange := any(new(T)).(rowChange); isChange && serialize != nil {
		serialize = checkingKeys(chain.KeyOf(sk), serialize)
	}
	provisional.SinkTo(s.stream, uid, sk, serialize)
}
