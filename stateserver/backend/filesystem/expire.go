package filesystem

import (
	"slices"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// cleaner tracks the progress of removing expired entries. It walks through the tables of the states with a TTL. To limit the work,
// each applied op earns credit, and cleaning a table spends credit, as in raftstore/keyed.
type cleaner struct {
	state, group int // the next table
	credit       int64
}

const (
	cleanPerOp    = 4
	cleanPerBatch = 64
	// cleanTables limits the number of tables that are cleaned after one batch. keepCredit limits the unused credit that is carried
	// over when tables were cheap to clean.
	cleanTables = 32
	keepCredit  = 1 << 12
)

// cleanUp continues removing expired entries after a batch.
func (s *state) cleanUp(sections []keyedstate.Section) {
	timed := slices.ContainsFunc(s.cfg.States, func(c keyedstate.StateConfig) bool { return c.TTLMs > 0 })
	if !timed || s.nowMs == 0 || s.cfg.Start == s.cfg.End {
		return
	}
	c := &s.clean
	c.credit += cleanPerBatch
	for i := range sections {
		c.credit += cleanPerOp * int64(len(sections[i].Ops))
	}
	for range cleanTables {
		cost := int64(1)
		if t := s.states[c.state].groups[c.group]; t != nil && s.cfg.States[c.state].TTLMs > 0 {
			cost += t.cost()
		}
		if cost > c.credit {
			return // the credit grows until it is enough
		}
		c.credit -= cost
		s.cleanTable(c.state, c.group)
		c.group++
		if c.group == len(s.states[c.state].groups) || s.cfg.States[c.state].TTLMs == 0 {
			c.group, c.state = 0, (c.state+1)%len(s.states)
		}
	}
	c.credit = min(c.credit, keepCredit)
}

// cost estimates the work of cleaning a table.
func (t *table) cost() int64 { return int64(t.entries) + t.bytes/64 }

// dropExpired removes all expired entries from each state that has a TTL and is above its size limit. It reports whether there was
// any such state.
func (s *state) dropExpired() (dropped bool) {
	for si := range s.states {
		limit := s.cfg.States[si].MaxBytes
		if s.cfg.States[si].TTLMs == 0 || limit == 0 || s.states[si].bytes <= limit {
			continue
		}
		dropped = true
		for g := range s.states[si].groups {
			s.cleanTable(si, g)
		}
	}
	return dropped
}

// cleanTable removes the expired entries of one table.
func (s *state) cleanTable(si, group int) {
	cfg, t := &s.cfg.States[si], s.states[si].groups[group]
	if t == nil || cfg.TTLMs == 0 {
		return
	}
	var keys [][]byte // the keys are copied, because the table moves its entries
	t.each(func(_ ref, e entry) bool {
		if live, found := cfg.Live(nil, e.value(), s.nowMs); !found || len(live) < len(e.value()) {
			keys = append(keys, slices.Clone(e.key()))
		}
		return true
	})
	for _, key := range keys {
		hash := uint32(keyedstate.HashKey(key))
		value, _ := t.get(hash, key)
		if live, found := cfg.Live(nil, value, s.nowMs); found {
			s.applyOp(si, group, keyedstate.OpPut, hash, key, live)
		} else {
			s.applyOp(si, group, keyedstate.OpDelete, hash, key, nil)
		}
	}
}
