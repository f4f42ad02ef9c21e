package raftstore

import (
	"context"
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
)

// Leader returns the leader known to this node. The answer may be out of date by one election. A node that is silent because
// its disk stalls knows no leader.
func (n *Node) Leader() (id, address string, ok bool) {
	if n.silence.lasts() {
		return "", "", false
	}
	addr, lid := n.raft.LeaderWithID()
	return string(lid), string(addr), lid != ""
}

// IsLeader reports whether this node believes that it is the leader. Only [Node.Barrier] proves leadership.
func (n *Node) IsLeader() bool { return n.raft.State() == raft.Leader && !n.silence.lasts() }

// Term returns the current Raft term of this node.
func (n *Node) Term() uint64 { return n.raft.CurrentTerm() }

// LeaderChanges returns a channel that holds a value after any change of leader that this node sees, including this node's own
// election or loss of leadership. Values do not pile up, so after receiving one, check [Node.Leader] and [Node.IsLeader]. The
// channel initially holds a value. The function `cancel` ends the notifications, and may be called more than once.
func (n *Node) LeaderChanges() (changes <-chan struct{}, cancel func()) {
	return n.changes.subscribe()
}

// `broadcast` wakes subscribers without ever blocking.
type broadcast struct {
	mu   sync.Mutex
	subs map[chan struct{}]struct{}
}

func (b *broadcast) subscribe() (<-chan struct{}, func()) {
	ch := make(chan struct{}, 1)
	ch <- struct{}{}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.subs == nil {
		b.subs = map[chan struct{}]struct{}{}
	}
	b.subs[ch] = struct{}{}
	return ch, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.subs, ch)
	}
}

func (b *broadcast) notify() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for ch := range b.subs {
		select {
		case ch <- struct{}{}:
		default:
		}
	}
}

// `observe` wakes the subscribers on Raft's observations, and passes each leader to sawLeader. It uses the observer's filter as a
// callback, because Raft calls the filter for every observation, whereas an observer's channel may drop observations.
func (b *broadcast) observe(r *raft.Raft, sawLeader func(raft.ServerID)) {
	r.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		switch seen := o.Data.(type) {
		case raft.LeaderObservation:
			sawLeader(seen.LeaderID)
			b.notify()
		case raft.RaftState:
			b.notify()
		}
		return false
	}))
}

// `await` starts a Raft operation and waits until the operation completes or ctx ends. The Raft library blocks in two places that
// take no context: starting an operation blocks while the main loop is busy, and the future's Error method blocks until the result
// is known.
func (n *Node) await(ctx context.Context, awaited string, start func() raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- start().Error() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return timeoutError(ctx, awaited)
	case <-n.stopped:
		return fmt.Errorf("%w: %s", withClass(Unknown, ErrShutdown), awaited)
	}
}
