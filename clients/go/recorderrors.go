package holdfast

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// RecordErrorAction says what becomes of a record on which a deserializer, a key selector, a function or a serializer
// fails, by an error that it returns or by a panic: [Fail], [Retry], [Skip], [DeadLetter] or [DeadLetterTopic]. The result of a window,
// a pair of a join and a timer each fail on their own, like a record.
type RecordErrorAction struct {
	action holdfastv1.RecordErrorAction
	sink   sink.Sink
	topic  string
	// retry is nil for the other actions.
	retry *retryPolicy
}

// retryPolicy says which failures are retried, and for how long. Durations of 0 are those of the configuration.
type retryPolicy struct {
	initial, most, timeout time.Duration
	applies                func(error) bool
}

// Fail ends the attempt: the job restarts before the record. It is the default.
func Fail() RecordErrorAction { return RecordErrorAction{} }

// Retry undoes what the record did and processes it again after a pause, which doubles each time. If the record still fails after the
// timeout, the attempt ends as with [Fail]: nothing is set aside. Use it for functions that call a database or a service.
//
// The pauses and the timeout are those of execution.record-errors.retry.*: 100 ms at first, 10 s at most, and 5 minutes in all.
// Checkpoints wait meanwhile.
func Retry() RecordErrorAction { return RecordErrorAction{retry: &retryPolicy{}} }

// WithBackoff sets the first and the longest pause of [Retry].
func (a RecordErrorAction) WithBackoff(initial, longest time.Duration) RecordErrorAction {
	return a.changeRetry(func(r *retryPolicy) { r.initial, r.most = initial, longest })
}

// WithTimeout sets how long [Retry] tries one record.
func (a RecordErrorAction) WithTimeout(timeout time.Duration) RecordErrorAction {
	return a.changeRetry(func(r *retryPolicy) { r.timeout = timeout })
}

// If limits [Retry] to the errors for which transient returns true. Others get the action of the job.
func (a RecordErrorAction) If(transient func(error) bool) RecordErrorAction {
	return a.changeRetry(func(r *retryPolicy) { r.applies = transient })
}

func (a RecordErrorAction) changeRetry(change func(*retryPolicy)) RecordErrorAction {
	r := *cmp.Or(a.retry, &retryPolicy{})
	change(&r)
	a.retry = &r
	return a
}

func (a RecordErrorAction) check() error {
	switch r := a.retry; {
	case r == nil:
	case a.action != holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_UNSPECIFIED:
		return errors.New("WithBackoff, WithTimeout and If belong to Retry, and not to Skip or DeadLetter")
	case min(r.initial, r.most, r.timeout) < 0:
		return errors.New("the pauses and the timeout of Retry must not be negative")
	}
	return nil
}

func (a RecordErrorAction) fails() bool {
	return a.retry == nil && a.action == holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_UNSPECIFIED
}

func (a RecordErrorAction) writesLetters() bool {
	return a.action == holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_DEAD_LETTER
}

// Skip undoes what the record did, counts it, and continues with the next one.
func Skip() RecordErrorAction {
	return RecordErrorAction{action: holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP}
}

// DeadLetter is Skip, and writes the record to a sink: as it was read, with headers that say where and why it failed.
func DeadLetter(to sink.Sink) RecordErrorAction {
	return RecordErrorAction{action: holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_DEAD_LETTER, sink: to}
}

// DeadLetterTopic is DeadLetter to a topic on the Kafka cluster of the source, at least once if the job has checkpoints.
func DeadLetterTopic(topic string) RecordErrorAction {
	return RecordErrorAction{action: holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_DEAD_LETTER, topic: topic}
}

// OnRecordError says what becomes of records that fail, over execution.record-errors.action. How many may fail before the
// job is suspended is configured with execution.record-errors.tolerable-in-a-row and tolerable-share.
//
// Undone are state, output to sinks and what is printed. What a function keeps in its own fields, or does elsewhere, is its
// own affair.
func (e *StreamExecutionEnvironment) OnRecordError(a RecordErrorAction) { e.recordErrors = &a }

// OnRecordErrorOf sets the action for failures in the code of one operator, in place of that of the job. It is
// [DataStream.OnRecordError] for sinks, which return no stream.
func (e *StreamExecutionEnvironment) OnRecordErrorOf(uid string, a RecordErrorAction) {
	if e.policies == nil {
		e.policies = map[string]RecordErrorAction{}
	}
	e.policies[uid] = a
}

// OnRecordError sets the action for failures in the operator that makes this stream, in place of that of the job. The key selector of a
// keyed operator counts as its code, and so does the deserializer of a source.
func (s *DataStream[T]) OnRecordError(a RecordErrorAction) *DataStream[T] {
	if s.op == nil {
		s.env.problem(errors.New("OnRecordError is for one operator: call it before Union, Rebalance, Broadcast and PartitionCustom"))
		return s
	}
	s.env.OnRecordErrorOf(s.op.uid, a)
	return s
}

// checkPolicies refuses actions that cannot work, and passes that of a source on the nodes to the operator that deserializes its records.
func (e *StreamExecutionEnvironment) checkPolicies() error {
	errs := []error{e.recordErrorAction().check()}
	for _, uid := range slices.Sorted(maps.Keys(e.policies)) {
		switch i := slices.IndexFunc(e.nodes, func(n *node) bool { return n.uid == uid }); {
		case i < 0:
			errs = append(errs, fmt.Errorf("OnRecordErrorOf names the operator %q, which the job does not have", uid))
		case e.nodes[i].elsewhere != nil:
			errs = append(errs, fmt.Errorf("operator %q runs in another program, so it cannot have an action of its own for records that fail here", uid))
		case e.nodes[i].onNodes != nil:
			e.policies[e.nodes[i+1].uid] = e.policies[uid]
		}
		errs = append(errs, e.policies[uid].check())
	}
	return errors.Join(errs...)
}

// recordErrorAction is the program's, else the configured one.
func (e *StreamExecutionEnvironment) recordErrorAction() RecordErrorAction {
	if e.recordErrors != nil {
		return *e.recordErrors
	}
	switch c := e.defaults.job.RecordErrors; c.Action {
	case "retry":
		return Retry()
	case "skip":
		return Skip()
	case "dead-letter":
		return DeadLetterTopic(c.DeadLetterTopic)
	}
	return Fail()
}

// policies are the actions of a job and of its operators.
type policies struct {
	job RecordErrorAction
	own map[string]RecordErrorAction
	// settings have the bounds, and the defaults of retries.
	settings config.RecordErrors
}

// policiesOf returns those of a job as the cluster has it, which may be that of another program.
func (e *StreamExecutionEnvironment) policiesOf(spec *holdfastv1.JobSpec) policies {
	p := policies{job: e.recordErrorAction(), own: e.policies, settings: e.defaults.job.RecordErrors}
	if p.job.action != spec.GetRecordErrorAction() {
		p.job = RecordErrorAction{action: spec.GetRecordErrorAction()}
	}
	return p
}

// tolerate reports whether a failure may be survived in a chain that begins with an operator.
func (p policies) tolerate(head *node) bool {
	// A chain that begins with a sink has nowhere to put dead letters, and a record that fails there must not be lost.
	return !p.job.fails() && (!p.job.writesLetters() || len(head.deadLetters) > 0) || len(p.own) > 0
}

// of returns the action for a failure in the code of an operator. owner is that operator if the action is its own, else empty.
func (p policies) of(uid string, err error) (a RecordErrorAction, owner string) {
	if own, ok := p.own[uid]; ok && own.retry.covers(err) {
		return own, uid
	}
	if p.job.retry.covers(err) {
		return p.job, ""
	}
	return Fail(), ""
}

// covers reports whether an action with this policy applies to an error. Actions that do not retry apply to all.
func (r *retryPolicy) covers(err error) bool {
	if r == nil {
		return true
	}
	if thrown, ok := errors.AsType[*hosted.Failure](err); ok && thrown.NoRetry {
		return false
	}
	return r.applies == nil || r.applies(err)
}
