package window

import (
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/stamp"
)

// intervalSide is one input of an interval join. Its values have the type V, and their partners the type P. A provisional value is
// stored with the other values.
type intervalSide[V, P any] struct {
	intervalContext
	bounds
	retention
	// index is leftSide or rightSide.
	index  byte
	other  *intervalSide[P, V]
	values sideValues[V]
	// unmatched has the places of the values that have no partner and are not emitted yet. It is nil unless the side is outer.
	unmatched *timeline[bool]
	// current is the value of the current record or unmatched result. The join's function gets it by pointer.
	current timed[V]
	// emit calls the join's function. The partner is nil for an unmatched value.
	emit func(v *V, partner *P) error
}

// bounds are the program's settings for one side.
type bounds struct {
	// A partner's timestamp minus a value's timestamp is between lower and upper, inclusive.
	lower, upper int64
	// outer is set if a value without a partner is emitted too.
	outer bool
}

func (s *intervalSide[V, P]) declare(op *chain.Operator, values, unmatched string) (err error) {
	if s.outer {
		if s.unmatched, err = timelineOf[bool](op, unmatched); err != nil {
			return err
		}
	}
	s.values.timeline, err = timelineOf[V](op, values)
	return err
}

func (s *intervalSide[V, P]) connect(shared intervalContext, other *intervalSide[P, V]) {
	s.intervalContext, s.other = shared, other
	s.retention = retentionOf(s.bounds, other.bounds, s.strict, s.inputs.Expected())
}

// take handles the current record.
func (s *intervalSide[V, P]) take() error {
	if !s.outer && s.op.HasNullKey() {
		return nil
	}
	at := s.time.Timestamp()
	s.current.at, s.current.n = at, 0
	s.results.Begin()
	a, err := s.inputs.Admit(at)
	switch {
	case err != nil || a.Outdated:
		return err
	case a.Late || s.isLate(at):
		provisional.Late(s.op, "", s.values.name, s.current.v)
		return nil
	}
	if err := s.removeInputs(a.Replaced); err != nil {
		return err
	}
	if err := s.joinCurrent(&a); err != nil {
		return err
	}
	return s.results.End()
}

// isLate reports whether data time has passed both a value and its interval. Strict time drops all older values, as Flink does.
func (s *intervalSide[V, P]) isLate(at int64) bool {
	if s.strict {
		return at < s.time.DataTime()
	}
	return s.endOf(at) <= s.time.DataTime()
}

// endOf returns the end of a value's interval, or the value's timestamp if that is later.
func (b *bounds) endOf(at int64) int64 { return at + max(b.upper, 0) }

// partnerTimes returns the inclusive range of the timestamps of a value's partners. The range is empty for the null key.
func (s *intervalSide[V, P]) partnerTimes(at int64) (from, to int64) {
	if s.op.HasNullKey() {
		return chain.EndOfTime, chain.BeginOfTime
	}
	return at + s.lower, at + s.upper
}

// joinCurrent emits the pairs of the current value, and stores the value if more partners may arrive.
func (s *intervalSide[V, P]) joinCurrent(a *provisional.Admission) error {
	v := &s.current
	partners, err := s.other.values.partners(s.partnerTimes(v.at))
	if err != nil {
		return err
	}
	var replaces map[int]bool
	if s.other.outer {
		if replaces, err = s.other.markMatched(partners); err != nil {
			return err
		}
	}
	switch unmatched := s.outer && len(partners) == 0; {
	case s.strict || a.Provisional || v.at+s.wait > s.time.DataTime():
		err = s.storeCurrent(a, unmatched)
	case unmatched:
		err = s.emitCurrent(&provisional.Result{Place: s.unmatchedPlace(v.at, s.op.Runtime.NextNumber()), Time: v.at, Reason: provisional.Certain}, nil)
	case replaces != nil:
		v.n = s.op.Runtime.NextNumber() // its pairs get stamps, whose origins must differ from those of other values with the same time
	}
	for i := 0; err == nil && i < len(partners); i++ {
		err = s.emitPair(&partners[i], replaces != nil && replaces[i])
	}
	return err
}

// storeCurrent stores the current value, and gives it a number.
func (s *intervalSide[V, P]) storeCurrent(a *provisional.Admission, unmatched bool) error {
	v := &s.current
	held, err := s.values.hold(v.at, &v.v, expiredThrough(s.time.DataTime(), s.keep))
	if held || err != nil {
		return err
	}
	if unmatched && s.wait == s.keep { // markUnmatched sets the timer
		v.n, err = s.values.append(v.at, 0, v.v)
	} else {
		v.n, err = s.store(v.at, v.v)
	}
	if err == nil && a.Provisional {
		err = s.inputs.Keep(a, storedAt(s.index, v.n))
	}
	if err == nil && unmatched {
		err = s.markUnmatched(v.at, v.n, a.Provisional)
	}
	return err
}

// emitPair joins the current value with a partner. A pair that replaces a withdrawn result has a stamp too, so that a sink can put
// the two in order.
func (s *intervalSide[V, P]) emitPair(partner *timed[P], replaces bool) error {
	v := &s.current
	result := provisional.Result{Time: max(v.at, partner.at), Reason: provisional.Certain, Revision: s.op.Task.Label().IsRevision()}
	if s.results.CanWithdraw() {
		result.Place = s.pairPlace(place{v.at, v.n}, place{partner.at, partner.n})
		mayChange, err := s.inputs.Any()
		if err != nil {
			return err
		}
		if replaces || result.Revision || mayChange && result.Time > s.time.DataTime() {
			result.Reason = provisional.Derived
		}
	}
	return s.emitCurrent(&result, &partner.v)
}

func (s *intervalSide[V, P]) emitCurrent(result *provisional.Result, partner *P) error {
	return s.results.Emit(result, func() error { return s.emit(&s.current.v, partner) })
}

// pairPlace returns the place of a pair's origin, which names the left value first.
func (s *intervalSide[V, P]) pairPlace(v, partner place) stamp.Place {
	if s.index == rightSide {
		v, partner = partner, v
	}
	return stamp.Place{v.at, int64(v.n), partner.at, int64(partner.n)}
}

// removeInputs removes withdrawn values, which may belong to either side.
func (s *intervalSide[V, P]) removeInputs(inputs []provisional.Input) (err error) {
	for i := 0; err == nil && i < len(inputs); i++ {
		if side, n := placeOf(inputs[i]); side == s.index {
			err = s.remove(inputs[i].Time, n)
		} else {
			err = s.other.remove(inputs[i].Time, n)
		}
	}
	return err
}

// remove removes a withdrawn value, and withdraws its results.
func (s *intervalSide[V, P]) remove(at int64, n uint64) error {
	if s.outer {
		if _, err := s.clearUnmatched(at, n); err != nil {
			return err
		}
	}
	if err := s.values.remove(at, n); err != nil {
		return err
	}
	from, to := s.partnerTimes(at)
	return s.other.values.each(from, to, func(partnerAt int64, partner uint64) error {
		s.results.Withdraw(s.pairPlace(place{at, n}, place{partnerAt, partner}), max(at, partnerAt))
		return s.other.onPartnerRemoved(partnerAt, partner)
	})
}

// onTimer emits the unmatched values that are due, and then discards the expired values.
func (s *intervalSide[V, P]) onTimer(timer *provisional.Timer) error {
	if s.outer {
		if err := s.emitUnmatched(timer); err != nil {
			return err
		}
	}
	if timer.Kind == provisional.RevisionTimer {
		return nil
	}
	return s.expire(timer)
}
