package holdfast

import (
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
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
	chain.SinkTo(s.stream, uid, sk, serialize)
}
