package coordinator

import (
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/specv1"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The strategies behave as RestartBackoffTimeStrategy of Flink 1.20 and 2.x
// (package runtime.executiongraph.failover).

// failureStep is a failure at a time, and what the strategy answers.
type failureStep struct {
	atMs   int64
	jitter float64
	// backingOff: another subtask waits for its restart meanwhile.
	backingOff bool
	delayMs    uint64
	exhausted  bool
}

func steps(delays ...uint64) (out []failureStep) {
	now := int64(1_000)
	for _, d := range delays {
		out = append(out, failureStep{atMs: now, delayMs: d})
		now += int64(d) + 1
	}
	return out
}

func NoRestart() *holdfastv1.RestartStrategy {
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_None{None: &holdfastv1.NoRestart{}}}
}

func TestRestart_StrategiesAsInFlink(t *testing.T) {
	const hour = 3_600_000
	for name, c := range map[string]struct {
		strategy *holdfastv1.RestartStrategy
		steps    []failureStep
	}{
		"none": {NoRestart(), []failureStep{{atMs: 1, exhausted: true}}},
		"fixed-delay, defaults: one restart after a second": {
			Fixed(&holdfastv1.FixedDelay{}),
			[]failureStep{{atMs: 1, delayMs: 1000}, {atMs: 10 * hour, exhausted: true}},
		},
		"fixed-delay: time heals nothing, and failures do not join": {
			Fixed(&holdfastv1.FixedDelay{Attempts: 3, DelayMs: 500}),
			[]failureStep{{atMs: 1, delayMs: 500}, {atMs: 2, delayMs: 500, backingOff: true}, {atMs: 9 * hour, delayMs: 500}, {atMs: 99 * hour, exhausted: true}},
		},
		"failure-rate, defaults: the second failure in a minute is one too many": {
			failureRate(&holdfastv1.FailureRate{}),
			[]failureStep{{atMs: 1, delayMs: 1000}, {atMs: 60_002, delayMs: 1000}, {atMs: 120_002, exhausted: true}},
		},
		"failure-rate: a failure exactly an interval ago still counts": {
			failureRate(&holdfastv1.FailureRate{MaxFailuresPerInterval: 2, FailureRateIntervalMs: 10_000, DelayMs: 7}),
			[]failureStep{
				{atMs: 0, delayMs: 7}, {atMs: 6_000, delayMs: 7}, {atMs: 12_001, delayMs: 7}, {atMs: 18_002, delayMs: 7},
				{atMs: 24_003, delayMs: 7}, {atMs: 28_002, exhausted: true},
			},
		},
		"exponential-delay, defaults: 1 s, times 1.5, at most a minute, without bound": {
			exponential(&holdfastv1.ExponentialDelay{}),
			steps(1000, 1500, 2250, 3375, 5062, 7593, 11390, 17085, 25628, 38443, 57665, 60000, 60000, 60000),
		},
		"exponential-delay: an hour after the restart begins anew, a millisecond less does not": {
			exponential(&holdfastv1.ExponentialDelay{}),
			[]failureStep{{atMs: 1000, delayMs: 1000}, {atMs: 3000, delayMs: 1500}, {atMs: 4500 + hour - 1, delayMs: 2250}, {atMs: 4500 + hour - 1 + 2250 + hour, delayMs: 1000}},
		},
		"exponential-delay: attempts-before-reset-backoff bounds the restarts": {
			exponential(&holdfastv1.ExponentialDelay{AttemptsBeforeResetBackoff: 2}),
			[]failureStep{{atMs: 1000, delayMs: 1000}, {atMs: 3000, delayMs: 1500}, {atMs: 5000, exhausted: true}},
		},
		"exponential-delay: the reset gives the attempts back": {
			exponential(&holdfastv1.ExponentialDelay{AttemptsBeforeResetBackoff: 2, ResetBackoffThresholdMs: 10_000}),
			[]failureStep{{atMs: 1000, delayMs: 1000}, {atMs: 3000, delayMs: 1500}, {atMs: 14_500, delayMs: 1000}, {atMs: 16_000, delayMs: 1500}, {atMs: 18_000, exhausted: true}},
		},
		"exponential-delay: jitter moves by its share, within the initial and the longest": {
			exponential(&holdfastv1.ExponentialDelay{InitialBackoffMs: 1000, MaxBackoffMs: 4000, BackoffMultiplier: 2, JitterFactor: 0.5}),
			[]failureStep{
				{atMs: 1000, jitter: -1, delayMs: 1000}, {atMs: 3000, jitter: -0.5, delayMs: 1500},
				{atMs: 6000, jitter: -1, delayMs: 2000}, {atMs: 9000, jitter: 0.9, delayMs: 4000},
			},
		},
		"exponential-delay: failures during a backoff join it and cost nothing": {
			exponential(&holdfastv1.ExponentialDelay{AttemptsBeforeResetBackoff: 2}),
			[]failureStep{
				{atMs: 1000, delayMs: 1000}, {atMs: 1400, backingOff: true, delayMs: 600}, {atMs: 2000, backingOff: true, delayMs: 0},
				// Nobody waits any more, whatever the clock of the host says.
				{atMs: 1900, delayMs: 1500}, {atMs: 9000, exhausted: true},
			},
		},
		"exponential-delay: a clock that went back joins nothing": {
			exponential(&holdfastv1.ExponentialDelay{}),
			[]failureStep{{atMs: 10 * hour, delayMs: 1000}, {atMs: 5000, backingOff: true, delayMs: 1500}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			spec := CounterSpec("count")
			spec.RestartStrategy = c.strategy
			l := NewLog(t)
			l.running(spec)
			j := l.M.byID["job"]
			for i, s := range c.steps {
				d, ok := nextRestart(j, failedAt{nowMs: s.atMs, jitter: s.jitter, backingOff: s.backingOff})
				if ok == s.exhausted || ok && d != s.delayMs {
					t.Fatalf("failure %d at %d ms: %d ms, %v; want %+v", i+1, s.atMs, d, ok, s)
				}
				if ok {
					j.Restart.NotBeforeMs = s.atMs + int64(d)
				}
			}
		})
	}
}

func TestRestart_ExhaustedStrategyFailsTheJob(t *testing.T) {
	for name, strategy := range map[string]*holdfastv1.RestartStrategy{
		"none":              NoRestart(),
		"fixed-delay":       Fixed(&holdfastv1.FixedDelay{Attempts: 2}),
		"failure-rate":      failureRate(&holdfastv1.FailureRate{MaxFailuresPerInterval: 2}),
		"exponential-delay": exponential(&holdfastv1.ExponentialDelay{AttemptsBeforeResetBackoff: 2}),
	} {
		t.Run(name, func(t *testing.T) {
			spec := CounterSpec("count")
			spec.RestartStrategy = strategy
			l := NewLog(t)
			s, tok := l.running(spec)
			if strategy.GetNone() == nil {
				for i := range int64(2) {
					l.Must(Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 1000+10_000*i))
					l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
					tok = l.again(s)
				}
			}
			l.Must(Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 30_000))
			l.Status(holdfastv1.JobStatus_JOB_STATUS_FAILED)
		})
	}
}

// again assigns a subtask anew and returns its token.
func (l *Log) again(subtask uint64) uint64 {
	l.T.Helper()
	v, _ := l.M.Subtask(subtask)
	return l.Must(Assign("job", Target(subtask, v.Token, "b"))).FencingToken
}

func Lose(subtask, token uint64) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_LoseSubtask{LoseSubtask: &internalv1.LoseSubtask{
		SubtaskId: subtask, FencingToken: token, TimeMs: 5, Error: Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, "gone")}}}
}

// Losing processes, however often, costs no attempt; a failure does.
func TestRestart_LossesCostNoAttempt(t *testing.T) {
	spec := CounterSpec("count")
	spec.RestartStrategy = Fixed(&holdfastv1.FixedDelay{Attempts: 1})
	l := NewLog(t)
	s, tok := l.running(spec)
	for range 20 {
		l.Must(Lose(s, tok))
		tok = l.again(s)
	}
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	l.Must(Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 1000))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
	tok = l.again(s)
	l.Must(Lose(s, tok))
	tok = l.again(s)
	l.Must(Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 2000))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_FAILED)
}

// When a job ends its subtasks are what became of them: the one that failed FAILED,
// those that the end found at work or waiting CANCELED, those that were done FINISHED.
func TestEnd_SubtasksAreWhatBecameOfThem(t *testing.T) {
	const (
		finished = holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED
		failed   = holdfastv1.SubtaskStatus_SUBTASK_STATUS_FAILED
		canceled = holdfastv1.SubtaskStatus_SUBTASK_STATUS_CANCELED
	)
	for end, want := range map[string][]holdfastv1.SubtaskStatus{"fail": {finished, failed, canceled, canceled}, "cancel": {finished, canceled, canceled, canceled}} {
		spec := CoPartitioned(CounterSpec("count"), 4)
		spec.RestartStrategy = &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_None{None: &holdfastv1.NoRestart{}}}
		l := NewLog(t)
		l.Must(Submit(spec, "", "job"))
		l.Must(Splits("job", 0, 0, 0, 0))
		tok := l.Must(Assign("job", Target(1, 0, "a"), Target(2, 0, "b"), Target(3, 0, "c"), Target(4, 0, "d"))).FencingToken
		l.Must(Finish(1, tok, 1, 7))
		l.Must(Lose(4, tok))
		if end == "fail" {
			l.Must(Fail(2, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 1000))
		} else {
			l.Must(&internalv1.Command{Command: &internalv1.Command_CancelJob{CancelJob: &internalv1.CancelJob{JobId: "job", RequestId: "c"}}})
		}
		var got []holdfastv1.SubtaskStatus
		for _, st := range l.M.Describe("job").Subtasks {
			got = append(got, st.Status)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: the subtasks are %v, want %v", end, got, want)
		}
	}
}

// Subtasks that fail together wait together: one attempt of exponential-delay.
func TestRestart_FailuresOfSeveralSubtasksAreOneAttempt(t *testing.T) {
	spec := CoPartitioned(CounterSpec("count"), 3)
	spec.RestartStrategy = exponential(&holdfastv1.ExponentialDelay{AttemptsBeforeResetBackoff: 1})
	l := NewLog(t)
	l.Must(Submit(spec, "", "job"))
	l.Must(Splits("job", 0, 0, 0))
	tok := l.Must(Assign("job", Target(1, 0, "a"), Target(2, 0, "b"), Target(3, 0, "c"))).FencingToken
	for i := range uint64(3) {
		l.Must(Fail(i+1, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 1000+int64(i)*100))
		l.Status(holdfastv1.JobStatus_JOB_STATUS_RESTARTING)
	}
	r := l.M.byID["job"].Restart
	if r.Attempts != 1 || r.NotBeforeMs != 2000 {
		t.Fatalf("restart state: %v", r)
	}
	if n := len(l.M.Describe("job").Exceptions); n != 3 {
		t.Fatalf("%d exceptions are remembered, want all 3", n)
	}
}

// What failed, where, and whose fault it was; a loss is told from a failure.
func TestExceptions_TellWhoWhereAndWhat(t *testing.T) {
	l := NewLog(t)
	l.Must(&internalv1.Command{Command: &internalv1.Command_RegisterNode{RegisterNode: &internalv1.RegisterNode{NodeId: "node", Name: "n1"}}})
	s, tok := l.running(CounterSpec("count"))
	l.Must(Lose(s, tok))
	tok = l.again(s)
	l.Must(Fail(s, tok, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, 7))
	x := l.M.Describe("job").Exceptions
	if len(x) != 2 || x[0].ExceptionClass != holdfastv1.ExceptionClass_EXCEPTION_CLASS_LOST || x[0].ProcessId != "p-a" {
		t.Fatalf("exceptions: %v", x)
	}
	e := x[1]
	if e.ExceptionClass != holdfastv1.ExceptionClass_EXCEPTION_CLASS_USER || e.NodeId != "node" || e.NodeName != "n1" ||
		e.ProcessId != "p-b" || e.Attempt != tok || e.OperatorUid != "source" || e.TimeMs != 7 || e.Error.Message != "boom" {
		t.Fatalf("the failure: %v", e)
	}
	for range 3 * MaxExceptions {
		l.Must(Lose(s, l.again(s)))
	}
	if n := len(l.M.Describe("job").Exceptions); n != MaxExceptions {
		t.Fatalf("%d exceptions are remembered, the bound is %d", n, MaxExceptions)
	}
}

// Fixed, failureRate and exponential are strategies with their defaults.
func Fixed(f *holdfastv1.FixedDelay) *holdfastv1.RestartStrategy {
	return normalized(&holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FixedDelay{FixedDelay: f}})
}

func failureRate(f *holdfastv1.FailureRate) *holdfastv1.RestartStrategy {
	return normalized(&holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FailureRate{FailureRate: f}})
}

func exponential(e *holdfastv1.ExponentialDelay) *holdfastv1.RestartStrategy {
	return normalized(&holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_ExponentialDelay{ExponentialDelay: e}})
}

func normalized(s *holdfastv1.RestartStrategy) *holdfastv1.RestartStrategy {
	spec := CounterSpec("count")
	spec.RestartStrategy = s
	spec, _ = specv1.Normalize(spec)
	return spec.RestartStrategy
}
