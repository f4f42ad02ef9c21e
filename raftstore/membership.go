package raftstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-io/holdfast/internal/backoff"
)

// Member is one member of the cluster, according to the newest configuration that this node knows. That configuration may not be
// committed yet.
type Member struct {
	ID string
	// Name is the NodeName of the member, or empty if this node has not yet exchanged a handshake with that member.
	Name    string
	Address string
	// Voter is false for a member that receives the log without a vote.
	Voter bool
}

// Members returns all members, this node included.
func (n *Node) Members() []Member {
	names := n.self.allNames()
	var members []Member
	for _, s := range n.servers() {
		members = append(members, Member{ID: string(s.ID), Name: names[string(s.ID)], Address: string(s.Address), Voter: s.Suffrage == raft.Voter})
	}
	return members
}

// `servers` returns the servers of the newest Raft configuration. Raft's future for the configuration is already resolved, so the
// call does not block.
func (n *Node) servers() []raft.Server { return n.raft.GetConfiguration().Configuration().Servers }

func (n *Node) raftID() raft.ServerID { return raft.ServerID(n.ID()) }

func (n *Node) member(id string) (raft.Server, bool) {
	for _, s := range n.servers() {
		if string(s.ID) == id {
			return s, true
		}
	}
	return raft.Server{}, false
}

// AddMember adds the node with the given id and address to the cluster, or changes an existing member's address and voter status.
// The node must be up, because AddMember first asks the node for its id. A new voter starts as a non-voter until it has caught up,
// so that a slow newcomer does not delay commits. AddMember must be called on the leader.
//
// # Errors
//
// AddMember may return ErrNotLeader, ErrWrongNode, ErrWrongCluster, ErrClusterVersion, ErrTimeout, ErrLeadershipLost, and ErrRole
// if an agent is to become a voter. After an error of class Unknown, check Members and call AddMember again, which is safe.
func (n *Node) AddMember(ctx context.Context, id, address string, voter bool) error {
	if !n.IsLeader() {
		return ErrNotLeader
	}
	h, err := n.port.askHello(ctx, id, address)
	if err != nil {
		return fmt.Errorf("add member %s: %w", id, asUnreachable(err))
	}
	if h.ClusterID != "" && h.ClusterID != n.ClusterID() {
		return fmt.Errorf("%w: node %s at %s belongs to cluster %s", ErrWrongCluster, id, address, h.ClusterID)
	}
	if voter && h.isAgent() {
		return fmt.Errorf("%w: %s at %s was started with --agent and joins by itself; to make it a voter, start it without --agent on a data directory of its own", ErrRole, h.Name, address)
	}
	if err := cmp.Or(h.Versions.Check(n.self.clusterVersion()), h.Versions.CheckPeer()); err != nil {
		return fmt.Errorf("raftstore: add member %s (%s) at %s: %w", id, h.Name, address, err)
	}
	old, known := n.member(id)
	sid, addr := raft.ServerID(id), raft.ServerAddress(address)
	isVoter := known && old.Suffrage == raft.Voter
	switch {
	case known && isVoter == voter && old.Address == addr:
		return nil
	case isVoter && voter:
		return n.changeAddress(ctx, id, address)
	case isVoter:
		return n.changeConfig(ctx, "take vote", func() raft.Future { return n.raft.DemoteVoter(sid, 0, untilDeadline(ctx)) })
	}
	if err := n.changeConfig(ctx, "add non-voter", func() raft.Future { return n.raft.AddNonvoter(sid, addr, 0, untilDeadline(ctx)) }); err != nil || !voter {
		return err
	}
	if err := n.awaitCaughtUp(ctx, id, address); err != nil {
		return err
	}
	return n.changeConfig(ctx, "give vote", func() raft.Future { return n.raft.AddVoter(sid, addr, 0, untilDeadline(ctx)) })
}

// changeAddress records a member's new address. A member that was removed meanwhile stays removed. A voter stays a voter, because
// AddNonvoter changes only the address of an existing member.
func (n *Node) changeAddress(ctx context.Context, id, address string) error {
	if _, ok := n.member(id); !ok {
		return fmt.Errorf("%w: %s", ErrUnknownMember, id)
	}
	return n.changeConfig(ctx, "change address", func() raft.Future {
		return n.raft.AddNonvoter(raft.ServerID(id), raft.ServerAddress(address), 0, untilDeadline(ctx))
	})
}

// awaitCaughtUp waits until another node has applied every entry that this node has applied so far.
func (n *Node) awaitCaughtUp(ctx context.Context, id, address string) error {
	goal := n.AppliedIndex()
	for {
		h, err := n.port.askHello(ctx, id, address)
		if err == nil && h.Applied >= goal {
			return nil
		}
		select {
		case <-time.After(pollHello):
		case <-n.stopped:
			return ErrShutdown
		case <-ctx.Done():
			awaited := fmt.Sprintf("member %s to reach index %d, it is at %d", id, goal, h.Applied)
			return errors.Join(timeoutError(ctx, awaited), err)
		}
	}
}

// RemoveMember removes a member. A leader that removes itself steps down. RemoveMember must be called on the leader.
//
// # Errors
//
// It may return ErrNotLeader, ErrUnknownMember, ErrTimeout or ErrLeadershipLost.
func (n *Node) RemoveMember(ctx context.Context, id string) error {
	if !n.IsLeader() {
		return ErrNotLeader
	}
	if _, ok := n.member(id); !ok {
		return fmt.Errorf("%w: %s", ErrUnknownMember, id)
	}
	return n.changeConfig(ctx, "remove", func() raft.Future { return n.raft.RemoveServer(raft.ServerID(id), 0, untilDeadline(ctx)) })
}

// untilDeadline returns the time until ctx's deadline, which is how long a membership change may wait for its turn. Zero means no
// limit.
func untilDeadline(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	return max(time.Until(deadline), time.Nanosecond)
}

func (n *Node) changeConfig(ctx context.Context, what string, start func() raft.Future) error {
	err := n.await(ctx, what, start)
	if err == nil {
		return nil
	}
	return fmt.Errorf("raftstore: %s: %w", what, n.readError(err))
}

// WaitMember returns when this node is part of the cluster's configuration.
func (n *Node) WaitMember(ctx context.Context) error {
	for {
		if _, ok := n.member(n.ID()); ok {
			return nil
		}
		select {
		case <-time.After(pollHello):
		case <-n.stopped:
			return ErrShutdown
		case <-ctx.Done():
			return timeoutError(ctx, fmt.Sprintf("node %s at %s to be added to a cluster", n.ID(), n.Address()))
		}
	}
}

// TransferLeadership hands leadership to the given voter or, if toID is empty, to the voter with the most recent log.
// TransferLeadership must be called on the leader, and is meant for a node that is about to stop. If the transfer hangs for
// DrainTimeout, the node calls Exit, because Raft might otherwise refuse writes forever (hashicorp/raft issue 696).
//
// # Errors
//
// It may return ErrNotLeader, ErrUnknownMember, ErrTimeout or ErrAborted. In these cases leadership has not moved.
func (n *Node) TransferLeadership(ctx context.Context, toID string) error {
	if !n.IsLeader() {
		return ErrNotLeader
	}
	start := time.Now()
	var f raft.Future
	if toID == "" {
		f = n.raft.LeadershipTransfer()
	} else {
		to, ok := n.member(toID)
		if !ok || to.Suffrage != raft.Voter {
			return fmt.Errorf("%w: no voter %s", ErrUnknownMember, toID)
		}
		f = n.raft.LeadershipTransferToServer(to.ID, to.Address)
	}
	result := make(chan error, 1)
	go func() { result <- n.finishTransfer(sharedFuture(sync.OnceValue(f.Error)), start) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return timeoutError(ctx, "transfer of leadership")
	}
}

// catchUpLimit is how long CheckSuccessor waits for a voter to catch up.
const catchUpLimit = 10 * time.Second

// CheckSuccessor returns ErrAborted unless a member answers and has caught up. During a transfer of the leadership to any other member,
// Raft refuses all writes until it gives up. An unknown id is left to [Node.TransferLeadership].
func (n *Node) CheckSuccessor(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpLimit)
	defer cancel()
	to, known := n.member(id)
	for goal := n.AppliedIndex(); known; {
		h, err := n.port.helloOf(ctx, id, string(to.Address))
		if err != nil {
			return fmt.Errorf("%w: the node does not answer at %s", ErrAborted, to.Address)
		}
		if h.Applied >= goal {
			break
		}
		if backoff.Sleep(ctx, pollHello) != nil {
			return fmt.Errorf("%w: the node is still catching up", ErrAborted)
		}
	}
	return nil
}

// finishTransfer waits for the end of a transfer, even if the caller does not, and makes sure that a failed transfer does not keep
// blocking writes.
func (n *Node) finishTransfer(f raft.Future, start time.Time) error {
	for {
		stalls, stalled := n.stalls.Load(), n.Stalled()
		hangs, err := n.awaitTransfer(f, start)
		if !hangs {
			return err
		}
		if !stalled && n.stalls.Load() == stalls {
			n.exit(fmt.Sprintf("transfer of leadership has hung for %v: %v", n.cfg.DrainTimeout, err))
			return err
		}
		start = time.Now() // the transfer has waited for the disk
	}
}

// awaitTransfer waits for a transfer until DrainTimeout after `start`, and reports whether the transfer still blocks writes.
func (n *Node) awaitTransfer(f raft.Future, start time.Time) (hangs bool, err error) {
	ctx, cancel := context.WithDeadline(context.Background(), start.Add(n.cfg.DrainTimeout))
	defer cancel()
	err = n.await(ctx, "transfer of leadership", func() raft.Future { return f })
	hangs = errors.Is(err, ErrTimeout)
	if err != nil && !hangs && !errors.Is(err, ErrShutdown) {
		return n.refusesWrites(ctx), fmt.Errorf("%w: transfer of leadership: %w", ErrAborted, err)
	}
	return hangs, err
}

// sharedFuture is the Error method of a future, made safe for concurrent calls.
type sharedFuture func() error

// Error implements raft.Future.
func (f sharedFuture) Error() error { return f() }

// refusesWrites reports whether a leadership transfer keeps this leader refusing new entries until ctx ends.
func (n *Node) refusesWrites(ctx context.Context) bool {
	for n.IsLeader() {
		err := n.await(ctx, "end of a failed transfer", n.barrier)
		if errors.Is(err, ErrTimeout) {
			return true
		}
		if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return false
		}
		select {
		case <-ctx.Done():
			return true
		case <-time.After(pollHello):
		}
	}
	return false
}
