package workingcopy

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Seal separates all unflushed changes from later changes. The separation lasts until the sealed changes are all in frames. If an
// older seal is unfinished, Seal merges that seal into the new seal (rules 6.1 and 6.5). Unless seals are merged, the cost depends
// only on the number of tables, not on the number of entries.
func (s *Store) Seal() {
	for _, t := range s.tables {
		if len(t.sealed) == 0 {
			t.sealed, t.dirty = t.dirty, t.sealed
			continue
		}
		t.sealed = append(t.sealed, t.dirty...)
		t.dirty = clearList(t.dirty)
	}
	for _, t := range s.timers {
		t.sealed = t.end()
	}
	s.dropOld()
	s.sealedGen = s.gen
	s.gen++
}

// Dissolve turns the changes of an unfinished seal back into ordinary changes (rule 6.6).
func (s *Store) Dissolve() {
	for _, t := range s.tables {
		t.dirty = append(t.dirty, t.sealed...)
		t.sealed = clearList(t.sealed)
	}
	s.dropOld()
	s.sealedGen = 0
}

// dropOld discards each sealed value of an unfinished seal that a newer value will replace. For an entry with a detail, dropOld
// merges the sealed change with the newer change instead, because the newer operations do not include the effect of the older
// operations.
func (s *Store) dropOld() {
	if s.sealedGen == 0 {
		return
	}
	for _, t := range s.tables {
		for _, list := range [][]*line{t.sealed, t.dirty} {
			for _, l := range list {
				Entry{l, t}.joinOld()
			}
		}
	}
}

// SealDone reports whether all sealed changes are in frames.
func (s *Store) SealDone() bool {
	for _, t := range s.tables {
		if len(t.sealed) > 0 {
			return false
		}
	}
	return !slices.ContainsFunc(s.timers, func(t *Timers) bool { return t.framed < t.sealed })
}

// EndSeal allows newer changes to be flushed, once CheckpointReady has been queued after the sealed ones.
func (s *Store) EndSeal() { s.sealedGen = 0 }

// Dirty reports whether any change is not yet in a frame.
func (s *Store) Dirty() bool { return s.pendingCount > 0 }

// Pending returns the approximate number of changes that are not yet in a frame; some may be counted twice.
func (s *Store) Pending() int { return s.pendingCount }

// Frame is the content of one flush.
type Frame struct {
	Sections []*holdfastv1.FlushSection
	// Bytes is the total size of the keys and values.
	Bytes int
	// Taken is the amount by which this frame has reduced Pending.
	Taken int
}

// opOverheadBytes is the overhead of an operation in a flush, in addition to its key and value (docs/internals/protocol.md, section 10).
const opOverheadBytes = 6

// NextFrame builds the frame with number seq from unflushed changes. The frame holds at least one change, and otherwise at most
// maxBytes, including overhead. NextFrame returns nil if there is no change to take. While a seal is unfinished, NextFrame takes
// only sealed changes.
func (s *Store) NextFrame(seq uint64, maxBytes int) *Frame {
	f := frameBuilder{store: s, seq: seq, maxBytes: maxBytes}
	for _, t := range s.tables {
		list := &t.dirty
		if s.sealedGen != 0 {
			list = &t.sealed
		}
		taken := 0
		f.listed = len(*list)
		for i, l := range *list {
			if i%warmKeys == 0 {
				t.touchChanged((*list)[i:min(i+warmKeys, len(*list))])
			}
			if !f.take(Entry{l, t}) {
				break
			}
			taken++
		}
		s.pendingCount -= taken
		f.frame.Taken += taken
		if taken < len(*list) {
			*list = (*list)[taken:]
			break
		}
		*list = clearList(*list)
	}
	for _, t := range s.timers {
		if !f.takeTimers(t) {
			break
		}
	}
	if f.frame.Bytes == 0 && len(f.frame.Sections) == 0 {
		return nil
	}
	return &f.frame
}

type frameBuilder struct {
	store    *Store
	seq      uint64
	maxBytes int
	frame    Frame
	listed   int // number of entries of the current table
	sections map[sectionKey]*holdfastv1.FlushSection
	lastKey  sectionKey
	last     *holdfastv1.FlushSection
}

type sectionKey struct {
	id, group uint32
}

// `take` adds the entry's change to the frame, and returns false if the frame is full. If an entry is listed twice, `take` adds
// nothing the second time.
func (f *frameBuilder) take(e Entry) bool {
	s := f.store
	newest := s.sealedGen == 0 || e.gen <= s.sealedGen
	if newest && e.gen == 0 || !newest && e.aside == 0 {
		return true
	}
	if e.table.rules != nil {
		return f.takeChange(e, newest)
	}
	value, found := e.Value()
	if !newest {
		value, found = sealedOf(e)
	}
	if len(value) > pieceBytes {
		if !f.takePieces(e, value) {
			return false
		}
	} else {
		size := e.keySize() + len(value) + opOverheadBytes
		if len(f.frame.Sections) > 0 && f.frame.Bytes+size > f.maxBytes {
			return false
		}
		f.add(e, value, found)
		f.frame.Bytes += size
	}
	e.seq = f.seq
	if newest {
		s.unflushed -= e.cost()
		s.forgetResent(e.line)
		e.gen = 0
	}
	e.takeOld()
	return true
}

// pieceBytes is the largest value that is sent in one piece. Every host accepts this size.
const pieceBytes = 128 << 10

// takePieces adds as much of a large value as fits, and returns false if a part remains.
func (f *frameBuilder) takePieces(e Entry, value []byte) bool {
	s := f.store
	for at := s.sent[e.line]; at < len(value); {
		op, piece := statevalue.OpAppend, value[at:min(at+pieceBytes, len(value))]
		if at == 0 {
			op = statevalue.OpPut
		}
		size := e.keySize() + len(piece) + opOverheadBytes
		if len(f.frame.Sections) > 0 && f.frame.Bytes+size > f.maxBytes {
			return false
		}
		f.addOp(e, op, piece)
		f.frame.Bytes += size
		e.seq = f.seq
		at += len(piece)
		if s.sent == nil {
			s.sent = map[*line]int{}
		}
		s.sent[e.line] = at
	}
	delete(s.sent, e.line)
	return true
}

// takeChange is like `take`, for an entry with a detail. The entry's operations may be split over two consecutive frames. Nothing
// is sent while a Get for the entry is pending, because the answer might or might not include the change.
func (f *frameBuilder) takeChange(e Entry, newest bool) bool {
	if e.loading {
		return false
	}
	d := e.detail()
	c := &d.pending
	if newest {
		e.simplify()
	} else {
		c = sealedChange(e)
	}
	for done := c.op == 0; !done; {
		op, operand := c.next(e.table.rules.State.Kind)
		size := e.keySize() + len(operand) + opOverheadBytes
		if len(f.frame.Sections) > 0 && f.frame.Bytes+size > f.maxBytes {
			e.settle()
			return false
		}
		f.addOp(e, op, operand)
		f.frame.Bytes += size
		e.seq = f.seq
		done = c.taken(e.table.rules.State.Kind, op, operand)
	}
	if newest {
		f.store.unflushed -= d.cost
		e.gen, d.cost = 0, 0
	} else {
		e.takeOld()
	}
	e.settle()
	return true
}

func (f *frameBuilder) add(e Entry, value []byte, found bool) {
	op := holdfastv1.FlushOp_FLUSH_OP_PUT
	if !found {
		op = holdfastv1.FlushOp_FLUSH_OP_DELETE
	}
	f.addOp(e, byte(op), value)
}

func (f *frameBuilder) addOp(e Entry, op byte, value []byte) {
	f.addColumns(sectionKey{e.table.id, e.group}, op, e.KeyBytes(), value)
}

// addColumns adds an operation on a key to the section of a state.
func (f *frameBuilder) addColumns(to sectionKey, op byte, key, value []byte) {
	sec := f.section(to)
	if len(sec.Ops) == 0 && !f.store.coPartitioned {
		// Reserve space as if all entries had the size of the first, so that columns are not copied as they grow. Co-partitioned
		// frames have many small sections.
		n := min(f.listed, f.maxBytes/(len(key)+len(value)+opOverheadBytes)+1)
		sec.Ops, sec.KeyLengths, sec.ValueLengths = make([]byte, 0, n), make([]uint32, 0, n), make([]uint32, 0, n)
		sec.Keys, sec.Values = make([]byte, 0, n*len(key)), make([]byte, 0, n*len(value))
	}
	if size := len(sec.Values) + len(value); size > cap(sec.Values) && size > f.maxBytes/4 && !f.store.coPartitioned {
		sec.Values = slices.Grow(sec.Values, max(f.maxBytes-f.frame.Bytes, 0))
	}
	sec.Ops = append(sec.Ops, op)
	sec.KeyLengths = append(sec.KeyLengths, uint32(len(key)))
	sec.Keys = append(sec.Keys, key...)
	sec.ValueLengths = append(sec.ValueLengths, uint32(len(value)))
	sec.Values = append(sec.Values, value...)
}

func (f *frameBuilder) section(k sectionKey) *holdfastv1.FlushSection {
	if f.last != nil && f.lastKey == k {
		return f.last
	}
	sec := f.sections[k]
	if sec == nil {
		sec = &holdfastv1.FlushSection{StateId: k.id}
		if f.store.coPartitioned {
			sec.KeyGroup = new(k.group)
		}
		if f.sections == nil {
			f.sections = map[sectionKey]*holdfastv1.FlushSection{}
		}
		f.sections[k] = sec
		f.frame.Sections = append(f.frame.Sections, sec)
	}
	f.lastKey, f.last = k, sec
	return sec
}

// joinOld discards the entry's sealed value. For an entry with a detail, it merges the sealed change into the newer change.
func (e Entry) joinOld() {
	d := e.detail()
	if e.aside == 0 || d == nil {
		e.takeOld()
		return
	}
	both := *e.table.asides.at(e.aside).change
	both.follow(e.table.rules.State, &d.pending)
	d.pending = both
	e.takeOld()
	e.settle()
}

// clearList empties a list without keeping its entries alive.
func clearList(list []*line) []*line {
	clear(list)
	return list[:0]
}

// sealedOf returns the value that belongs to the checkpoint, for an entry that has changed since the cut (rule 6.2).
func sealedOf(e Entry) (value []byte, found bool) {
	old := e.table.asides.at(e.aside)
	return old.value, old.found
}

// sealedChange is like sealedOf, for an entry with a detail.
func sealedChange(e Entry) *change { return e.table.asides.at(e.aside).change }
