package rocksdb

import (
	"github.com/holdfast-io/holdfast/keyedstate"
)

// The type `unseen` decides which operations can be written without reading their key. Keys are hashed into slots. Each slot stores
// a few bytes of information that is true of every key in the slot.
type unseen struct {
	// `waiting` counts, for each slot, the operations that have been merged since one of the slot's keys was last read. A high
	// count forces a read. This keeps a key from accumulating many operands, all of which a lookup would have to apply.
	waiting []uint8
	lengths lengths
}

const (
	slots = 1 << 14
	// mostWaiting is how many merge operations a slot may accumulate before a read of one of its keys is forced.
	mostWaiting = 100
)

func slotOf(state uint32, hash uint64) uint64 {
	return (hash ^ uint64(state)*0x9e3779b97f4a7c15) % slots
}

// `plain` reports whether a state stores a PUT's value unchanged.
func plain(st *keyedstate.StateConfig) bool { return st.Kind == keyedstate.KindValue && st.TTLMs == 0 }

// findReads adds the keys that must be read to the overlay.
func (s *State) findReads(o *overlay, sections []keyedstate.Section) error {
	if err := s.tendLengths(); err != nil {
		return err
	}
	return s.eachOp(sections, func(p *pending) error {
		if p.op == keyedstate.OpDelete || p.op == keyedstate.OpPut && p.st.Kind == keyedstate.KindValue {
			return nil
		}
		if s.unseen.mustRead(p, int64(s.cfg.MaxValueBytes)) {
			o.want(p)
		}
		return nil
	})
}

// mustRead records an operation and reports whether its key must be read.
func (u *unseen) mustRead(p *pending, limit int64) bool {
	slot := slotOf(p.st.ID, p.hash)
	must := p.op == keyedstate.OpMapDelete // it may leave nothing
	if p.st.Kind != keyedstate.KindValue && !must {
		must = !u.lengths.grow(slot, p, limit)
	}
	if p.op != keyedstate.OpPut {
		if u.waiting == nil {
			u.waiting = make([]uint8, slots)
		}
		u.waiting[slot]++
		if u.waiting[slot] > mostWaiting {
			u.waiting[slot] = 0
			must = true
		}
	}
	return must
}
