package workingcopy

import "github.com/holdfast-io/holdfast/internal/statevalue"

// A `journal` records the previous state of each entry for every change since Begin, in the order of the changes.
type journal struct {
	changes []before
	timers  []timerBefore
	bytes   []byte // the previous values, concatenated
}

// `before` describes an entry as it was before a change.
type before struct {
	entry Entry
	found bool
	// `value` locates the previous value in the journal's bytes, and `operand` locates the operand of the pending change.
	value, operand span
	// `detail` is a shallow copy of the entry's detail. The copy shares bytes and maps with the original, so changes to the bytes
	// and maps have to be undone separately.
	detail detail
	// `key` is the map key that changed, if only one did. Saving just that key avoids copying a large map.
	key           []byte
	cell, pending cell
}

type span struct{ from, to int }

// Begin starts recording changes for Undo, until the next Begin. A store on which Begin is never called records nothing.
func (s *Store) Begin() {
	if s.journal == nil {
		s.journal = &journal{}
	}
	j := s.journal
	clear(j.changes)
	clear(j.timers)
	j.changes, j.timers, j.bytes = j.changes[:0], j.timers[:0], j.bytes[:0]
}

// Mark is a point after Begin to which UndoTo can return. The zero value is Begin itself.
type Mark struct{ changes, timers int }

// Mark returns the current point. Begin must have been called.
func (s *Store) Mark() Mark { return Mark{len(s.journal.changes), len(s.journal.timers)} }

// Undo restores every entry to the value that it had at Begin.
func (s *Store) Undo() { s.UndoTo(Mark{}) }

// UndoTo restores every entry to the value that it had at mark m. No frame may be taken between the mark and this call. An entry
// that was changed stays dirty, so the next flush writes the entry's value again.
func (s *Store) UndoTo(m Mark) {
	j := s.journal
	s.journal = nil
	for i := len(j.changes) - 1; i >= m.changes; i-- {
		b := &j.changes[i]
		if b.entry.detail() != nil {
			j.restore(b)
			continue
		}
		b.entry.change(j.of(b.value), b.found)
	}
	for i := len(j.timers) - 1; i >= m.timers; i-- {
		j.timers[i].restore()
	}
	clear(j.changes[m.changes:])
	j.changes, j.timers = j.changes[:m.changes], j.timers[:m.timers]
	s.journal = j
}

func (j *journal) keep(b []byte) span {
	from := len(j.bytes)
	j.bytes = append(j.bytes, b...)
	return span{from, len(j.bytes)}
}

func (j *journal) of(s span) []byte { return j.bytes[s.from:s.to] }

// `note` saves the value of an entry without a detail.
func (j *journal) note(e Entry) {
	j.changes = append(j.changes, before{entry: e, found: e.found, value: j.keep(e.valueBytes())})
}

// noteOp saves the state that an operation on a value or a list will change. Data that only grows at its end needs no copy.
func (j *journal) noteOp(e Entry, op statevalue.Op) {
	b := before{entry: e, found: e.found, detail: *e.detail()}
	if op != statevalue.OpAppend || e.table.rules.State.TTLMs > 0 {
		b.value, b.operand = j.keep(b.detail.value), j.keep(b.detail.pending.operand)
	}
	j.changes = append(j.changes, b)
}

// noteKey saves the state that a change to one map key will overwrite.
func (j *journal) noteKey(e Entry, key []byte) {
	b := before{entry: e, found: e.found, detail: *e.detail(), key: key}
	if at, found := seek(b.detail.cells, key); found {
		b.cell = *at.cell()
	}
	if at, found := seek(b.detail.pending.cells, key); found {
		b.pending = *at.cell()
	}
	j.changes = append(j.changes, b)
}

// noteAll saves the state before a change that gives the entry a new value or new maps, and leaves the old ones intact.
func (j *journal) noteAll(e Entry) {
	j.changes = append(j.changes, before{entry: e, found: e.found, detail: *e.detail()})
}

// `restore` undoes one change of an entry with a detail. The entry stays in the lists of changed entries.
func (j *journal) restore(b *before) {
	d, old := b.entry.detail(), &b.detail
	copy(old.value, j.of(b.value))
	copy(old.pending.operand, j.of(b.operand))
	if b.key != nil {
		putBack(old.cells, b.key, b.cell)
		putBack(old.pending.cells, b.key, b.pending)
	}
	b.entry.found = b.found
	d.known, d.divided, d.value, d.cells, d.size, d.pending = old.known, old.divided, old.value, old.cells, old.size, old.pending
	if d.divided {
		// Cells that were read since then stay cached.
		d.size = 0
		for c := range d.cells.all() {
			d.size += b.entry.cellSize(len(c.data))
		}
	}
	b.entry.settle()
}

// putBack restores the former cell of a key, or removes the key if `former` is the zero value.
func putBack(m *cells, key []byte, former cell) {
	if former.data != nil {
		m.set(former)
	} else if at, found := seek(m, key); found {
		m.remove(at)
	}
}

// timerBefore records that a timer change was added, and the length that the list `fresh` had before.
type timerBefore struct {
	timers *Timers
	fresh  int
}

func (b timerBefore) restore() {
	t, last := b.timers, len(b.timers.changes)-1
	t.store.unflushed -= len(t.changes[last].raw)
	t.store.pendingCount--
	t.changes, t.fresh = t.changes[:last], t.fresh[:b.fresh]
	t.passed = min(t.passed, t.end())
}
