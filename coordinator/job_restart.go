package coordinator

import (
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// failedAt holds the facts that a restart strategy needs about a failure.
type failedAt struct {
	nowMs int64
	// `jitter` is in [-1, 1), and is supplied by the command.
	jitter float64
	// backingOff is set if another subtask of the job is already waiting for its restart.
	backingOff bool
}

// nextRestart counts a failure and returns the delay in milliseconds before the subtask may restart. It returns false if the
// strategy allows no more restarts.
func nextRestart(j jobState, at failedAt) (delayMs uint64, ok bool) {
	r := j.Restart
	switch s := j.Spec.RestartStrategy.GetStrategy().(type) {
	case *holdfastv1.RestartStrategy_FixedDelay:
		r.LastFailureMs = at.nowMs
		if r.Attempts >= s.FixedDelay.Attempts {
			return 0, false
		}
		r.Attempts++
		return s.FixedDelay.DelayMs, true
	case *holdfastv1.RestartStrategy_ExponentialDelay:
		return exponentialDelay(r, s.ExponentialDelay, at)
	case *holdfastv1.RestartStrategy_FailureRate:
		return rateDelay(r, s.FailureRate, at.nowMs)
	}
	return 0, false
}

// rateDelay implements Flink's failure-rate strategy: too many failures within an interval end the job.
func rateDelay(r *internalv1.RestartState, s *holdfastv1.FailureRate, nowMs int64) (uint64, bool) {
	r.LastFailureMs = nowMs
	r.FailuresMs = append(r.FailuresMs, nowMs)
	if excess := len(r.FailuresMs) - int(s.MaxFailuresPerInterval) - 1; excess > 0 {
		r.FailuresMs = r.FailuresMs[excess:]
	}
	if len(r.FailuresMs) > int(s.MaxFailuresPerInterval) && nowMs-r.FailuresMs[0] <= int64(s.FailureRateIntervalMs) {
		return 0, false
	}
	r.Attempts++
	return s.DelayMs, true
}

// exponentialDelay implements the exponential-delay strategy of Flink 1.19. If a subtask fails while another one is waiting to
// restart, the two share that restart. Once the job has run for the reset threshold after a restart, the attempt count and the
// delay are reset.
func exponentialDelay(r *internalv1.RestartState, s *holdfastv1.ExponentialDelay, at failedAt) (uint64, bool) {
	// If the clock went backwards, the remaining wait is unknown.
	if at.backingOff && at.nowMs >= r.LastFailureMs && at.nowMs <= r.NotBeforeMs {
		return uint64(r.NotBeforeMs - at.nowMs), true
	}
	if r.LastFailureMs != 0 && at.nowMs-max(r.LastFailureMs, r.NotBeforeMs) >= int64(s.ResetBackoffThresholdMs) {
		r.Attempts = 0
	}
	r.LastFailureMs = at.nowMs
	if s.AttemptsBeforeResetBackoff > 0 && r.Attempts >= s.AttemptsBeforeResetBackoff {
		return 0, false
	}
	backoff := backoffOf(s, r.Attempts)
	r.Attempts++
	r.CurrentBackoffMs = uint64(min(backoff, float64(s.MaxBackoffMs)))
	delay := float64(backoff * float64(1+float64(at.jitter*s.JitterFactor)))
	return uint64(max(float64(s.InitialBackoffMs), min(delay, float64(s.MaxBackoffMs)))), true
}

// backoffOf returns initial * multiplier^attempts in milliseconds, capped at a value far above any maximum delay. It multiplies
// step by step, and the conversions keep the compiler from fusing operations, so that every architecture computes the same bits.
func backoffOf(s *holdfastv1.ExponentialDelay, attempts uint32) float64 {
	backoff := float64(s.InitialBackoffMs)
	for range attempts {
		if s.BackoffMultiplier <= 1 || backoff >= 1<<53 {
			break
		}
		backoff = float64(backoff * s.BackoffMultiplier)
	}
	return backoff
}
