package holdfast

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/engine/job"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// RestartStrategy decides whether and when a job restarts after a subtask has failed.
type RestartStrategy interface {
	restartStrategy() *holdfastv1.RestartStrategy
}

type restartStrategy struct {
	p *holdfastv1.RestartStrategy
	// `problem` describes an invalid setting. Execute reports it.
	problem error
}

func (r restartStrategy) restartStrategy() *holdfastv1.RestartStrategy { return r.p }

// NoRestart returns a strategy that fails the job at its first failure.
func NoRestart() RestartStrategy { return restartStrategy{p: job.NoRestart()} }

// FixedDelayRestart returns a strategy that restarts the job at most the given number of times, each time after the given delay.
func FixedDelayRestart(attempts uint32, delay time.Duration) RestartStrategy {
	return restartStrategy{job.FixedDelay(attempts, delay), notNegative("the delay of FixedDelayRestart", delay)}
}

// FailureRateRestart returns a strategy that restarts the job after the given delay, until more than maxFailures failures occur
// within one interval.
func FailureRateRestart(maxFailures uint32, interval, delay time.Duration) RestartStrategy {
	problem := errors.Join(notNegative("the interval of FailureRateRestart", interval), notNegative("the delay of FailureRateRestart", delay))
	return restartStrategy{job.FailureRate(maxFailures, interval, delay), problem}
}

// ExponentialDelay holds the options of [ExponentialDelayRestart]. They match Flink's restart-strategy.exponential-delay.
type ExponentialDelay struct {
	InitialBackoff    time.Duration
	MaxBackoff        time.Duration
	BackoffMultiplier float64
	// ResetBackoffThreshold is how long the job must run without a failure for the delay to return to InitialBackoff.
	ResetBackoffThreshold time.Duration
	// JitterFactor is the random variation of the delay, as a fraction of the delay.
	JitterFactor float64
	// AttemptsBeforeResetBackoff is the number of restarts after which the job fails; 0 means no limit.
	AttemptsBeforeResetBackoff uint32
}

// ExponentialDelayRestart returns a strategy that restarts the job after a delay which grows with each failure.
func ExponentialDelayRestart(d ExponentialDelay) RestartStrategy {
	problem := errors.Join(notNegative("ExponentialDelay.InitialBackoff", d.InitialBackoff), notNegative("ExponentialDelay.MaxBackoff", d.MaxBackoff),
		notNegative("ExponentialDelay.ResetBackoffThreshold", d.ResetBackoffThreshold))
	return restartStrategy{job.ExponentialDelay(config.ExponentialDelay{
		InitialBackoff: d.InitialBackoff, MaxBackoff: d.MaxBackoff, BackoffMultiplier: d.BackoffMultiplier,
		ResetBackoffThreshold: d.ResetBackoffThreshold, JitterFactor: d.JitterFactor, AttemptsBeforeReset: d.AttemptsBeforeResetBackoff,
	}), problem}
}

// notNegative rejects a negative duration. Durations are sent as unsigned numbers, in which -1 ms would mean forever.
func notNegative(what string, d time.Duration) error {
	if d < 0 {
		return fmt.Errorf("%s must not be negative, got %s", what, d)
	}
	return nil
}

// SetRestartStrategy sets how the job restarts after a failure. It overrides all restart-strategy.* keys. By default, a job with
// checkpoints restarts with an exponential delay, and a job without checkpoints restarts with a fixed delay and no limit.
func (e *StreamExecutionEnvironment) SetRestartStrategy(r RestartStrategy) {
	e.job.Restart = nil
	if r == nil {
		return
	}
	if rs, ok := r.(restartStrategy); ok {
		e.job.Problem(rs.problem)
	}
	e.job.Restart = r.restartStrategy()
}
