package reading

import (
	"context"
	"slices"
	"sync"
	"time"
)

// convoyPatience is the longest that a reader waits for a slower reader. After that, the slower reader is ignored until that reader
// delivers another batch.
const convoyPatience = 50 * time.Millisecond

// A Convoy keeps a source's subtasks within one process close together in time while a backlog is read. Without a Convoy, the
// subtasks would drift further and further apart, and the downstream windows and joins would have to store all records between the
// slowest and the fastest subtask.
//
// A reader that is ahead is slowed down but never stopped: it reads three records for every four that the reader furthest behind
// reads. The zero Convoy is ready to use. A Convoy is safe for concurrent use.
type Convoy struct {
	mu      sync.Mutex
	members []*convoyMember
}

// convoyMember is the reader of one subtask. Its fields are guarded by the convoy's lock.
type convoyMember struct {
	convoy *Convoy
	source string
	// `time` is the timestamp of the reader's newest record, or 0 if the reader has no backlog.
	time    int64
	records int
	// While this reader is ahead, it waits for the reader in `follows`. `due` is the total number of records that the other reader
	// must have read before this reader continues.
	follows *convoyMember
	due     int
	wake    chan struct{}
}

func (c *Convoy) join(source string) *convoyMember {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := &convoyMember{convoy: c, source: source, wake: make(chan struct{}, 1)}
	c.members = append(c.members, m)
	return m
}

func (m *convoyMember) leave() {
	c := m.convoy
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members = slices.DeleteFunc(c.members, func(o *convoyMember) bool { return o == m })
	m.moveTo(0)
}

// moveTo sets the member's time, and wakes the member's followers. The caller holds the lock.
func (m *convoyMember) moveTo(ms int64) {
	m.time = ms
	for _, o := range m.convoy.members {
		if o.follows != m {
			continue
		}
		select {
		case o.wake <- struct{}{}:
		default:
		}
	}
}

// `wait` blocks until a batch may be processed. `first` and `last` are the timestamps of the batch's first and last record, or 0 if
// the reader has no backlog.
func (m *convoyMember) wait(ctx context.Context, records int, first, last int64) {
	c := m.convoy
	c.mu.Lock()
	defer c.mu.Unlock()
	m.records += records
	m.moveTo(last)
	slowest := m.slowestBefore(first)
	if slowest == nil {
		m.follows = nil
		return
	}
	if slowest != m.follows {
		m.follows, m.due = slowest, slowest.records
	}
	m.due = max(m.due, slowest.records-2*records) + records*4/3
	ctx, cancel := context.WithTimeout(ctx, convoyPatience)
	defer cancel()
	for slowest.time != 0 && slowest.time < first && slowest.records < m.due {
		if ctx.Err() != nil {
			m.follows = nil
			slowest.moveTo(0)
			return
		}
		c.mu.Unlock()
		select {
		case <-m.wake:
		case <-ctx.Done():
		}
		c.mu.Lock()
	}
	m.due = min(m.due, slowest.records)
}

// slowestBefore returns the source's other reader that is furthest behind, if that reader has not reached the given time yet. The
// caller holds the lock.
func (m *convoyMember) slowestBefore(ms int64) (slowest *convoyMember) {
	for _, o := range m.convoy.members {
		if o != m && o.source == m.source && o.time > 0 && o.time < ms {
			slowest, ms = o, o.time
		}
	}
	return slowest
}
