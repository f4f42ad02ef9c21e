package window

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// joinSide has the values of one input of an interval join. The newest ones may be held in memory, where each is linked to the previous
// value of its key. The tag of the key's entry is the number of the key's newest value.
type joinSide[V any] struct {
	*timeline[V]
	// `held` is nil if all values are in state.
	held *held[V]
}

// mostMisses is the number of held values that a search may pass in vain. Beyond that, the values move into state, which is sorted.
const mostMisses = 64

// `hold` keeps the value of the current record in memory, and reports whether it could. Values up to the time `expired` are not needed
// any more.
func (s *joinSide[V]) hold(at int64, v *V, expired int64) (bool, error) {
	if s.held == nil {
		return false, nil
	}
	e, err := s.values.Whole() // a spill cannot fetch it
	if err != nil {
		return false, err
	}
	s.held.discard(expired)
	number := s.held.add(at, e.Tag(), v)
	if number == 0 {
		return false, s.held.Spill() // values of equal time keep their order
	}
	e.SetTag(number)
	return true, nil
}

// `partners` returns the values with timestamps between `from` and `to`, inclusive, in order. The result is valid until the next call.
func (s *joinSide[V]) partners(from, to int64) ([]timed[V], error) {
	found, err := s.near(from, to)
	h := s.held
	if err != nil || h == nil {
		return found, err
	}
	e, err := s.values.Whole()
	if err != nil {
		return nil, err
	}
	stored, misses := len(found), 0
	for number := e.Tag(); number >= h.first; {
		value := h.value(number)
		number = value.link
		if from <= value.at && value.at <= to {
			found = append(found, timed[V]{at: value.at, v: value.v})
			h.unshare(&found[len(found)-1].v)
		} else {
			misses++
		}
	}
	s.found = found
	if len(found) > max(stored, 1) {
		slices.Reverse(found[stored:])
		slices.SortStableFunc(found, func(a, b timed[V]) int { return cmp.Compare(a.at, b.at) })
	}
	if misses > mostMisses {
		err = h.Spill()
	}
	return found, err
}

// expiredThrough returns the latest timestamp of the values that have expired, if they are kept for `span` after their timestamp.
func expiredThrough(dataTime, span int64) int64 {
	switch {
	case dataTime == chain.EndOfTime || dataTime == chain.BeginOfTime:
		return dataTime
	case span < 0:
		return Later(dataTime, -span)
	}
	return max(dataTime, chain.BeginOfTime+span) - span
}
