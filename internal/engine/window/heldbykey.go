package window

import (
	"cmp"
	"math"
	"slices"
)

// sideValues has the values of one input of an interval join. The newest ones may be held in memory, where each is linked to the previous
// value of its key. The tag of the key's entry is the number of the key's newest value.
type sideValues[V any] struct {
	*timeline[V]
	// `held` is nil if all values are in state.
	held *held[V]
}

// mostMisses is the number of held values that a search may pass in vain. Beyond that, the values move into state, which is sorted.
const mostMisses = 64

// `hold` keeps the value of the current record in memory, and reports whether it could. Values up to the time `expired` are not needed
// any more.
func (s *sideValues[V]) hold(at int64, v *V, expired int64) (bool, error) {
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
func (s *sideValues[V]) partners(from, to int64) ([]timed[V], error) {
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

// holdNewest lets the sides of an interval join hold values in memory where they can, and restores the packs of a checkpoint.
func holdNewest[L, R any](left *intervalSide[L, R], right *intervalSide[R, L]) error {
	packs, err := openPacks(left.op)
	if err != nil {
		return err
	}
	unpackInto(packs, left.values.timeline, left.storeHeld)
	unpackInto(packs, right.values.timeline, right.storeHeld)
	right.beginHolding(packs)
	left.beginHolding(packs)
	return nil
}

func (s *intervalSide[V, P]) beginHolding(packs *packStore) {
	// Stamps and unmatched values refer to the numbers that values have in state.
	if s.strict || s.inputs.Exist() || s.outer || s.other.outer && s.results.CanWithdraw() {
		return
	}
	s.values.held = newHeld(s.op, s.storeHeld)
	if s.values.held == nil {
		return
	}
	s.values.held.packIn(packs, s.values.timeline, func() place { return place{expiredThrough(s.time.DataTime(), s.keep), math.MaxUint64} })
	s.op.Runtime.AddHolder(s.values.held)
}

// storeHeld puts a held value of the current key into state, unless the value has expired.
func (s *intervalSide[V, P]) storeHeld(at int64, v V) error {
	if at <= expiredThrough(s.time.DataTime(), s.keep) {
		return nil
	}
	_, err := s.store(at, v)
	return err
}
