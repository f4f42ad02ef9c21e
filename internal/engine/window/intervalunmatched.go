package window

import (
	"errors"
	"math"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/stamp"
)

// This file has the rules for an outer side of an interval join. A value without a partner is emitted as soon as the watermark ends
// its wait, and is withdrawn if a partner arrives after all.

// UnmatchedLeftState and UnmatchedRightState are the names of the states that list the values without a partner.
const (
	UnmatchedLeftState  = "unmatched"
	UnmatchedRightState = "unmatched-right"
)

// unmatchedPlace returns the place of the origin of a value's result without a partner.
func (s *intervalSide[V, P]) unmatchedPlace(at int64, n uint64) stamp.Place {
	return s.pairPlace(place{at, n}, place{0, math.MaxUint64})
}

// markUnmatched records that a value has no partner. If the watermark has already ended the value's wait and promptly is set, the
// value is emitted at the end of the batch.
func (s *intervalSide[V, P]) markUnmatched(at int64, n uint64, promptly bool) error {
	watermark := s.time.CurrentWatermark()
	switch err := errors.Join(s.unmatched.put(at, n, true), s.setTimer(at+s.wait, watermark)); {
	case err != nil || at+s.wait > watermark:
		return err
	case promptly:
		return provisional.Revise().Set(s.op)
	case s.strict:
		return nil
	}
	// The value's partner is probably in the same backlog. The value waits as long as a value at the current watermark would,
	// unless data time decides sooner.
	return s.time.RegisterEventTimeTimer(Later(watermark, max(s.upper, 1)))
}

// markMatched is called before values get a partner. It returns the indexes of those whose unmatched results it has withdrawn.
func (s *intervalSide[V, P]) markMatched(values []timed[V]) (indexes map[int]bool, _ error) {
	for i := range values {
		switch withdrawn, err := s.clearUnmatched(values[i].at, values[i].n); {
		case err != nil:
			return nil, err
		case !withdrawn:
		case indexes == nil:
			indexes = map[int]bool{i: true}
		default:
			indexes[i] = true
		}
	}
	return indexes, nil
}

// clearUnmatched removes a value's status as unmatched, and reports whether an emitted result had to be withdrawn.
func (s *intervalSide[V, P]) clearUnmatched(at int64, n uint64) (withdrawn bool, _ error) {
	if !s.results.CanWithdraw() || at+s.wait > s.time.CurrentWatermark() || s.endOf(at) <= s.op.Time.Passed {
		return false, s.unmatched.remove(at, n)
	}
	waits, err := s.unmatched.values.Contains(s.unmatched.key(at, n))
	if err != nil || waits {
		return false, errors.Join(err, s.unmatched.remove(at, n))
	}
	if matched, err := s.hasPartner(at); err != nil || matched {
		return false, err
	}
	s.results.Withdraw(s.unmatchedPlace(at, n), s.endOf(at))
	return true, nil
}

func (s *intervalSide[V, P]) hasPartner(at int64) (bool, error) {
	return s.other.values.has(s.partnerTimes(at))
}

// onPartnerRemoved marks a value as unmatched if it has lost its last partner.
func (s *intervalSide[V, P]) onPartnerRemoved(at int64, n uint64) error {
	if !s.outer {
		return nil
	}
	if matched, err := s.hasPartner(at); err != nil || matched {
		return err
	}
	return s.markUnmatched(at, n, true)
}

// emitUnmatched emits the values without a partner whose wait a timer ends.
func (s *intervalSide[V, P]) emitUnmatched(timer *provisional.Timer) error {
	reached := timer.Time
	if timer.Kind == provisional.RevisionTimer {
		reached = s.time.CurrentWatermark()
	}
	through := expiredThrough(reached, s.wait)
	places, err := s.unmatched.places(chain.BeginOfTime, through)
	if err == nil {
		err = s.unmatched.drop(chain.BeginOfTime, through)
	}
	for i := 0; err == nil && i < len(places); i++ {
		err = s.emitWithoutPartner(places[i], timer)
	}
	return err
}

func (s *intervalSide[V, P]) emitWithoutPartner(p place, timer *provisional.Timer) error {
	v, found, err := s.values.get(p)
	if err != nil || !found {
		return err
	}
	result := provisional.Result{Place: s.unmatchedPlace(p.at, p.n), Time: s.endOf(p.at), Reason: provisional.Due}
	if timer.Domain == slot.EventTime && result.Time <= s.op.Time.Passed {
		result.Time = max(result.Time, timer.Time) // if the interval has been shortened, the value's own time would be late downstream
	}
	s.current = v
	return s.emitCurrent(&result, nil)
}
