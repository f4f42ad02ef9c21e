package raftstore

import (
	"strconv"
	"time"
)

// Stats describes a node at one moment. The fields are read one after the
// other, not under one lock.
type Stats struct {
	// State is Follower, Candidate, Leader or Shutdown.
	State string
	Term  uint64
	// LastIndex is the end of the log on this node, committed or not.
	LastIndex uint64
	// CommitIndex is how far this node knows the log to be committed.
	CommitIndex uint64
	// AppliedIndex is what [Node.AppliedIndex] returns.
	AppliedIndex uint64
	// SnapshotIndex is the index of the newest snapshot, zero if there is none.
	SnapshotIndex uint64
	// SinceContact is the time since this node last heard from the leader. It is zero on the leader, and negative if there has been
	// no contact.
	SinceContact time.Duration
	// Pending and PendingBytes are the number and the total size of this node's undecided proposals.
	Pending      int
	PendingBytes int64
	// Halted is set if the node has stopped applying entries.
	Halted bool
}

// Stats returns the state of the node.
func (n *Node) Stats() Stats {
	s := Stats{
		State:         n.raft.State().String(),
		Term:          n.raft.CurrentTerm(),
		LastIndex:     n.raft.LastIndex(),
		CommitIndex:   n.raft.CommitIndex(),
		AppliedIndex:  n.AppliedIndex(),
		SnapshotIndex: n.snapshotIndex(),
		Halted:        n.shell.halted.Load(),
	}
	s.Pending, s.PendingBytes = n.proposals.size()
	switch last := n.raft.LastContact(); {
	case n.IsLeader():
	case last.IsZero():
		s.SinceContact = -1
	default:
		s.SinceContact = time.Since(last)
	}
	return s
}

// snapshotIndex returns the index of the newest snapshot, which Raft exposes only as text.
func (n *Node) snapshotIndex() uint64 {
	index, _ := strconv.ParseUint(n.raft.Stats()["last_snapshot_index"], 10, 64)
	return index
}
