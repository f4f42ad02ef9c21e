package coordinator

import (
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/require"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Three attempts end on three hosts. Each rule must take them for close together or for far apart by the cluster's clock alone.
func TestClock_RulesIgnoreTheClocksOfHosts(t *testing.T) {
	const hour = 3_600_000
	fail := func(token uint64, hostMs int64) *internalv1.Command {
		return Fail(1, token, holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, hostMs)
	}
	failAtRecord := func(token uint64, hostMs int64) *internalv1.Command {
		c := fail(token, hostMs)
		c.GetFailSubtask().InHand, c.GetFailSubtask().FailureClass = At5(), holdfastv1.FailureClass_FAILURE_CLASS_USER
		return c
	}
	loseHost := func(token uint64, hostMs int64) *internalv1.Command {
		c := Lose(1, token)
		c.GetLoseSubtask().HostSilent, c.GetLoseSubtask().TimeMs = true, hostMs
		return c
	}
	hasStatus := func(s holdfastv1.JobStatus) func(jobState) bool {
		return func(j jobState) bool { return j.Status == s }
	}
	suspended := hasStatus(holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	for name, rule := range map[string]struct {
		configure func(*holdfastv1.JobSpec)
		end       func(token uint64, hostMs int64) *internalv1.Command
		applied   func(jobState) bool
		// ifApart is set if the rule applies to ends that are far apart, and not to those that are close together.
		ifApart bool
	}{
		"a record keeps failing": {func(*holdfastv1.JobSpec) {}, failAtRecord, suspended, true},
		"a job of 0.3.0 skips it": {func(s *holdfastv1.JobSpec) {
			s.Defaults, s.RecordErrorAction = "0.3.0", holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP
		}, failAtRecord, func(j jobState) bool { return len(j.Vertices[0].Subtasks[0].FailedRecords) > 0 }, true},
		"hosts keep dying": {func(*holdfastv1.JobSpec) {}, loseHost, suspended, false},
		"failure-rate": {func(s *holdfastv1.JobSpec) {
			s.RestartStrategy = failureRate(&holdfastv1.FailureRate{MaxFailuresPerInterval: 2, FailureRateIntervalMs: 60_000, DelayMs: 1})
		}, fail, hasStatus(holdfastv1.JobStatus_JOB_STATUS_FAILED), false},
		"exponential-delay is reset": {func(s *holdfastv1.JobSpec) {
			s.RestartStrategy = &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_ExponentialDelay{ExponentialDelay: &holdfastv1.ExponentialDelay{
				InitialBackoffMs: 1, MaxBackoffMs: 100, BackoffMultiplier: 2, ResetBackoffThresholdMs: 60_000,
			}}}
		}, fail, func(j jobState) bool { return j.Restart.Attempts == 1 }, true},
	} {
		t.Run(name, func(t *testing.T) {
			for _, c := range []struct {
				version         uint32
				hostMs, clockMs int64
				apart           bool
			}{
				{feature.ClusterClock.Version(), hour, 1000, false},
				{feature.ClusterClock.Version(), -hour, hour, true},
				{feature.ClusterClock.Version() - 1, hour, 1000, true},
			} {
				l, spec := NewLog(t), CounterSpec("count")
				l.SetVersion(c.version)
				spec.RestartStrategy = Fixed(&holdfastv1.FixedDelay{Attempts: 10, DelayMs: 1})
				rule.configure(spec)
				_, token := l.running(spec)
				for i := range int64(3) {
					if i > 0 {
						token = l.Must(Assign("job", Target(1, token, "a"))).FencingToken
					}
					end := rule.end(token, 100*hour+i*c.hostMs)
					end.ClockMs = hour + i*c.clockMs
					l.Must(end)
					token = l.M.bySubtask[1].Subtask.GetFencingToken()
				}
				if got := rule.applied(l.M.byID["job"]); got != (c.apart == rule.ifApart) {
					t.Errorf("%+v: the rule has applied: %v", c, got)
				}
			}
		})
	}
}

func TestClock_NeverGoesBackAndSurvivesASnapshot(t *testing.T) {
	l := NewLog(t)
	l.SetVersion(feature.ClusterClock.Version())
	for _, ms := range []int64{2000, 1000, 0} {
		c := Begin("none")
		c.ClockMs = ms
		l.Do(c)
	}
	restored, err := RestoreMachine(newFakeState(), l.M.Records())
	require.NoError(t, err)
	if got := restored.ClockMs(); got != 2000 {
		t.Errorf("the clock shows %d, want 2000", got)
	}
}
