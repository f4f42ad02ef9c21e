// Package workingcopy holds the keyed state that a worker has in memory. It tracks the values fetched from the host, the local
// changes, and which of those changes the host has made durable. It does no I/O: it turns missing keys into Get sections and
// changes into Flush sections (docs/internals/protocol.md, 5 and 6).
//
// Nothing here is safe for concurrent use: one goroutine owns a store.
package workingcopy

import (
	"slices"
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
	// startedEmpty begins as Options.StartsEmpty, and is cleared once the store can no longer assume that it holds all keys.
	// `answers` counts the keys that the host has answered until then.
	startedEmpty bool
	answers      int
	evicted      *evictedKeys // nil without RememberEvicted
	evictedValue bool         // an entry that may have a value was evicted
	maxBytes     int
	bytes        int
	unflushed    int
	gen          uint32 // the generation that changes belong to now
	sealedGen    uint32 // changes up to this generation are sealed; 0 if no seal is unfinished
	acked        uint64
	wants        []Entry
	lists        []Entry // entries whose tables want a page of keys
	parts        []*Part // wanted parts of divided lists, maps and values
	// `sent` holds, for each value that is sent in pieces, the number of bytes sent so far.
	sent map[*line]int
	// `resent` holds, for each large value with unflushed splices, the old bytes that its flush sends again. resentBytes is their sum.
	resent      map[*line]int
	resentBytes int
	hand        hand
	// `evictions` counts the calls of Evict that found the store full.
	evictions    uint32
	keepsHotMaps bool
	pendingCount int // entries in dirty and sealed lists, some of them twice
	scratch      []byte
	// timerBytes is the buffer for the newest timers. dueTimers and timerOrder are buffers for sorting timers.
	timerBytes strings.Builder
	dueTimers  []timerChange
	timerOrder keysort.Room
	journal    *journal // nil if changes are never undone
	// hostMs is the host's clock at the local time hostAt. lastMs is the newest time that Now has returned.
	hostMs, lastMs int64
	hostAt         time.Time
	clock          func() int64 // nil: the host's
}

// Options configure a store.
type Options struct {
	// MaxBytes is the size above which clean entries are evicted.
	MaxBytes int
	// CoPartitioned is set if every key belongs to a key group that the caller names (rule 4.5).
	CoPartitioned bool
	// StartsEmpty is set if the host has no state for the attempt, so that a key which was never evicted needs no Get.
	StartsEmpty bool
}

// New makes an empty store.
func New(o Options) *Store {
	return &Store{byID: map[uint32]*Table{}, maxBytes: o.MaxBytes, coPartitioned: o.CoPartitioned, startedEmpty: o.StartsEmpty, gen: 1}
}

// Table returns the table of a state, and creates it if necessary.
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

// UnflushedBytes returns the size of the keys and values of the changes that are not in a frame yet.
func (s *Store) UnflushedBytes() int { return s.unflushed }

// ChangedBytes is like UnflushedBytes, but leaves out the unchanged parts of large values that were spliced, up to half the store's size.
// If those counted, a few such values would force a flush after every change to them.
func (s *Store) ChangedBytes() int { return s.unflushed - min(s.resentBytes, s.maxBytes/2) }

func (s *Store) noteResent(l *line, bytes int) {
	if s.resent == nil {
		s.resent = map[*line]int{}
	}
	s.resentBytes += bytes - s.resent[l]
	s.resent[l] = bytes
}

func (s *Store) forgetResent(l *line) {
	if s.resentBytes > 0 {
		s.resentBytes -= s.resent[l]
		delete(s.resent, l)
	}
}

// Bytes returns the approximate memory usage of the working copy.
func (s *Store) Bytes() int { return s.bytes }

// Full reports whether Evict would drop entries.
func (s *Store) Full() bool { return s.bytes > s.maxBytes }

// Tight reports whether less than an eighth of the store's limit is free.
func (s *Store) Tight() bool { return s.bytes > s.maxBytes-s.maxBytes/8 }

// SetMaxBytes changes the size above which entries are evicted.
func (s *Store) SetMaxBytes(bytes int) { s.maxBytes = bytes }

// `clean` reports whether the host has all changes of the entry, and no Get for the entry is pending (rules 5.3 and 5.5).
func (s *Store) clean(c *line) bool {
	return !c.loading && !unflushed(c) && !s.inFlight(c)
}

// `hand` is the position of the clock eviction algorithm, which cycles over the lines of all tables.
type hand struct{ table, line int }

// Evict drops clean entries that were not used recently, until the store is within its limit or nothing more can be evicted. The
// caller must not hold an Entry across the call.
func (s *Store) Evict() {
	if !s.Full() {
		return
	}
	if (s.startedEmpty && s.evicted == nil || slices.ContainsFunc(s.tables, (*Table).hasListedKeys)) && s.evictVacant() {
		return
	}
	s.evictions++
	s.evictedValue = true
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
			s.noteUse(Entry{c, t})
		case s.clean(c) && !s.spares(Entry{c, t}):
			s.noteEvicted(Entry{c, t})
			t.remove(n)
		}
	}
}

// sparedEvictions is the number of calls of Evict for which a large map is kept after its last use.
const sparedEvictions = 4

func (s *Store) noteUse(e Entry) {
	if d := e.detail(); d != nil {
		d.usedAt = s.evictions
	}
}

// `spares` reports whether an entry is a large map in use. Evicting such a map would save no memory at the peak, because the next
// batch would fetch all of it again.
func (s *Store) spares(e Entry) bool {
	d := e.detail()
	return s.keepsHotMaps && d != nil && d.known && d.size > operandBytes && s.evictions-d.usedAt < sparedEvictions
}

// KeepHotMaps lets large maps stay above the store's limit while they are in use.
func (s *Store) KeepHotMaps() { s.keepsHotMaps = true }

// `advance` moves the clock's hand to the next line. The store must have at least one line.
func (s *Store) advance() (*Table, uint32) {
	h := &s.hand
	for h.line >= s.tables[h.table].lines.made {
		h.table, h.line = (h.table+1)%len(s.tables), 0
	}
	h.line++
	return s.tables[h.table], uint32(h.line - 1)
}
