package slot

import "time"

// leastDirtyBytes is how much may change before a flush, however little room the working copy has.
const leastDirtyBytes = 256 << 10

// evict shrinks the working copy to its size, or to the room that the node has for it in the simple mode. The caller holds no entry over it.
func (a *attempt) evict() {
	if a.memory != nil {
		cfg := &a.slot.cfg
		room := int(a.memory.Room(int64(cfg.WorkingCopyBytes)))
		a.store.SetMaxBytes(room)
		if a.dirtyBytes = cfg.DirtyBytes; room < cfg.WorkingCopyBytes { // what is not flushed cannot be evicted
			a.dirtyBytes = min(cfg.DirtyBytes, max(room/2, leastDirtyBytes))
		}
	}
	a.store.Evict()
	a.evictedTo = a.store.Bytes()
	a.memory.Set(int64(a.evictedTo))
}

// evictInNode evicts after each run: the values of a whole batch may be more than a node has room for.
func (a *attempt) evictInNode() {
	if a.memory != nil {
		a.evict()
	}
}

// grown is how many bytes the last run has added to a working copy in a node. Runs are kept short enough for its room.
func (a *attempt) grown() int {
	if a.memory == nil {
		return 0
	}
	return a.store.Bytes() - a.evictedTo
}

// idleShrink is how often a working copy in a node looks at its room while no records come.
const idleShrink = time.Second

// shrinkWhileIdle gives memory back that other jobs of the node need, and returns how soon it wants to look again.
func (a *attempt) shrinkWhileIdle() time.Duration {
	if a.memory == nil || a.store.Bytes() <= leastDirtyBytes {
		return time.Hour
	}
	a.evict()
	return idleShrink
}
