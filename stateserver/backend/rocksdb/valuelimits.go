package rocksdb

import (
	"github.com/holdfast-io/holdfast/keyedstate"
)

// `size` tracks the size of a state that has a size limit. Far below the limit, the tracked size is only an upper bound: every
// operation counts as a new key, so no reads are needed. When that bound reaches the limit, the state's actual size is counted. The
// tracked size then stays exact, at the cost of a read for each operation, until the state is far below the limit again.
type size struct {
	bytes   int64
	exact   bool
	unknown bool // set after a restore: the state must be counted first
}

// admit refuses sections that would leave a state above its limit, as package keyed does. After a refusal nothing has changed,
// except that expired entries may have been removed.
func (s *State) admit(sections []keyedstate.Section, nowMs int64) error {
	if !s.limited {
		return nil
	}
	s.next = append(s.next[:0], s.sizes...)
	swept := false
	for i := range s.cfg.States {
		if s.cfg.States[i].MaxBytes <= 0 || s.check.Bound(i) == 0 {
			continue
		}
		did, err := s.admitState(i, sections, nowMs)
		if err != nil {
			return err
		}
		swept = swept || did
	}
	copy(s.sizes, s.next)
	if swept { // that took the batch
		return s.do("read", func() error { return s.build(sections, nowMs) })
	}
	return nil
}

// admitState is like `admit` for a single state. Expired entries do not count towards the state's size.
func (s *State) admitState(i int, sections []keyedstate.Section, nowMs int64) (swept bool, err error) {
	st, z := &s.cfg.States[i], &s.next[i]
	for {
		if err := s.measure(z, i, s.check.Bound(i)); err != nil {
			return swept, err
		}
		if !z.exact {
			z.bytes += s.check.Bound(i)
			return swept, nil
		}
		grown, err := s.growth(i, sections, nowMs)
		if err != nil {
			return swept, err
		}
		if z.bytes+grown <= st.MaxBytes {
			z.bytes += grown
			return swept, nil
		}
		if swept || st.TTLMs == 0 {
			return swept, &keyedstate.StateTooLargeError{StateID: st.ID, Bytes: z.bytes + grown, Limit: st.MaxBytes}
		}
		if err := s.sweepAll(i, nowMs); err != nil {
			return swept, err
		}
		swept, *z = true, size{unknown: true}
		s.sizes[i] = *z
	}
}

// measure makes z exact if the bound could reach the limit, and stops exact tracking when the size is far below the limit.
func (s *State) measure(z *size, state int, bound int64) error {
	st := &s.cfg.States[state]
	if z.exact {
		z.exact = z.bytes+bound > st.MaxBytes/2
		return nil
	}
	if !z.unknown && z.bytes+bound <= st.MaxBytes {
		return nil
	}
	return s.do("count", func() error {
		live, _, err := s.layout.count(state, noLimit)
		*z = size{bytes: live.bytes, exact: live.bytes+bound > st.MaxBytes/2}
		return err
	})
}

// `growth` returns the number of bytes that the sections add to the state at the given index.
func (s *State) growth(state int, sections []keyedstate.Section, nowMs int64) (grown int64, err error) {
	err = s.do("read", func() error {
		o := overlay{s: s, nowMs: nowMs}
		return s.eachOp(sections, func(p *pending) error {
			if p.state != state {
				return nil
			}
			o.want(p)
			n, err := o.apply(p, o.find(p))
			grown += n
			return err
		})
	})
	return grown, err
}
