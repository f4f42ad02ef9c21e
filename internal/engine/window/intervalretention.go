package window

import (
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// retention says how long one side of an interval join needs a value, in ms after the value's timestamp.
type retention struct {
	// wait is how long a partner may arrive. When the watermark ends it, an unmatched value is emitted.
	wait int64
	// keep is how long the value is stored, by data time. It is never shorter than wait.
	keep int64
	// Timers are set for multiples of step, so that values can share them.
	step int64
}

// expirySteps is the number of steps into which the interval of an inner join is divided.
const expirySteps = 8

func retentionOf(own, other bounds, strict, provisionalInputs bool) retention {
	r := retention{wait: own.upper, step: 1}
	if strict || provisionalInputs { // Flink keeps a value until its own time, and so long it may be withdrawn
		r.wait = max(own.upper, 0)
	}
	r.keep = r.wait
	if provisionalInputs && other.outer { // a waiting value that loses one partner must still find its others
		r.keep += max(other.upper, 0)
	}
	if !strict && !own.outer && !other.outer { // no result depends on the exact time of a timer
		r.step = max((own.upper-own.lower)/expirySteps, 1)
	}
	return r
}

func (r *retention) roundUp(at int64) int64 {
	if rest := floorMod(at, r.step); rest != 0 {
		return at + r.step - rest
	}
	return at
}

// expiredThrough returns the latest timestamp that is at least span before the given time.
func expiredThrough(time, span int64) int64 {
	switch {
	case time == chain.EndOfTime || time == chain.BeginOfTime:
		return time
	case span < 0:
		return Later(time, -span)
	}
	return max(time, chain.BeginOfTime+span) - span
}

// store puts a value into state and returns its number. It sets a timer for the value's expiry, unless the preceding value waits
// for the same timer.
func (s *intervalSide[V, P]) store(at int64, v V) (uint64, error) {
	n, before, err := s.values.appendAfter(at, 0, v)
	watermark := s.time.CurrentWatermark()
	if err != nil || before != chain.BeginOfTime && before+s.keep > watermark && s.roundUp(before+s.keep) >= at+s.keep {
		return n, err
	}
	return n, s.setTimer(at+s.keep, watermark)
}

// setTimer sets an event timer, or a data-time timer if event timers have already fired through its time.
func (s *intervalSide[V, P]) setTimer(at, firedThrough int64) error {
	at = s.roundUp(at)
	if at <= firedThrough && (!s.strict || s.time.DataTime() < s.time.CurrentWatermark()) {
		return s.time.Set(slot.DataTime, at, true)
	}
	return s.time.RegisterEventTimeTimer(at)
}

// expire discards the expired values, and sets the timers for the next ones. Most values already have a timer, unless they were
// kept for data time or the bounds have changed.
func (s *intervalSide[V, P]) expire(timer *provisional.Timer) error {
	if through := expiredThrough(min(timer.Time, s.time.DataTime()), s.keep); through > chain.BeginOfTime {
		if err := s.values.drop(chain.BeginOfTime, through); err != nil {
			return err
		}
	}
	firedThrough := timer.Time
	if timer.Domain == slot.DataTime {
		firedThrough = s.time.CurrentWatermark()
	}
	if s.outer && s.wait != s.keep {
		if err := s.setNextTimers(s.unmatched.first, s.wait, firedThrough); err != nil {
			return err
		}
	}
	return s.setNextTimers(s.values.first, s.keep, firedThrough)
}

// setNextTimers sets the first data-time timer and the first event timer for values that are due span after their timestamps.
func (s *intervalSide[V, P]) setNextTimers(first func(from int64) (int64, bool, error), span, firedThrough int64) error {
	from := int64(chain.BeginOfTime)
	for {
		at, found, err := first(from)
		if err == nil && found {
			err = s.setTimer(at+span, firedThrough)
		}
		if err != nil || !found || at+span > firedThrough || firedThrough == chain.EndOfTime {
			return err
		}
		from = firedThrough - span + 1
	}
}
