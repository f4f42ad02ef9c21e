package holdfast

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/engine/job"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// RestartStrategy says what follows the failure of a subtask.
type RestartStrategy interface {
	restartStrategy() *holdfastv1.RestartStrategy
}

type restartStrategy struct {
	p *holdfastv1.RestartStrategy
	// problem is told by Execute.
	problem error
}

func (r restartStrategy) restartStrategy() *holdfastv1.RestartStrategy { return r.p }

// NoRestart lets the first failure fail the job.
func NoRestart() RestartStrategy { return restartStrategy{p: job.NoRestart()} }

// FixedDelayRestart restarts at most attempts times, each after delay.
func FixedDelayRestart(attempts uint32, delay time.Duration) RestartStrategy {
	return restartStrategy{job.FixedDelay(attempts, delay), notNegative("the delay of FixedDelayRestart", delay)}
}

// FailureRateRestart restarts after delay until more than maxFailures failures
// fall into one interval.
func FailureRateRestart(maxFailures uint32, interval, delay time.Duration) RestartStrategy {
	problem := errors.Join(notNegative("the interval of FailureRateRestart", interval), notNegative("the delay of FailureRateRestart", delay))
	return restartStrategy{job.FailureRate(maxFailures, interval, delay), problem}
}

// ExponentialDelay are the options of Flink's restart-strategy.exponential-delay.
type ExponentialDelay struct {
	InitialBackoff    time.Duration
	MaxBackoff        time.Duration
	BackoffMultiplier float64
	// ResetBackoffThreshold: running this long without a failure sets the
	// backoff back.
	ResetBackoffThreshold time.Duration
	// JitterFactor is the share by which the backoff varies.
	JitterFactor float64
	// AttemptsBeforeResetBackoff fails the job after this many restarts; 0 means
	// never.
	AttemptsBeforeResetBackoff uint32
}

// ExponentialDelayRestart restarts after a delay that grows with each failure.
func ExponentialDelayRestart(d ExponentialDelay) RestartStrategy {
	problem := errors.Join(notNegative("ExponentialDelay.InitialBackoff", d.InitialBackoff), notNegative("ExponentialDelay.MaxBackoff", d.MaxBackoff),
		notNegative("ExponentialDelay.ResetBackoffThreshold", d.ResetBackoffThreshold))
	return restartStrategy{job.ExponentialDelay(config.ExponentialDelay{
		InitialBackoff: d.InitialBackoff, MaxBackoff: d.MaxBackoff, BackoffMultiplier: d.BackoffMultiplier,
		ResetBackoffThreshold: d.ResetBackoffThreshold, JitterFactor: d.JitterFactor, AttemptsBeforeReset: d.AttemptsBeforeResetBackoff,
	}), problem}
}

// notNegative guards what becomes an unsigned number, where -1 ms would be for
// ever.
func notNegative(what string, d time.Duration) error {
	if d < 0 {
		return fmt.Errorf("%s must not be negative, and is %s", what, d)
	}
	return nil
}

// SetRestartStrategy says what follows a failure; nothing of restart-strategy.*
// counts then. Without either the server decides: fixed delay without bound where
// checkpoints are disabled, else exponential delay.
func (e *StreamExecutionEnvironment) SetRestartStrategy(r RestartStrategy) {
	if e.job.Restart = nil; r == nil {
		return
	}
	if rs, ok := r.(restartStrategy); ok {
		e.job.Problem(rs.problem)
	}
	e.job.Restart = r.restartStrategy()
}
