package timers

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// Store is the storage of timers: a state backend, or a subtask's state in the log.
type Store interface {
	Scan(stateID uint32, after keyedstate.Cursor, limit, maxBytes int) (page keyedstate.Page, next keyedstate.Cursor, done bool, err error)
}

// Table is an unordered Store. Reading one page from a Table means examining all timers of the key group, so an Index reads more
// timers at a time.
type Table interface {
	Store
	// Entries returns the number of timers in the given state.
	Entries(stateID uint32) int64
}

const (
	// keptTimers is roughly how many timers an Index keeps in memory. If the store is a Table, the Index keeps at least 1/keptPart
	// of all timers.
	keptTimers, keptPart = 1 << 17, 8
	// leastRead is the minimum number of timers that are read from a key group at a time.
	leastRead = 64
	readBytes = 4 << 20

	// The constant `everything` sorts after the keys of all timers.
	everything = "\xff\xff"
)

// Index caches the earliest timers of one state, in time order. The Index reads timers from the store on demand, key group by key
// group, and is notified of every change. The cost of a query thus depends on the size of the result, not on how many timers wait
// or whether the backend is ordered. An Index is safe for concurrent use.
type Index struct {
	cfg     *keyedstate.SpaceConfig
	stateID uint32

	mu sync.Mutex
	// `next` caches, for each key group, exactly the timers whose keys are greater than `floor` and at most that group's element of
	// `through`. It is nil if nothing is cached.
	next *runs
	// `after` is the key at which the newest query began. `floor` is the key up to which timers have been dropped from the cache,
	// or "" if none have. When the cache grows too large, `floor` advances to `after`.
	floor, after string
	// The field `through` holds the key up to which each key group has been read, indexed by key group - Start. An element is "" if
	// nothing was read, and the constant `everything` if the whole group was read.
	through []string
	// The field `least` is the smallest key in the field `through`. Up to that key, the cache is complete.
	least string
	// `kept` is the maximum number of timers that the index may cache.
	kept int
	// `unasked` counts the changes since the last query.
	unasked int
}

// New returns the Index for the given state. cfg must be normalized. The Index costs nothing until the first query.
func New(cfg *keyedstate.SpaceConfig, stateID uint32) *Index {
	return &Index{cfg: cfg, stateID: stateID}
}

// Read returns the timers that are due.
func (x *Index) Read(st Store, q Query) (*Due, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if _, ok := keyedstate.SplitTimer(q.After); !ok && len(q.After) > 0 {
		return nil, fmt.Errorf("%w: the position %x is not a valid timer", keyedstate.ErrMalformed, q.After)
	}
	x.unasked, x.after = 0, string(q.After)
	if x.next == nil || x.after < x.floor {
		x.next, x.through, x.least, x.floor = &runs{}, make([]string, x.cfg.End-x.cfg.Start), "", ""
	}
	x.next.dropGone()
	out := &Due{}
	for from := x.after; ; {
		c := x.next.after(from)
		for t := c.next(); t != nil && t.key <= x.least; t = c.next() {
			if !t.gone && !out.add(t, &q) {
				return out, nil
			}
		}
		from = max(from, x.least)
		if x.least == everything || len(x.through) == 0 {
			return out, nil
		}
		if err := x.readOn(st); err != nil {
			x.next = nil
			return nil, err
		}
	}
}

// readOn reads more timers from the key groups whose read position is furthest behind.
func (x *Index) readOn(st Store) error {
	x.kept = keptTimers
	if t, ok := st.(Table); ok {
		x.kept = max(keptTimers, int(t.Entries(x.stateID)/keptPart))
	}
	if x.next.len() > x.kept {
		x.dropAsked()
	}
	limit := max(leastRead, x.kept/x.unreadGroups())
	for i, through := range x.through {
		if through != x.least {
			continue
		}
		group := x.cfg.Start + uint32(i)
		page, next, done, err := st.Scan(x.stateID, keyedstate.Cursor{KeyGroup: group, AfterKey: through != "", Key: []byte(through)}, limit, readBytes)
		if err != nil {
			return err
		}
		// The scan may have run through several later key groups, which are then completely read too. A small number of timers thus
		// needs only a few scans, regardless of the number of groups.
		end := x.cfg.End
		if !done {
			end = max(next.KeyGroup, group+1)
		}
		keys, at := string(page.Keys), 0
		for j, n := range page.KeyLengths {
			t := timer{key: keys[at : at+int(n)], group: page.KeyGroups[j]}
			if t.group >= end {
				break
			}
			// Keys that are not timers occur only if a tool wrote such keys into a savepoint.
			if _, ok := keyedstate.SplitTimer(page.Keys[at : at+int(n)]); ok && t.key > x.through[t.group-x.cfg.Start] {
				x.take(t)
			}
			at += int(n)
		}
		for g := group; g < end; g++ {
			x.through[g-x.cfg.Start] = everything
		}
		if !done && next.KeyGroup == group {
			x.through[i] = string(next.Key)
		}
	}
	x.least = slices.Min(x.through)
	return nil
}

// unreadGroups returns the number of key groups that may have more timers, which is at least 1 whenever readOn is called. If a few hot
// keys have all timers, their groups thus get all the room.
func (x *Index) unreadGroups() (n int) {
	for _, through := range x.through {
		if through != everything {
			n++
		}
	}
	return n
}

func (x *Index) take(t timer) {
	if t.key > x.floor {
		x.next.fresh = append(x.next.fresh, t)
	}
}

// Apply notifies the index of a section that was applied to the state. It ignores sections of other states.
func (x *Index) Apply(sec *keyedstate.Section) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.next == nil || sec.StateID != x.stateID {
		return
	}
	keys, at := string(sec.Keys), 0
	for i, n := range sec.KeyLengths {
		t := timer{keys[at : at+int(n)], uint32(sec.KeyGroup), sec.Ops[i] == keyedstate.OpDelete}
		raw := sec.Keys[at : at+int(n)]
		at += int(n)
		if _, ok := keyedstate.SplitTimer(raw); !ok || t.key <= x.floor {
			continue
		}
		if sec.KeyGroup == keyedstate.ByHash {
			t.group = keyedstate.KeyGroup(raw, x.cfg.NumGroups)
		}
		if t.key <= x.through[t.group-x.cfg.Start] {
			x.take(t)
		}
	}
	x.unasked += len(sec.Ops)
	if x.unasked > x.next.len()+2*x.kept {
		x.next = nil // the reader is gone, or its next timer is far away
	} else if x.next.len() > 3*x.kept {
		x.cut()
	}
}

// dropAsked forgets the timers that precede the start of the newest query. The reader has fired those timers, and their deletions
// will follow.
func (x *Index) dropAsked() {
	x.floor = x.after
	x.next.sorted = x.next.after(x.floor)
}

// `cut` forgets all but the earliest timers.
func (x *Index) cut() {
	x.dropAsked()
	x.next.sort(true)
	all := x.next.sorted[0]
	if len(all) <= 2*x.kept {
		return
	}
	end := strings.Clone(all[x.kept].key)
	x.next.sorted[0] = slices.Clone(all[:above(all, end)])
	pack(x.next.sorted[0])
	for i, through := range x.through {
		x.through[i] = min(through, end)
	}
	x.least = slices.Min(x.through)
}
