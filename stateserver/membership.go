package stateserver

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

const (
	// membershipTick is how often a node checks whether it is still a member. A member that knows a leader checks only
	// every settledTick, and when the leader changes.
	membershipTick, settledTick = 100 * time.Millisecond, 500 * time.Millisecond
	// leaderlessDoubt is how long a node without a leader waits before asking other nodes whether it was removed from the cluster.
	// A node that was down during its removal was never notified.
	leaderlessDoubt = time.Second
)

// `unfit` returns the reason why this node cannot serve workers now, or nil if it can.
func (s *Server) unfit() *holdfastv1.Error {
	if e := s.node.NotMember(); e != nil {
		return e
	}
	if s.cutOff() {
		return cutOffError()
	}
	return nil
}

// membersOnly refuses the calls of clients while this node is not a member. Calls about the node itself and its health are always
// answered.
func (s *Server) membersOnly(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	if strings.HasPrefix(info.FullMethod, "/holdfast.") && info.FullMethod != holdfastv1.ClusterService_Describe_FullMethodName {
		if e := s.node.NotMember(); e != nil {
			return nil, failure.Status(e)
		}
	}
	return handler(ctx, req)
}

// watchMembership detects that this node was removed, and logs that once. The node's streams notice the removal by themselves.
func (s *Server) watchMembership(ctx context.Context) {
	changes, stop := s.node.LeaderChanges()
	defer stop()
	var asked time.Time
	for {
		if s.node.Membership() == raftstore.WasRemoved {
			s.log.Error("this node was removed from its cluster and serves nobody; stop it, or start it with --join on an empty data directory and add it as a new member",
				"name", s.node.Name(), "node", s.node.ID(), "cluster", s.node.ClusterID())
			return
		}
		if doubts := s.doubtsMembership(); doubts && time.Since(asked) > leaderlessDoubt {
			asked = time.Now()
			if s.confirmRemoved(ctx) {
				if err := s.node.MarkRemoved(); err != nil {
					s.log.Warn("the removal of this node could not be saved; the node will detect it again", "err", err)
				}
				continue
			}
		}
		pause := membershipTick
		if s.node.Admitted() && s.listed() && s.node.LeaderID() != "" {
			pause = settledTick
		}
		select {
		case <-time.After(pause):
		case <-changes:
		case <-ctx.Done():
			return
		}
	}
}

// doubtsMembership reports whether this node, which once was a member, may have been removed: the node is missing from its own Raft
// configuration, or no leader has contacted it recently.
func (s *Server) doubtsMembership() bool {
	if !s.admitted() {
		return false // AddNode may be in progress, or may have stopped halfway
	}
	since := s.leaderless.Load()
	return !s.listed() || since != nil && time.Since(*since) > leaderlessDoubt
}

// `admitted` reports whether the log has ever had a record of this node. The deletion of that record may be the last entry that a
// removed node receives.
func (s *Server) admitted() bool {
	if s.node.Admitted() {
		return true
	}
	registered := false
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) { registered = view.NodeOf(s.node.ID()) != nil })
	if !registered {
		return false
	}
	if err := s.node.MarkAdmitted(); err != nil {
		s.log.Warn("the membership of this node could not be saved", "err", err)
	}
	return true
}

// `listed` reports whether this node appears in its own copy of the Raft configuration.
func (s *Server) listed() bool {
	for _, m := range s.node.Members() {
		if m.ID == s.node.ID() {
			return true
		}
	}
	return false
}

// confirmRemoved asks the other members whether this node was removed. Only a leader that has proved its leadership can know that.
func (s *Server) confirmRemoved(ctx context.Context) bool {
	for _, m := range s.node.Members() {
		if m.ID == s.node.ID() {
			continue
		}
		r, err := s.node.ReadIndexOf(ctx, m.ID)
		if err == nil {
			return !r.Member
		}
		s.log.Debug("asked whether this node is still a member", "of", m.ID, "err", err)
	}
	return false
}
