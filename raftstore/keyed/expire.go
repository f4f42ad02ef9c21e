package keyed

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// `cleaner` tracks the progress of removing expired entries. It walks through the tables of the states with a TTL at a limited
// rate: each flushed op earns credit, and cleaning a table spends credit. The work depends only on contents and commands, so every
// replica removes the same entries at the same log index. The cleaner is part of the snapshot.
type cleaner struct {
	state, group uint32 // indices: the next table
	credit       uint64
}

const (
	// A flush earns cleanPerFlush credits, plus cleanPerOp credits for each op. Cleaning a table costs one credit for each entry,
	// and one for every cleanBytes bytes.
	cleanPerOp    = 4
	cleanPerFlush = 64
	cleanBytes    = 64
	// cleanTables limits the number of tables that one flush cleans. keepCredit limits the unused credit that is carried over when
	// the tables were cheap to clean.
	cleanTables = 32
	keepCredit  = 1 << 12
)

// hasTTL reports whether any state of the space has a TTL.
func (sp *space) hasTTL() bool {
	return slices.ContainsFunc(sp.cfg.States, func(c keyedstate.StateConfig) bool { return c.TTLMs > 0 })
}

// cleanUp continues removing expired entries after a flush.
func (sp *space) cleanUp(sections []keyedstate.Section, nowMs int64) {
	ops := 0
	for i := range sections {
		ops += len(sections[i].Ops)
	}
	if ops == 0 || !sp.hasTTL() {
		return
	}
	c := &sp.clean
	c.credit += cleanPerFlush + cleanPerOp*uint64(ops)
	for range cleanTables {
		si := int(c.state)
		t := sp.live[si].table(int(c.group))
		if cost := cleanCost(&sp.cfg.States[si], t); cost <= c.credit {
			c.credit -= cost
		} else {
			return // wait until later flushes have earned enough credit
		}
		sp.cleanTable(si, int(c.group), nowMs)
		c.next(sp)
	}
	c.credit = min(c.credit, keepCredit)
}

func cleanCost(cfg *keyedstate.StateConfig, t *table) uint64 {
	if t == nil || cfg.TTLMs == 0 {
		return 1
	}
	return 1 + uint64(t.entries) + uint64(t.bytes)/cleanBytes
}

// `next` advances to the next table, skipping states without a TTL.
func (c *cleaner) next(sp *space) {
	c.group++
	if c.group < sp.cfg.End-sp.cfg.Start && sp.cfg.States[c.state].TTLMs > 0 {
		return
	}
	c.group = 0
	for {
		c.state = (c.state + 1) % uint32(len(sp.cfg.States))
		if sp.cfg.States[c.state].TTLMs > 0 {
			return
		}
	}
}

// `within` reports whether the cleaner's position is valid for the space.
func (c cleaner) within(cfg *keyedstate.SpaceConfig) bool {
	return (c.state == 0 || int(c.state) < len(cfg.States)) && (c.group == 0 || c.group < cfg.End-cfg.Start)
}

// dropExpired removes all expired entries from each state that has a TTL and exceeds its size limit. It reports whether there was
// any such state.
func (sp *space) dropExpired(nowMs int64) (dropped bool) {
	for si := range sp.live {
		limit := sp.cfg.States[si].MaxBytes
		if sp.cfg.States[si].TTLMs == 0 || limit == 0 || sp.live[si].bytes <= limit {
			continue
		}
		dropped = true
		for g := range sp.live[si].groups {
			sp.cleanTable(si, g, nowMs)
		}
	}
	return dropped
}

// cleanTable removes the expired entries of one table. A table without expired entries is not modified.
func (sp *space) cleanTable(si, group int, nowMs int64) {
	cfg, d := &sp.cfg.States[si], &sp.live[si]
	t := d.table(group)
	if t == nil || cfg.TTLMs == 0 {
		return
	}
	var expired [][]byte // the keys are copied, because the table moves its entries
	t.each(func(_ uint32, key, value []byte) bool {
		if cfg.AnyExpired(value, nowMs) {
			expired = append(expired, slices.Clone(key))
		}
		return true
	})
	for _, key := range expired {
		hash := uint32(xxhash.Sum64(key))
		value, _ := d.table(group).get(hash, key)
		if live, found := cfg.Live(nil, value, nowMs); found {
			sp.applyOp(d, group, keyedstate.TypeOther, keyedstate.OpPut, hash, key, live)
		} else {
			sp.remove(d, group, hash, key)
		}
	}
}
