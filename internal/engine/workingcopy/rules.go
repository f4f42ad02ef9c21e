package workingcopy

import (
	"time"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// Rules describe a table that holds more than plain values: lists, maps, values with a TTL, or values that are changed without being read.
type Rules struct {
	State statevalue.State
	// ReturnExpired: what is over is returned as long as it is there.
	ReturnExpired bool
	// RefreshOnRead: reading is an update.
	RefreshOnRead bool
	// Op is what Apply may be called with beside PUT and DELETE: APPEND of a list, or
	// ADD, MIN or MAX, but not sums of float64. Two of it fold into one.
	Op statevalue.Op
	// Blind: keys are not asked for before the program has read one.
	Blind bool
}

// SetRules is called before the table has entries.
func (t *Table) SetRules(r Rules) {
	t.rules = &r
	t.blind = r.Blind
}

// detail is what an entry has where its table has rules. Its changes are operations
// and not values: they may be made before the value is known.
type detail struct {
	// known tells that the value is that of the host with all changes.
	known bool
	value []byte
	// pending are the changes of the entry's generation that are in no frame.
	pending change
	// divided tells that the host has the value in parts.
	divided bool
	// cells is the content of a known map, and what is known of a divided one; its size is that of its encoding.
	cells map[string]cell
	size  int
	order *order
	// cost is what pending counts for in Store.unflushed.
	cost int
	// counted is what of Store.bytes the entry has beyond key and overhead.
	counted int
}

// cell is one entry of a map.
type cell struct {
	value  []byte
	timeMs int64
	// absent: a divided map has nothing for the key.
	absent bool
}

// detailOverhead is what a detail costs beyond the bytes in it.
const detailOverhead = 144

// Known reports whether the entry's value can be read, as a whole or, if it is divided, by parts.
func (e Entry) Known() bool {
	if d := e.detail(); d != nil {
		return d.known || d.divided
	}
	return !e.loading
}

// Want adds an entry that is not known to the next Get. From then on the table prefetches its keys, since the program evidently reads them.
func (e Entry) Want() {
	e.table.blind = false
	if !e.Known() && !e.loading {
		e.loading = true
		e.table.store.wants = append(e.table.store.wants, e)
	}
}

// Waiting reports whether some wanted keys cannot be asked for yet. Their changes are in flight, so an answer might or might not include them.
func (s *Store) Waiting() bool { return len(s.wants) > 0 || len(s.parts) > 0 }

// SetTime sets the store's idea of the host's clock (docs/protocol.md, 5.10).
func (s *Store) SetTime(hostMs int64) {
	if hostMs > 0 {
		s.hostMs, s.hostAt = hostMs, time.Now()
	}
}

// SetClock gives the store another clock than that of the host.
func (s *Store) SetClock(now func() int64) { s.clock = now }

// Now returns the host's clock as far as it is known, in ms since 1970. It never goes
// back.
func (s *Store) Now() int64 {
	now := time.Now().UnixMilli()
	switch {
	case s.clock != nil:
		now = s.clock()
	case s.hostMs > 0:
		now = s.hostMs + time.Since(s.hostAt).Milliseconds()
	}
	s.lastMs = max(s.lastMs, now)
	return s.lastMs
}

// ttl returns what the table's state needs to tell what is over.
func (t *Table) ttl() statevalue.TTL {
	ttl := statevalue.TTL{Ms: t.rules.State.TTLMs}
	if ttl.Ms > 0 {
		ttl.NowMs = t.store.Now()
	}
	return ttl
}

// settle counts what an entry with a detail takes, after a change of it.
func (e Entry) settle() {
	d, s := e.detail(), e.table.store
	if e.gen != 0 {
		s.unflushed -= d.cost
		d.cost = e.keySize() + d.pending.size()
		s.unflushed += d.cost
	}
	counted := detailOverhead + cap(d.value) + d.pending.size() + d.size
	if e.aside != 0 {
		counted += e.table.asides.at(e.aside).change.size()
	}
	s.bytes += counted - d.counted
	d.counted = counted
	e.used = true
}
