package chain

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/config"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ErrorAction says what happens to a record on which user code fails. The zero value ends the attempt.
type ErrorAction struct {
	Action holdfastv1.RecordErrorAction
	sink   sink.Sink
	topic  string
	// retry is nil unless the action is to retry.
	retry *retryPolicy
}

// retryPolicy says which failures are retried, and for how long. Any duration that is 0 is taken from the configuration.
type retryPolicy struct {
	initial, most, timeout time.Duration
	applies                func(error) bool
}

// Retry returns the action that retries with the configured pauses.
func Retry() ErrorAction { return ErrorAction{retry: &retryPolicy{}} }

// Skip returns the action that undoes and counts a failed record.
func Skip() ErrorAction {
	return ErrorAction{Action: holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP}
}

// DeadLetter returns the action that writes a failed record to the sink `to` or, if `to` is nil, to the given topic on the source's
// cluster.
func DeadLetter(to sink.Sink, topic string) ErrorAction {
	return ErrorAction{Action: holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_DEAD_LETTER, sink: to, topic: topic}
}

// WithBackoff sets the first and the longest pause between retries.
func (a ErrorAction) WithBackoff(initial, longest time.Duration) ErrorAction {
	return a.changeRetry(func(r *retryPolicy) { r.initial, r.most = initial, longest })
}

// WithTimeout sets how long one record is retried.
func (a ErrorAction) WithTimeout(timeout time.Duration) ErrorAction {
	return a.changeRetry(func(r *retryPolicy) { r.timeout = timeout })
}

// If limits retries to the errors for which `transient` returns true.
func (a ErrorAction) If(transient func(error) bool) ErrorAction {
	return a.changeRetry(func(r *retryPolicy) { r.applies = transient })
}

func (a ErrorAction) changeRetry(change func(*retryPolicy)) ErrorAction {
	r := *cmp.Or(a.retry, &retryPolicy{})
	change(&r)
	a.retry = &r
	return a
}

func (a ErrorAction) check() error {
	switch r := a.retry; {
	case r == nil:
	case a.Action != holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_UNSPECIFIED:
		return errors.New("WithBackoff, WithTimeout and If apply only to Retry, not to Skip or DeadLetter")
	case min(r.initial, r.most, r.timeout) < 0:
		return errors.New("the pauses and the timeout of Retry must not be negative")
	}
	return nil
}

func (a ErrorAction) fails() bool {
	return a.retry == nil && a.Action == holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_UNSPECIFIED
}

func (a ErrorAction) writesLetters() bool {
	return a.Action == holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_DEAD_LETTER
}

// CheckPolicies refuses invalid error actions. It also copies the action of a source on the nodes to the operator that
// deserializes the source's records.
func (g *Graph) CheckPolicies() error {
	errs := []error{g.RecordErrorAction().check()}
	for _, uid := range slices.Sorted(maps.Keys(g.Policies)) {
		switch i := slices.IndexFunc(g.Nodes, func(n *Node) bool { return n.UID == uid }); {
		case i < 0:
			errs = append(errs, fmt.Errorf("OnRecordErrorOf names the operator %q, which the job does not have", uid))
		case g.Nodes[i].Elsewhere != nil:
			errs = append(errs, fmt.Errorf("operator %q runs in another program, so this program cannot set its action for failed records", uid))
		case g.Nodes[i].RunsOnNodes():
			g.Policies[g.Nodes[i+1].UID] = g.Policies[uid]
		}
		errs = append(errs, g.Policies[uid].check())
	}
	return errors.Join(errs...)
}

// RecordErrorAction returns the action that the program has set for the job, or else the configured action.
func (g *Graph) RecordErrorAction() ErrorAction {
	if g.RecordErrors != nil {
		return *g.RecordErrors
	}
	switch c := g.ErrorSettings; c.Action {
	case "retry":
		return Retry()
	case "skip":
		return Skip()
	case "dead-letter":
		return DeadLetter(nil, c.DeadLetterTopic)
	}
	return ErrorAction{}
}

// `policies` holds the error actions of a job and its operators.
type policies struct {
	job ErrorAction
	own map[string]ErrorAction
	// settings holds the limits on failed records, and the defaults for retries.
	settings config.RecordErrors
}

// policiesOf returns the policies from the job specification that the cluster stores. The job may belong to another program.
func (g *Graph) policiesOf(spec *holdfastv1.JobSpec) policies {
	p := policies{job: g.RecordErrorAction(), own: g.Policies, settings: g.ErrorSettings}
	if p.job.Action != spec.GetRecordErrorAction() {
		p.job = ErrorAction{Action: spec.GetRecordErrorAction()}
	}
	return p
}

// `tolerate` reports whether the chain that begins with `head` may continue after a record has failed.
func (p policies) tolerate(head *Node) bool {
	// A chain that begins with a sink has nowhere to put dead letters, and a record that fails there must not be lost.
	return !p.job.fails() && (!p.job.writesLetters() || len(head.deadLetters) > 0) || len(p.own) > 0
}

// `of` returns the action for a failure in the code of an operator. The result `owner` is the operator's uid if the operator has
// its own action, and is empty if the job's action applies.
func (p policies) of(uid string, err error) (a ErrorAction, owner string) {
	if own, ok := p.own[uid]; ok && own.retry.covers(err) {
		return own, uid
	}
	if p.job.retry.covers(err) {
		return p.job, ""
	}
	return ErrorAction{}, ""
}

// `covers` reports whether an action with this policy applies to err. Actions that do not retry apply to every error.
func (r *retryPolicy) covers(err error) bool {
	if r == nil {
		return true
	}
	if thrown, ok := errors.AsType[*Failure](err); ok && thrown.NoRetry || errors.As(err, new(*source.UnreadableError)) {
		return false
	}
	return r.applies == nil || r.applies(err)
}

// Failure is an exception thrown by user code in the simple mode.
type Failure struct {
	// Row is the index of the failed row in the batch of the call.
	Row                       int
	Exception, Message, Stack string
	// NoRetry is set if the policy of the step is to retry, but not after this exception.
	NoRetry bool
	// Unreadable is set if the row does not fit the type of its source.
	Unreadable bool
}

// Unwrap returns a [*source.UnreadableError] for an unreadable row, and otherwise nil.
func (f *Failure) Unwrap() error {
	if !f.Unreadable {
		return nil
	}
	return &source.UnreadableError{Reason: f.Message}
}

// Error implements error.
func (f *Failure) Error() string {
	switch {
	case f.Exception == "":
		return f.Message
	case f.Message == "":
		return f.Exception
	}
	return f.Exception + ": " + f.Message
}

// StackTrace returns the stack of the exception.
func (f *Failure) StackTrace() string { return f.Stack }
