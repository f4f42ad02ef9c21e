// Package workingcopy holds the keyed state that an operator process has in
// memory: what it was told, what it changed, and which of those changes a host
// has made durable. It knows no stream; it turns what is missing into Get
// sections and what changed into Flush sections (docs/protocol.md, 5 and 6).
//
// Nothing here is safe for concurrent use: one goroutine owns a store.
package workingcopy

import (
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/keysort"
)

// Store is the working copy of one attempt.
type Store struct {
	tables        []*Table
	byID          map[uint32]*Table
	timers        []*Timers
	coPartitioned bool
	maxBytes      int
	bytes         int
	unflushed     int
	gen           uint32 // the generation that changes belong to now
	sealedGen     uint32 // changes up to it are sealed; 0: no unfinished seal
	acked         uint64
	wants         []Entry
	parts         []*Part // of divided lists, maps and values
	// sent is how much has left of values that leave in pieces.
	sent         map[*line]int
	hand         hand
	pendingCount int // entries in dirty and sealed lists, some of them twice
	scratch      []byte
	// timerBytes has the newest timers, and dueTimers and timerOrder are room for those that are sorted.
	timerBytes strings.Builder
	dueTimers  []timerChange
	timerOrder keysort.Room
	journal    *journal // nil where nothing is ever taken back
	// hostMs was the host's clock at hostAt; lastMs is the newest time that Now told.
	hostMs, lastMs int64
	hostAt         time.Time
	clock          func() int64 // nil: the host's
}

// Options bound a store.
type Options struct {
	// MaxBytes is where eviction of clean entries begins.
	MaxBytes int
	// CoPartitioned tells that every key belongs to a key group that the caller
	// names (rule 4.5).
	CoPartitioned bool
}

// New makes an empty store.
func New(o Options) *Store {
	return &Store{byID: map[uint32]*Table{}, maxBytes: o.MaxBytes, coPartitioned: o.CoPartitioned, gen: 1}
}

// Table adds the table of a state, or finds it.
func (s *Store) Table(id uint32) *Table {
	if t := s.byID[id]; t != nil {
		return t
	}
	t := &Table{store: s, id: id, groups: map[uint32]*index{}}
	t.last = newIndex()
	t.groups[0] = t.last
	s.tables = append(s.tables, t)
	s.byID[id] = t
	return t
}

// Ack notes that every frame through seq is durable (rule 5.5).
func (s *Store) Ack(seq uint64) {
	if seq > s.acked {
		s.acked = seq
		for _, t := range s.timers {
			t.forget()
		}
	}
}

// UnflushedBytes counts keys and values of the changes that are in no frame.
func (s *Store) UnflushedBytes() int { return s.unflushed }

// Bytes returns about how much memory the copy takes.
func (s *Store) Bytes() int { return s.bytes }

// SetMaxBytes changes where eviction begins.
func (s *Store) SetMaxBytes(bytes int) { s.maxBytes = bytes }

// clean reports whether the host has everything of the entry and nobody waits for
// it (rules 5.3 and 5.5).
func (s *Store) clean(c *line) bool {
	return !c.loading && !unflushed(c) && !s.inFlight(c)
}

// hand is that of the clock, which goes over the lines of all tables.
type hand struct{ table, line int }

// Evict drops clean entries that were not used recently, until the store is within its limit or nothing more can go. The caller must not hold
// an Entry across the call.
func (s *Store) Evict() {
	if s.bytes <= s.maxBytes {
		return
	}
	lines := 0
	for _, t := range s.tables {
		lines += t.lines.made
	}
	for steps := 2 * lines; s.bytes > s.maxBytes && steps > 0; steps-- {
		t, n := s.advance()
		switch c := t.lines.at(n); {
		case !c.live:
		case c.used:
			c.used = false
		case s.clean(c):
			t.remove(n)
		}
	}
}

// advance moves the clock's hand to the next line. There is one.
func (s *Store) advance() (*Table, uint32) {
	h := &s.hand
	for h.line >= s.tables[h.table].lines.made {
		h.table, h.line = (h.table+1)%len(s.tables), 0
	}
	h.line++
	return s.tables[h.table], uint32(h.line - 1)
}
