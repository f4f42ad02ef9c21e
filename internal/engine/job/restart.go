package job

import (
	"math"
	"time"

	"github.com/holdfast-io/holdfast/internal/config"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// restartStrategy returns the program's strategy, or else the configured one, or else nil, which leaves the choice to the server.
// Call restartStrategy when the whole program is known, because the default strategy depends on the checkpoints.
func (e *Environment) restartStrategy() *holdfastv1.RestartStrategy {
	if e.Restart != nil {
		return e.Restart
	}
	switch e.defaults.job.Restart.Type {
	case "none":
		return NoRestart()
	case "fixed-delay":
		return e.defaults.fixedDelay(e.defaults.job.Restart.FixedDelay.Attempts)
	case "exponential-delay":
		return ExponentialDelay(e.defaults.job.Restart.ExponentialDelay)
	case "failure-rate":
		x := e.defaults.job.Restart.FailureRate
		return FailureRate(x.MaxFailures, x.Interval, x.Delay)
	default:
		return e.defaults.unnamedStrategy(e.Checkpoint.GetIntervalMs() > 0)
	}
}

// unnamedStrategy returns the default strategy if any of its options are set.
func (d defaults) unnamedStrategy(checkpoints bool) *holdfastv1.RestartStrategy {
	switch {
	case checkpoints && d.setAny("restart-strategy.exponential-delay."):
		return ExponentialDelay(d.job.Restart.ExponentialDelay)
	case !checkpoints && d.set("restart-strategy.fixed-delay.attempts"):
		return d.fixedDelay(d.job.Restart.FixedDelay.Attempts)
	case !checkpoints && d.set("restart-strategy.fixed-delay.delay"):
		// If no strategy is named, the number of restarts is unlimited, unlike in Flink.
		return d.fixedDelay(math.MaxUint32)
	}
	return nil
}

func (d defaults) setAny(family string) bool {
	for _, option := range []string{"initial-backoff", "max-backoff", "backoff-multiplier", "reset-backoff-threshold", "jitter-factor", "attempts-before-reset-backoff"} {
		if d.set(family + option) {
			return true
		}
	}
	return false
}

func (d defaults) fixedDelay(attempts uint32) *holdfastv1.RestartStrategy {
	if attempts == 0 {
		return NoRestart()
	}
	return FixedDelay(attempts, d.job.Restart.FixedDelay.Delay)
}

// NoRestart returns the strategy that fails the job at its first failure.
func NoRestart() *holdfastv1.RestartStrategy {
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_None{None: &holdfastv1.NoRestart{}}}
}

// FixedDelay returns the strategy that restarts at most the given number of times, each time after the given delay.
func FixedDelay(attempts uint32, delay time.Duration) *holdfastv1.RestartStrategy {
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FixedDelay{FixedDelay: &holdfastv1.FixedDelay{
		Attempts: attempts, DelayMs: milliseconds(delay),
	}}}
}

// FailureRate returns the strategy that restarts after the given delay, until one interval has more than maxFailures failures.
func FailureRate(maxFailures uint32, interval, delay time.Duration) *holdfastv1.RestartStrategy {
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FailureRate{FailureRate: &holdfastv1.FailureRate{
		MaxFailuresPerInterval: maxFailures, FailureRateIntervalMs: milliseconds(interval), DelayMs: milliseconds(delay),
	}}}
}

// ExponentialDelay returns the strategy whose delay grows with each failure.
func ExponentialDelay(d config.ExponentialDelay) *holdfastv1.RestartStrategy {
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_ExponentialDelay{ExponentialDelay: &holdfastv1.ExponentialDelay{
		InitialBackoffMs: milliseconds(d.InitialBackoff), MaxBackoffMs: milliseconds(d.MaxBackoff), BackoffMultiplier: d.BackoffMultiplier,
		ResetBackoffThresholdMs: milliseconds(d.ResetBackoffThreshold), JitterFactor: d.JitterFactor, AttemptsBeforeResetBackoff: d.AttemptsBeforeReset,
	}}}
}
