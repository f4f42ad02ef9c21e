package raftstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// Membership is a node's own view of whether it belongs to its cluster.
type Membership int

// The kinds of Membership.
const (
	// IsMember: the node is part of the newest configuration that it knows.
	IsMember Membership = iota + 1
	// IsWaiting: the node was started to join, and has not been added yet.
	IsWaiting
	// WasRemoved: the node was a member, and [Node.MarkRemoved] was called.
	WasRemoved
)

// Membership returns whether this node is a member, waits to be added, or was removed.
func (n *Node) Membership() Membership {
	if n.self.record().Removed {
		return WasRemoved
	}
	if _, ok := n.member(n.ID()); !ok && n.cfg.Join {
		return IsWaiting
	}
	return IsMember
}

// MarkAdmitted records on disk that this node has been a full member.
func (n *Node) MarkAdmitted() error {
	if n.Admitted() {
		return nil
	}
	return n.self.update(func(r *identityRecord) { r.Admitted = true })
}

// Admitted reports whether [Node.MarkAdmitted] has ever been called.
func (n *Node) Admitted() bool { return n.self.record().Admitted }

// MarkRemoved records on disk that this node is no longer a member. The caller must have learned of the removal from a leader that
// proved its leadership. The mark is final: the node refuses every peer, and its data directory cannot be used again.
func (n *Node) MarkRemoved() error {
	return n.self.update(func(r *identityRecord) { r.Removed = true })
}

// Peer is a node's description of itself, as given at its peer port.
type Peer struct {
	ID, Name string
	// ClusterID is empty for a node that waits to be added.
	ClusterID string
}

// LookUp asks the node at a peer address for that node's identity.
//
// # Errors
//
// LookUp returns ErrPeerUnreachable if nothing answers, or if something other than a peer port answers. It returns ErrRemoved if
// the node that answers was removed from its cluster.
func (n *Node) LookUp(ctx context.Context, address string) (Peer, error) {
	h, err := n.port.askHello(ctx, "", address)
	if err != nil {
		return Peer{}, asUnreachable(err)
	}
	return Peer{ID: h.NodeID, Name: h.Name, ClusterID: h.ClusterID}, nil
}

// asUnreachable wraps a dial error in ErrPeerUnreachable, unless a node answered and gave a reason for its refusal.
func asUnreachable(err error) error {
	for _, said := range []error{ErrRemoved, ErrWrongNode, ErrWrongCluster, ErrClusterVersion, ErrShutdown} {
		if errors.Is(err, said) {
			return err
		}
	}
	return fmt.Errorf("%w: %w", ErrPeerUnreachable, err)
}

// helloLimit is the timeout for checking whether a member is up.
const helloLimit = time.Second

// Responding asks every member at the member's peer port, and returns the ids of the members that answer within one second, this
// node included.
func (n *Node) Responding(ctx context.Context) map[string]bool { return n.responding(ctx, n.Members()) }

// voters returns the members that have a vote.
func (n *Node) voters() []Member {
	return slices.DeleteFunc(n.Members(), func(m Member) bool { return !m.Voter })
}

// `responding` is like [Node.Responding], for the given members.
func (n *Node) responding(ctx context.Context, members []Member) map[string]bool {
	ctx, cancel := context.WithTimeout(ctx, helloLimit)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	up := map[string]bool{n.ID(): true}
	for _, m := range members {
		if m.ID == n.ID() {
			continue
		}
		wg.Go(func() {
			if _, err := n.port.helloOf(ctx, m.ID, m.Address); err == nil {
				mu.Lock()
				defer mu.Unlock()
				up[m.ID] = true
			}
		})
	}
	wg.Wait()
	return up
}

// Quorum holds three counts: all voters, the voters that answer, and how many more voters the cluster could lose and still commit.
// The last count is negative if the cluster cannot commit now.
type Quorum struct {
	Voters, Up, Spare int
}

// quorumOf counts the voters in `members`.
func quorumOf(members []Member, up map[string]bool) Quorum {
	var q Quorum
	for _, m := range members {
		if m.Voter {
			q.Voters++
			if up[m.ID] {
				q.Up++
			}
		}
	}
	q.Spare = q.Up - (q.Voters/2 + 1)
	return q
}

// QuorumWithout returns the quorum that would remain without the given member, and whether that member answers now.
func (n *Node) QuorumWithout(ctx context.Context, id string) (left Quorum, answers bool) {
	up := n.Responding(ctx)
	others := slices.DeleteFunc(n.Members(), func(m Member) bool { return m.ID == id })
	return quorumOf(others, up), up[id]
}

// FindMember finds a member by its id, or by the name that the `names` function returns for that id.
//
// # Errors
//
// It returns ErrUnknownMember if no member matches, and also if several members have the name.
func (n *Node) FindMember(nameOrID string, names func(id string) string) (Member, error) {
	var found, all []string
	var member Member
	for _, m := range n.Members() {
		if known := names(m.ID); known != "" {
			m.Name = known
		}
		if m.ID == nameOrID {
			return m, nil
		}
		all = append(all, fmt.Sprintf("%s (%s)", m.Name, m.ID))
		if m.Name == nameOrID || m.Address == nameOrID {
			member, found = m, append(found, m.ID)
		}
	}
	switch len(found) {
	case 1:
		return member, nil
	case 0:
		return Member{}, fmt.Errorf("%w: %q; the members are %s", ErrUnknownMember, nameOrID, strings.Join(all, ", "))
	}
	return Member{}, fmt.Errorf("%w by that name alone: %q is the name of %s; name one by its id", ErrUnknownMember, nameOrID, strings.Join(found, " and "))
}
