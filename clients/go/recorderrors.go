package holdfast

import (
	"errors"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// RecordErrorAction says what happens to a record when a deserializer, key selector, function or serializer returns an error or
// panics. The actions are [Fail], [Retry], [Skip], [DeadLetter] and [DeadLetterTopic]. A failure while processing a window result,
// a joined pair or a timer is handled like the failure of one record.
type RecordErrorAction struct{ action chain.ErrorAction }

// Fail returns the default action for a failed record: the attempt ends, and the job restarts from a point before the record.
func Fail() RecordErrorAction { return RecordErrorAction{} }

// Retry returns an action that undoes the effects of a failed record and processes the record again after a pause. The pause
// doubles each time. If the record still fails after the timeout, the attempt ends as with [Fail]; no record is skipped. Use Retry
// for functions that call a database or a service.
//
// The defaults come from execution.record-errors.retry.*: pauses from 100 ms to 10 s, and a timeout of 5 minutes. Checkpoints wait
// while a record is retried.
func Retry() RecordErrorAction { return RecordErrorAction{chain.Retry()} }

// WithBackoff sets the first and the longest pause of [Retry].
func (a RecordErrorAction) WithBackoff(initial, longest time.Duration) RecordErrorAction {
	return RecordErrorAction{a.action.WithBackoff(initial, longest)}
}

// WithTimeout sets how long [Retry] keeps retrying one record.
func (a RecordErrorAction) WithTimeout(timeout time.Duration) RecordErrorAction {
	return RecordErrorAction{a.action.WithTimeout(timeout)}
}

// If returns a copy of the [Retry] action that retries only the errors for which `transient` returns true. The job's action applies
// to all other errors.
func (a RecordErrorAction) If(transient func(error) bool) RecordErrorAction {
	return RecordErrorAction{a.action.If(transient)}
}

// Skip returns an action that undoes the effects of a failed record, counts the record, and continues with the next one.
func Skip() RecordErrorAction { return RecordErrorAction{chain.Skip()} }

// DeadLetter is like [Skip], but also writes the original record to a sink, with headers that say where and why the record failed.
func DeadLetter(to sink.Sink) RecordErrorAction { return RecordErrorAction{chain.DeadLetter(to, "")} }

// DeadLetterTopic is like [DeadLetter], with a topic on the source's Kafka cluster as the sink. Dead letters have the job's
// guarantee: they are written exactly once if the job or one of its sinks is exactly-once, and otherwise at least once if it has checkpoints.
func DeadLetterTopic(topic string) RecordErrorAction {
	return RecordErrorAction{chain.DeadLetter(nil, topic)}
}

// OnRecordError sets the job's action for records that fail. It overrides execution.record-errors.action. The keys
// execution.record-errors.tolerable-in-a-row and tolerable-share limit how many records may fail before the job is suspended.
//
// Holdfast undoes a failed record's changes to state, its output to sinks and its printed lines. Holdfast cannot undo changes to a
// function's own fields or to external systems.
func (e *StreamExecutionEnvironment) OnRecordError(a RecordErrorAction) {
	e.job.RecordErrors = &a.action
}

// OnRecordErrorOf sets the action for records that fail in the operator with the given uid, overriding the job's action. Use this
// method for sinks, which return no stream on which to call [DataStream.OnRecordError].
func (e *StreamExecutionEnvironment) OnRecordErrorOf(uid string, a RecordErrorAction) {
	e.job.Policies[uid] = a.action
}

// OnRecordError sets the action for records that fail in the operator that produces this stream, overriding the job's action. The
// action also covers the key selector of a keyed operator and the deserializer of a source.
func (s *DataStream[T]) OnRecordError(a RecordErrorAction) *DataStream[T] {
	if s.stream.Node == nil {
		s.stream.Graph.Problem(errors.New("OnRecordError applies to one operator: call it before Union, Rebalance, Broadcast and PartitionCustom"))
		return s
	}
	s.stream.Graph.Policies[s.stream.Node.UID] = a.action
	return s
}
