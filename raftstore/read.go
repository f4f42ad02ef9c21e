package raftstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// pollApplied is the polling interval for waits on Raft's internal entries at the end of the log. The state machine never sees
// those entries, and so cannot signal that they have been applied.
const pollApplied = 5 * time.Millisecond

// AppliedIndex returns the index of the last entry that has actually been applied to the state machine, or the index of the
// snapshot that the state machine was restored from. Trailing internal entries of Raft, which change nothing, are not counted.
func (n *Node) AppliedIndex() uint64 {
	index, _ := n.shell.applied.get()
	return index
}

// WaitApplied returns when the state machine has seen everything up to `index`. The index may come from [Future.Wait], from
// AppliedIndex on any node, or be a commit index.
//
// # Errors
//
// It may return ErrTimeout when ctx ends, ErrShutdown or ErrHalted.
func (n *Node) WaitApplied(ctx context.Context, index uint64) error {
	var poll *time.Ticker
	for {
		applied, changed := n.shell.applied.wait()
		if applied >= index || n.onlyInternalAfter(applied, index) {
			return nil
		}
		if n.shell.halted.Load() {
			return ErrHalted
		}
		if poll == nil {
			poll = time.NewTicker(pollApplied)
			defer poll.Stop()
		}
		select {
		case <-changed:
		case <-poll.C:
		case <-n.stopped:
			return withClass(Unknown, ErrShutdown)
		case <-ctx.Done():
			return timeoutError(ctx, fmt.Sprintf("entry %d to be applied, %d is", index, applied))
		}
	}
}

// CatchUp returns when this node has applied what the leader had applied at some
// moment after the call. It waits for a leader.
//
// # Errors
//
// It may return ErrTimeout when ctx ends, ErrShutdown or ErrHalted.
func (n *Node) CatchUp(ctx context.Context) error {
	for {
		err := n.catchUpOnce(ctx)
		if err == nil || errors.Is(err, ErrHalted) || errors.Is(err, ErrShutdown) {
			return err
		}
		select {
		case <-time.After(pollHello):
		case <-n.stopped:
			return withClass(Unknown, ErrShutdown)
		case <-ctx.Done():
			return errors.Join(timeoutError(ctx, "this node to catch up with the leader"), err)
		}
	}
}

func (n *Node) catchUpOnce(ctx context.Context) error {
	id, address, ok := n.Leader()
	switch {
	case !ok:
		return ErrNotLeader
	case id == n.ID():
		return n.Barrier(ctx)
	}
	h, err := n.port.helloOf(ctx, id, address)
	if err != nil {
		return err
	}
	return n.WaitApplied(ctx, h.Applied)
}

// onlyInternalAfter reports whether the entries after the applied index, up to the given index, are all committed and none of them
// is meant for the state machine.
func (n *Node) onlyInternalAfter(applied, index uint64) bool {
	if n.raft.AppliedIndex() < index {
		return false
	}
	// The loop stops at the first command, so a long backlog is not scanned.
	for i := applied + 1; i <= index; i++ {
		var l raft.Log
		err := n.log.GetLog(i, &l)
		switch {
		case err != nil && i <= n.snapshotIndex():
			// The entry was truncated because the restored snapshot covers that entry. A snapshot's index includes trailing
			// internal entries.
		case err != nil, l.Type == raft.LogCommand, l.Type == raft.LogConfiguration:
			return false
		}
	}
	return true
}

// Barrier makes the next read of the local state machine linearizable. It returns once two conditions hold: this node has applied
// everything that was committed before the call, and a majority has confirmed since the call began that this node is the leader.
//
// # Errors
//
// Barrier may return ErrNotLeader, ErrLeadershipLost, ErrTimeout, ErrShutdown or ErrHalted. A read writes to the log at most once
// in a term, so the call can be retried after any of these errors.
func (n *Node) Barrier(ctx context.Context) error {
	if !n.IsLeader() {
		return ErrNotLeader
	}
	asked := time.Now()
	term := n.raft.CurrentTerm()
	if n.barrierTerm.Load() != term {
		// A leader does not know how far the log is committed until an entry of the current term is committed.
		if err := n.await(ctx, "barrier", n.barrier); err != nil {
			return n.readError(err)
		}
		if n.raft.CurrentTerm() != term {
			return ErrLeadershipLost
		}
		n.barrierTerm.Store(term)
	}
	commit := n.raft.CommitIndex()
	if err := n.confirmLeadership(ctx, term, asked); err != nil {
		return err
	}
	return n.WaitApplied(ctx, commit)
}

// confirmLeadership returns once a majority has accepted a message that this leader sent in the given term, at or after the time
// `asked`.
func (n *Node) confirmLeadership(ctx context.Context, term uint64, asked time.Time) error {
	for {
		// VerifyLeader sends heartbeats at once, and finds a newer leader.
		n.lull.end()
		if err := n.await(ctx, "confirmation of leadership", n.raft.VerifyLeader); err != nil {
			return n.readError(err)
		}
		if n.raft.CurrentTerm() != term {
			return ErrLeadershipLost
		}
		ok, changed := n.transport.acks.majoritySince(n.servers(), n.raftID(), term, asked)
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(n.cfg.HeartbeatTimeout):
		case <-ctx.Done():
			return timeoutError(ctx, "confirmation of leadership")
		}
	}
}

func (n *Node) barrier() raft.Future { return n.raft.Barrier(0) }

// readError converts an error from `await` to the error that a read returns.
func (n *Node) readError(err error) error {
	if errors.Is(err, ErrTimeout) || errors.Is(err, ErrShutdown) {
		return err
	}
	return applyError(err)
}
