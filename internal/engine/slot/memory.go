package slot

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// leastDirtyBytes is the floor for the flush threshold. This many bytes of changes may accumulate before a flush, however small the
// working copy's budget is.
const leastDirtyBytes = 256 << 10

// memoryShare keeps the working copy of an attempt within its size limit.
type memoryShare struct {
	cfg     *Config
	store   *workingcopy.Store
	flusher *flusher
	// `account` is the working copy's share of a node's memory budget. It is nil outside a node.
	account *budget.Account
	// evictedTo is the size of the working copy after the last eviction.
	evictedTo int
	// `tight` is set if the last eviction left so little room that the next one will follow soon.
	tight bool
	// `room` is the memory that the working copy and held values may use together. `held` is the last known size of those values.
	room, held int
}

// `evict` shrinks the working copy to the configured size or, in the simple mode, to the memory that the node grants. The caller
// must not hold any entry across the call.
func (m *memoryShare) evict() {
	m.resize()
	m.shrink()
}

// `resize` gives a working copy in a node the size that the node grants.
func (m *memoryShare) resize() {
	cfg := m.cfg
	m.room = int(m.account.Room(int64(cfg.WorkingCopyBytes)))
	if m.account == nil {
		return
	}
	m.store.SetMaxBytes(max(m.room-m.held, m.room/2))
	m.flusher.mostBytes = cfg.DirtyBytes
	if m.room < cfg.WorkingCopyBytes { // unflushed changes cannot be evicted
		m.flusher.mostBytes = min(cfg.DirtyBytes, max(m.room/2, leastDirtyBytes))
	}
}

// `shrink` evicts the entries that exceed the working copy's size.
func (m *memoryShare) shrink() {
	evicts := m.store.Full()
	m.store.Evict()
	m.tight = (evicts || m.tight) && m.store.Tight()
	m.evictedTo = m.store.Bytes()
	m.account.Set(int64(m.evictedTo + m.held))
}

// evictInNode evicts entries from a working copy that runs in a node. It is called after each run, because the values of a whole
// batch may exceed the node's memory.
func (a *attempt) evictInNode() error {
	if a.memory.account == nil {
		return nil
	}
	return a.evict()
}

// `grown` returns the number of bytes that the last run has added to a working copy in a node. Runs are kept short enough to fit
// into the working copy's memory.
func (m *memoryShare) grown() int {
	if m.account == nil {
		return 0
	}
	return m.store.Bytes() - m.evictedTo
}

// idleShrink is how often an idle working copy in a node checks its memory budget.
const idleShrink = time.Second

// shrinkWhileIdle releases memory that other jobs on the node need, and returns the time until the next check.
func (a *attempt) shrinkWhileIdle() (time.Duration, error) {
	if m := &a.memory; m.account == nil || m.store.Bytes()+m.held <= leastDirtyBytes {
		return time.Hour, nil
	}
	return idleShrink, a.evict()
}

// awaitLargeRecords stops reading ahead while the poller holds memory that the node granted for a large record. It frees the batch
// once the batch is processed.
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
