package holdfast

import (
	"errors"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// RecordErrorAction says what becomes of a record on which a deserializer, a key selector, a function or a serializer
// fails, by an error that it returns or by a panic: [Fail], [Retry], [Skip], [DeadLetter] or [DeadLetterTopic]. The result of a window,
// a pair of a join and a timer each fail on their own, like a record.
type RecordErrorAction struct{ action chain.ErrorAction }

// Fail ends the attempt: the job restarts before the record. It is the default.
func Fail() RecordErrorAction { return RecordErrorAction{} }

// Retry undoes what the record did and processes it again after a pause, which doubles each time. If the record still fails after the
// timeout, the attempt ends as with [Fail]: nothing is set aside. Use it for functions that call a database or a service.
//
// The pauses and the timeout are those of execution.record-errors.retry.*: 100 ms at first, 10 s at most, and 5 minutes in all.
// Checkpoints wait meanwhile.
func Retry() RecordErrorAction { return RecordErrorAction{chain.Retry()} }

// WithBackoff sets the first and the longest pause of [Retry].
func (a RecordErrorAction) WithBackoff(initial, longest time.Duration) RecordErrorAction {
	return RecordErrorAction{a.action.WithBackoff(initial, longest)}
}

// WithTimeout sets how long [Retry] tries one record.
func (a RecordErrorAction) WithTimeout(timeout time.Duration) RecordErrorAction {
	return RecordErrorAction{a.action.WithTimeout(timeout)}
}

// If limits [Retry] to the errors for which transient returns true. Others get the action of the job.
func (a RecordErrorAction) If(transient func(error) bool) RecordErrorAction {
	return RecordErrorAction{a.action.If(transient)}
}

// Skip undoes what the record did, counts it, and continues with the next one.
func Skip() RecordErrorAction { return RecordErrorAction{chain.Skip()} }

// DeadLetter is Skip, and writes the record to a sink: as it was read, with headers that say where and why it failed.
func DeadLetter(to sink.Sink) RecordErrorAction { return RecordErrorAction{chain.DeadLetter(to, "")} }

// DeadLetterTopic is DeadLetter to a topic on the Kafka cluster of the source, at least once if the job has checkpoints.
func DeadLetterTopic(topic string) RecordErrorAction {
	return RecordErrorAction{chain.DeadLetter(nil, topic)}
}

// OnRecordError says what becomes of records that fail, over execution.record-errors.action. How many may fail before the
// job is suspended is configured with execution.record-errors.tolerable-in-a-row and tolerable-share.
//
// Undone are state, output to sinks and what is printed. What a function keeps in its own fields, or does elsewhere, is its
// own affair.
func (e *StreamExecutionEnvironment) OnRecordError(a RecordErrorAction) {
	e.job.RecordErrors = &a.action
}

// OnRecordErrorOf sets the action for failures in the code of one operator, in place of that of the job. It is
// [DataStream.OnRecordError] for sinks, which return no stream.
func (e *StreamExecutionEnvironment) OnRecordErrorOf(uid string, a RecordErrorAction) {
	e.job.Policies[uid] = a.action
}

// OnRecordError sets the action for failures in the operator that makes this stream, in place of that of the job. The key selector of a
// keyed operator counts as its code, and so does the deserializer of a source.
func (s *DataStream[T]) OnRecordError(a RecordErrorAction) *DataStream[T] {
	if s.stream.Node == nil {
		s.stream.Graph.Problem(errors.New("OnRecordError is for one operator: call it before Union, Rebalance, Broadcast and PartitionCustom"))
		return s
	}
	s.stream.Graph.Policies[s.stream.Node.UID] = a.action
	return s
}
