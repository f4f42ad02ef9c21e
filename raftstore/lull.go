package raftstore

import (
	"sync"
	"time"
)

// `lull` tracks periods in which the cluster is idle, and lets the goroutines of the Raft library sleep during those periods.
//
// The library wakes each replicator after every CommitTimeout and sends ten heartbeats in each HeartbeatTimeout, and neither can be
// turned off. During a lull, the transport therefore blocks these goroutines as soon as they call the transport. A blocked
// goroutine cannot react to anything, so every event that may give such a goroutine work ends the lull: a write to the log, a
// linearizable read, a message that failed, and a change of the leader.
//
// The zero value is ready for use, and all methods may be called concurrently.
type lull struct {
	mu sync.Mutex
	// `since` is the time of the last activity. `newest` is the last index of the most recent write to the log.
	since  time.Time
	newest uint64
	ended  chan struct{} // closed by the `end` method; nil while nobody sleeps
}

// `end` ends the lull and wakes all sleeping goroutines.
func (l *lull) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endLocked()
}

// `wrote` ends the lull after a write to the log.
func (l *lull) wrote(last uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newest = last
	l.endLocked()
}

func (l *lull) endLocked() {
	l.since = time.Now()
	if l.ended != nil {
		close(l.ended)
		l.ended = nil
	}
}

// The method `after` returns a channel that is closed when the lull ends, and the last index of the log. The channel is nil if
// anything has happened within the last `quiet` interval.
func (l *lull) after(quiet time.Duration) (ended <-chan struct{}, newest uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.since) < quiet {
		return nil, l.newest
	}
	if l.ended == nil {
		l.ended = make(chan struct{})
	}
	return l.ended, l.newest
}

// sleepUntil waits until `ended` is closed or the time `until` is reached, and reports whether there was any wait. It returns
// immediately if `ended` is nil.
func sleepUntil(ended <-chan struct{}, until time.Time) bool {
	left := time.Until(until)
	if ended == nil || left <= 0 {
		return false
	}
	select {
	case <-ended:
	case <-time.After(left):
	}
	return true
}

const (
	// restAfter is how long the cluster must be idle before heartbeats slow down. A job with a checkpoint every second keeps
	// heartbeats at their normal rate.
	restAfter = 1500 * time.Millisecond
	// leastMargin is the length of a stall that an idle leader must still survive after its heartbeats have slowed down. If the
	// heartbeat timeout is no longer than this, heartbeats never slow down.
	leastMargin = 200 * time.Millisecond
	// longestRestingBeat is the maximum interval between heartbeats in an idle cluster. The interval does not grow with the
	// heartbeat timeout, because followers may have a shorter timeout than their leader.
	longestRestingBeat = 100 * time.Millisecond
)

// restingBeat returns the interval between heartbeats to a voter in an idle cluster. A result of zero or less means that heartbeats
// must not slow down.
func restingBeat(cfg Config) time.Duration {
	timeout := min(cfg.HeartbeatTimeout, cfg.LeaderLease)
	return min(longestRestingBeat, timeout-leastMargin)
}
