package slot

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// leastDirtyBytes is how much may change before a flush, however little room the working copy has.
const leastDirtyBytes = 256 << 10

// memoryShare keeps the working copy of an attempt within its size.
type memoryShare struct {
	cfg     *Config
	store   *workingcopy.Store
	flusher *flusher
	// account is the working copy's part of a node's budget; nil outside a node.
	account *budget.Account
	// evictedTo is the size of the working copy after the last eviction.
	evictedTo int
}

// evict shrinks the working copy to its size, or to the room that the node has for it in the simple mode. The caller holds no entry over it.
func (m *memoryShare) evict() {
	if m.account != nil {
		cfg := m.cfg
		room := int(m.account.Room(int64(cfg.WorkingCopyBytes)))
		m.store.SetMaxBytes(room)
		m.flusher.mostBytes = cfg.DirtyBytes
		if room < cfg.WorkingCopyBytes { // what is not flushed cannot be evicted
			m.flusher.mostBytes = min(cfg.DirtyBytes, max(room/2, leastDirtyBytes))
		}
	}
	m.store.Evict()
	m.evictedTo = m.store.Bytes()
	m.account.Set(int64(m.evictedTo))
}

// evictInNode evicts after each run: the values of a whole batch may be more than a node has room for.
func (m *memoryShare) evictInNode() {
	if m.account != nil {
		m.evict()
	}
}

// grown returns how many bytes the last run has added to a working copy in a node. Runs are kept short enough for its room.
func (m *memoryShare) grown() int {
	if m.account == nil {
		return 0
	}
	return m.store.Bytes() - m.evictedTo
}

// idleShrink is how often a working copy in a node looks at its room while no records come.
const idleShrink = time.Second

// shrinkWhileIdle gives memory back that other jobs of the node need, and returns how soon it wants to look again.
func (m *memoryShare) shrinkWhileIdle() time.Duration {
	if m.account == nil || m.store.Bytes() <= leastDirtyBytes {
		return time.Hour
	}
	m.evict()
	return idleShrink
}

// awaitLargeRecords reads no further ahead while the node has granted memory for a large record, and frees the batch once it is processed.
func (p *poller) awaitLargeRecords(ctx context.Context) {
	if !p.memory.HoldsRecord() {
		return
	}
	for range cap(p.empty) {
		select {
		case b := <-p.empty:
			b.Batch = source.Batch{}
			defer p.giveBack(b)
		case <-ctx.Done():
			return
		}
	}
	p.memory.Release()
}
