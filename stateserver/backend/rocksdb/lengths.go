package rocksdb

import (
	"context"
	"errors"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// `lengths` holds an upper bound for the length of every list and map, so that most lists and maps can grow without being read.
// Keys fall into slots by their hash, and a slot has one bound for all its keys. Operations only raise the bounds; a survey of the
// tree lowers the bounds again.
type lengths struct {
	// `bounds` holds each slot's bound in bytes. Nil means that all bounds are 0.
	bounds []uint32
	// `unknown` is set while the bounds are invalid, because the tree was restored or loaded.
	unknown bool
	// readsLeft is how many more reads may be forced by bounds that are too high. When it reaches zero, the next survey begins.
	readsLeft int64
	survey    *survey // nil if none is running
}

// `survey` is a background scan that finds the longest list or map in each slot.
type survey struct {
	// `grown` holds, for each slot, how much its values may have grown since the survey began.
	grown  []uint32
	cancel context.CancelFunc
	done   chan struct{} // closed when the fields below are set

	longest []uint32
	read    amount
	err     error
}

const (
	// leastReads is the minimum number of forced reads between two surveys.
	leastReads = 1 << 15
	// These constants express the cost of one read: in the time that a read takes, a survey scans about entriesPerRead entries or
	// bytesPerRead bytes. The constants are used to space out the surveys of a large state, so that the surveys cost less than the
	// reads that trigger them.
	entriesPerRead, bytesPerRead = 8, 4 << 10
)

// `grow` records how a PUT, APPEND or MAP_PUT may change a value's length. It reports whether the result is certain to be within
// the limit.
func (l *lengths) grow(slot uint64, p *pending, limit int64) bool {
	if l.bounds == nil {
		l.bounds = make([]uint32, slots)
	}
	n := mayGrow(p.st, p.operand)
	raise := func(bound *uint32) {
		if p.op == keyedstate.OpPut {
			*bound = uint32(min(max(int64(*bound), n), limit))
		} else {
			*bound = uint32(min(int64(*bound)+n, limit))
		}
	}
	// The length of a PUT was checked with the batch.
	fits := p.op == keyedstate.OpPut || !l.unknown && int64(l.bounds[slot])+n <= limit
	raise(&l.bounds[slot])
	if l.survey != nil {
		raise(&l.survey.grown[slot])
	}
	if !fits {
		l.readsLeft--
	}
	return fits
}

// mayGrow returns the maximum number of bytes that an operand can add to a stored value. Each element or entry takes at least 4
// bytes of the operand and, if the state has a TTL, gains a timestamp of 8 bytes.
func mayGrow(st *keyedstate.StateConfig, operand []byte) int64 {
	if st.TTLMs > 0 {
		return 3 * int64(len(operand))
	}
	return int64(len(operand))
}

// tendLengths applies the result of a finished survey, or begins a survey that is due. It runs between batches.
func (s *State) tendLengths() error {
	l := &s.unseen.lengths
	if l.survey == nil {
		if l.readsLeft < 0 {
			s.beginSurvey()
		}
		return nil
	}
	select {
	case <-l.survey.done:
	default:
		return nil
	}
	v := l.survey
	l.survey = nil
	if errors.Is(v.err, errObsolete) {
		return nil // the next batch begins another survey
	}
	if v.err != nil {
		return v.err
	}
	for i, n := range v.longest {
		v.longest[i] = uint32(min(int64(n)+int64(v.grown[i]), int64(s.cfg.MaxValueBytes)))
	}
	*l = lengths{bounds: v.longest, readsLeft: max(leastReads, v.read.entries/entriesPerRead+v.read.bytes/bytesPerRead)}
	return nil
}

// beginSurvey begins a survey of the trees. The survey may see later changes too, which only makes the resulting bounds higher than
// necessary.
func (s *State) beginSurvey() {
	ctx, cancel := context.WithCancel(context.Background())
	v := &survey{grown: make([]uint32, slots), longest: make([]uint32, slots), cancel: cancel, done: make(chan struct{})}
	s.unseen.lengths.survey = v
	spans := s.layout
	go func() {
		defer close(v.done)
		defer cancel()
		v.err = guarded(s.fail, func() error { return v.run(ctx, spans, s.cfg.States) })
	}()
}

// run reads all lists and maps.
func (v *survey) run(ctx context.Context, spans layout, states []keyedstate.StateConfig) error {
	for i := range states {
		if states[i].Kind == keyedstate.KindValue {
			continue
		}
		c := spans.from(i, nil)
		for ctx.Err() == nil && c.next() {
			slot := slotOf(states[i].ID, keyedstate.HashKey(c.userKey()))
			v.longest[slot] = max(v.longest[slot], uint32(len(c.value)))
			v.read.entries++
			v.read.bytes += int64(len(c.value))
		}
		if err := errors.Join(c.close(), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// forget ends a survey and drops all bounds, because the contents of the tree are replaced.
func (l *lengths) forget() {
	if l.survey != nil {
		l.survey.cancel()
		<-l.survey.done
	}
	*l = lengths{unknown: true}
}
