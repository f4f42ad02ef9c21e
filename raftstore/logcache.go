package raftstore

import (
	"runtime/debug"
	"sync"

	"github.com/hashicorp/raft"
)

// logCache keeps the newest entries of the log in memory, for followers and for the state machine. Raft reads each entry once for
// each follower, and a follower reads the entry again one message later, when the entry is committed. Each read that misses the
// cache costs a database transaction.
//
// The library's own cache limits only the number of entries, not their size.
type logCache struct {
	raft.LogStore
	// onWrite, if set, is called with the last index of each write that has succeeded.
	onWrite func(last uint64)

	mu sync.RWMutex
	// `ring` holds the entries in [first, next), each at its log index modulo len(ring). The entries are copies, because each of
	// Raft's own entries is part of a future that also holds the command's result.
	ring        []raft.Log
	first, next uint64
	// The field `bytes` is the total size of the entries, at most maxBytes.
	bytes, maxBytes int
}

// These are the limits of a logCache. The cache holds as many entries as may be undecided at once, so a cluster that keeps up never
// reads an entry from disk.
const (
	logCacheEntries = 4096
	logCacheBytes   = 64 << 20
	// On a small node, the cache takes at most 1/logCacheShare of the heap.
	logCacheShare = 16
)

var (
	_ raft.LogStore          = (*logCache)(nil)
	_ raft.MonotonicLogStore = (*logCache)(nil)
)

func newLogCache(store raft.LogStore) *logCache {
	heap := debug.SetMemoryLimit(-1)
	return &logCache{LogStore: store, ring: make([]raft.Log, logCacheEntries), maxBytes: int(min(logCacheBytes, heap/logCacheShare))}
}

// IsMonotonic implements raft.MonotonicLogStore.
func (c *logCache) IsMonotonic() bool {
	m, ok := c.LogStore.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// GetLog implements raft.LogStore.
func (c *logCache) GetLog(index uint64, log *raft.Log) error {
	c.mu.RLock()
	found := c.first <= index && index < c.next
	if found {
		*log = *c.place(index)
	}
	c.mu.RUnlock()
	if found {
		return nil
	}
	return c.LogStore.GetLog(index, log)
}

func (c *logCache) place(index uint64) *raft.Log { return &c.ring[index%uint64(len(c.ring))] }

// StoreLog implements raft.LogStore.
func (c *logCache) StoreLog(log *raft.Log) error { return c.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore. It caches entries only after they are on disk.
func (c *logCache) StoreLogs(logs []*raft.Log) error {
	if err := c.LogStore.StoreLogs(logs); err != nil {
		return err
	}
	if c.onWrite != nil && len(logs) > 0 {
		c.onWrite(logs[len(logs)-1].Index)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range logs {
		if l.Index != c.next {
			c.clear()
			c.first, c.next = l.Index, l.Index
		}
		for c.next > c.first && (c.next-c.first == uint64(len(c.ring)) || c.bytes+len(l.Data) > c.maxBytes) {
			c.drop()
		}
		*c.place(l.Index) = *l
		c.bytes += len(l.Data)
		c.next++
	}
	return nil
}

// `drop` forgets the oldest entry. The caller holds mu.
func (c *logCache) drop() {
	c.bytes -= len(c.place(c.first).Data)
	*c.place(c.first) = raft.Log{}
	c.first++
}

// `clear` forgets all entries. The caller holds mu.
func (c *logCache) clear() {
	clear(c.ring)
	c.first, c.next, c.bytes = 0, 0, 0
}

// DeleteRange implements raft.LogStore. After a snapshot, old entries are deleted while new ones are written, so entries outside
// the range stay cached.
func (c *logCache) DeleteRange(first, last uint64) error {
	c.mu.Lock()
	if first <= c.first {
		for c.first < c.next && c.first <= last {
			c.drop()
		}
	} else {
		c.clear()
	}
	c.mu.Unlock()
	return c.LogStore.DeleteRange(first, last)
}
