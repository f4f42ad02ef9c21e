package jobspec

import (
	"fmt"
	"math"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Flink's defaults (restart-strategy.*), in milliseconds. A job with neither a strategy nor checkpoints restarts without limit,
// whereas Flink would end the job at its first failure.
const (
	defaultFixedDelayMs      = 1_000
	defaultInitialBackoffMs  = 1_000
	defaultMaxBackoffMs      = 60_000
	defaultBackoffMultiplier = 1.5
	defaultResetThresholdMs  = 3_600_000
	defaultJitterFactor      = 0.1
	defaultFixedAttempts     = 1
	maxMultiplier            = 1000
	defaultRateFailures      = 1
	defaultRateIntervalMs    = 60_000
	defaultRateDelayMs       = 1_000
	maxRateFailures          = 1_000
	unboundedAttempts        = math.MaxUint32
)

// effectiveStrategy fills in the defaults of a restart strategy.
func effectiveStrategy(s *holdfastv1.RestartStrategy, checkpoints bool) *holdfastv1.RestartStrategy {
	switch {
	case s.GetStrategy() == nil && checkpoints:
		return exponential(&holdfastv1.ExponentialDelay{})
	case s.GetStrategy() == nil:
		return fixed(&holdfastv1.FixedDelay{Attempts: unboundedAttempts, DelayMs: defaultFixedDelayMs})
	case s.GetExponentialDelay() != nil:
		return exponential(s.GetExponentialDelay())
	case s.GetFixedDelay() != nil:
		return fixed(s.GetFixedDelay())
	case s.GetFailureRate() != nil:
		return failureRate(s.GetFailureRate())
	}
	return s
}

// HasDefaultRestarts reports whether a normalized specification has the restart strategy of a job that names none.
func HasDefaultRestarts(s *holdfastv1.JobSpec) bool {
	return proto.Equal(s.GetRestartStrategy(), effectiveStrategy(nil, s.GetCheckpoint().GetIntervalMs() > 0))
}

func fixed(f *holdfastv1.FixedDelay) *holdfastv1.RestartStrategy {
	f = &holdfastv1.FixedDelay{Attempts: f.Attempts, DelayMs: f.DelayMs}
	setDefault(&f.Attempts, defaultFixedAttempts)
	setDefault(&f.DelayMs, defaultFixedDelayMs)
	f.DelayMs = min(f.DelayMs, longestMs)
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FixedDelay{FixedDelay: f}}
}

func failureRate(r *holdfastv1.FailureRate) *holdfastv1.RestartStrategy {
	r = &holdfastv1.FailureRate{MaxFailuresPerInterval: r.MaxFailuresPerInterval, FailureRateIntervalMs: r.FailureRateIntervalMs, DelayMs: r.DelayMs}
	setDefault(&r.MaxFailuresPerInterval, defaultRateFailures)
	setDefault(&r.FailureRateIntervalMs, defaultRateIntervalMs)
	setDefault(&r.DelayMs, defaultRateDelayMs)
	r.FailureRateIntervalMs, r.DelayMs = min(r.FailureRateIntervalMs, longestMs), min(r.DelayMs, longestMs)
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FailureRate{FailureRate: r}}
}

func exponential(e *holdfastv1.ExponentialDelay) *holdfastv1.RestartStrategy {
	e = &holdfastv1.ExponentialDelay{
		InitialBackoffMs: e.InitialBackoffMs, MaxBackoffMs: e.MaxBackoffMs, BackoffMultiplier: e.BackoffMultiplier,
		ResetBackoffThresholdMs: e.ResetBackoffThresholdMs, JitterFactor: e.JitterFactor,
		AttemptsBeforeResetBackoff: e.AttemptsBeforeResetBackoff,
	}
	setDefault(&e.InitialBackoffMs, defaultInitialBackoffMs)
	setDefault(&e.MaxBackoffMs, defaultMaxBackoffMs)
	setDefault(&e.BackoffMultiplier, defaultBackoffMultiplier)
	setDefault(&e.ResetBackoffThresholdMs, defaultResetThresholdMs)
	setDefault(&e.JitterFactor, defaultJitterFactor)
	for _, ms := range []*uint64{&e.InitialBackoffMs, &e.MaxBackoffMs, &e.ResetBackoffThresholdMs} {
		*ms = min(*ms, longestMs)
	}
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_ExponentialDelay{ExponentialDelay: e}}
}

// checkStrategy validates an exponential-delay strategy. The comparisons are written so that NaN is rejected.
func checkStrategy(x *holdfastv1.ExponentialDelay) *holdfastv1.Error {
	if x == nil || x.BackoffMultiplier >= 1 && x.BackoffMultiplier <= maxMultiplier &&
		x.JitterFactor >= 0 && x.JitterFactor <= 1 && x.MaxBackoffMs >= x.InitialBackoffMs {
		return nil
	}
	return invalid("restart_strategy", fmt.Sprintf("exponential-delay needs a multiplier from 1 to %d, a jitter factor from 0 to 1, and a maximal backoff not below the initial one", maxMultiplier))
}
