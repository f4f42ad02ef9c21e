package workingcopy

import "github.com/holdfast-io/holdfast/internal/statevalue"

// journal has what entries were before their changes since Begin, in the order of these.
type journal struct {
	changes []before
	timers  []timerBefore
	bytes   []byte // values of changes, one after the other
}

// before is an entry as it was before a change.
type before struct {
	entry Entry
	found bool
	// value bounds it in the bytes of the journal, and operand that of the pending change.
	value, operand span
	// detail is a copy of the entry's, with the same bytes and maps: what the change did in them is taken back too.
	detail detail
	// key is what changed in the maps, if that was one key: a map may be large.
	key                 *string
	cell                cell
	pending             []byte
	hadCell, hadPending bool
}

type span struct{ from, to int }

// Begin starts recording changes for Undo, until the next Begin. A store on which it is never called records nothing.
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

// Mark returns the present point. Begin must have been called.
func (s *Store) Mark() Mark { return Mark{len(s.journal.changes), len(s.journal.timers)} }

// Undo gives every entry the value that it had at Begin.
func (s *Store) Undo() { s.UndoTo(Mark{}) }

// UndoTo gives every entry the value that it had at a mark. No frame may be taken between the mark and this call. An entry that was changed
// stays dirty, so the next flush writes its value again.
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

// note keeps the value of an entry without a detail.
func (j *journal) note(e Entry) {
	j.changes = append(j.changes, before{entry: e, found: e.found, value: j.keep(e.valueBytes())})
}

// noteOp keeps what an operation on a value or a list changes. What grows at its end alone needs no copy.
func (j *journal) noteOp(e Entry, op statevalue.Op) {
	b := before{entry: e, found: e.found, detail: *e.detail()}
	if op != statevalue.OpAppend || e.table.rules.State.TTLMs > 0 {
		b.value, b.operand = j.keep(b.detail.value), j.keep(b.detail.pending.operand)
	}
	j.changes = append(j.changes, b)
}

// noteKey keeps what a change of one key of a map changes.
func (j *journal) noteKey(e Entry, key string) {
	b := before{entry: e, found: e.found, detail: *e.detail(), key: &key}
	b.cell, b.hadCell = b.detail.cells[key]
	b.pending, b.hadPending = b.detail.pending.cells[key]
	j.changes = append(j.changes, b)
}

// noteAll is for a change that gives the entry a new value or new maps, and leaves the old ones as they are.
func (j *journal) noteAll(e Entry) {
	j.changes = append(j.changes, before{entry: e, found: e.found, detail: *e.detail()})
}

// restore takes back one change of an entry with a detail. Its place in the lists of what changed stays.
func (j *journal) restore(b *before) {
	d, old := b.entry.detail(), &b.detail
	copy(old.value, j.of(b.value))
	copy(old.pending.operand, j.of(b.operand))
	if b.key != nil {
		putBack(old.cells, *b.key, b.cell, b.hadCell)
		putBack(old.pending.cells, *b.key, b.pending, b.hadPending)
	}
	b.entry.found = b.found
	d.known, d.divided, d.value, d.cells, d.size, d.pending = old.known, old.divided, old.value, old.cells, old.size, old.pending
	d.order = nil
	if d.divided {
		// What was read since is still there.
		d.size = 0
		for key, c := range d.cells {
			d.size += b.entry.cellSize(key, c.value)
		}
	}
	b.entry.settle()
}

func putBack[V any](m map[string]V, key string, value V, had bool) {
	switch {
	case had:
		m[key] = value
	case m != nil:
		delete(m, key)
	}
}

// timerBefore says that a change of a timer was added, and how many fresh ones there were before.
type timerBefore struct {
	timers *Timers
	fresh  int
}

func (b timerBefore) restore() {
	t, last := b.timers, len(b.timers.changes)-1
	t.store.unflushed -= len(t.changes[last].raw)
	t.store.pendingCount--
	t.changes, t.fresh = t.changes[:last], t.fresh[:b.fresh]
}
