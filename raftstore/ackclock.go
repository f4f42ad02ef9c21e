package raftstore

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// ackClock records, for each peer, the send time of the newest message that the peer accepted from this node as the leader of a
// term.
//
// Raft's own VerifyLeader counts any answer that arrives after the check starts, even if the answer was sent earlier. A leader that
// was paused finds such answers in its socket buffers, and would believe that it still leads. ackClock avoids this mistake by using
// the time at which each answered message was sent.
type ackClock struct {
	mu      sync.Mutex
	acks    map[raft.ServerID]ack
	changed chan struct{}
}

type ack struct {
	term uint64
	sent time.Time
}

func newAckClock() *ackClock {
	return &ackClock{acks: map[raft.ServerID]ack{}, changed: make(chan struct{})}
}

func (c *ackClock) record(id raft.ServerID, term uint64, sent time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.acks[id]
	if term < old.term || term == old.term && !sent.After(old.sent) {
		return
	}
	c.acks[id] = ack{term: term, sent: sent}
	close(c.changed)
	c.changed = make(chan struct{})
}

// `forget` drops the acks of nodes that are not in `listed`.
func (c *ackClock) forget(listed map[string]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.acks, func(id raft.ServerID, _ ack) bool { return !listed[string(id)] })
}

// `last` returns the send time of the newest message that the given peer accepted.
func (c *ackClock) last(id raft.ServerID) (sent time.Time, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, ok := c.acks[id]
	return a.sent, ok
}

// majoritySince reports whether a majority of the voters, counting `self`, accepted a message of the term that was sent at or after
// t. The channel `changed` is closed at the next ack.
func (c *ackClock) majoritySince(servers []raft.Server, self raft.ServerID, term uint64, t time.Time) (ok bool, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	voters, have := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		a := c.acks[s.ID]
		if s.ID == self || a.term == term && !a.sent.Before(t) {
			have++
		}
	}
	return have > voters/2, c.changed
}
