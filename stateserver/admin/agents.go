package admin

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// Agents are non-voting members that manage their own membership. They join when they start, leave when they stop, and are removed
// when they stay silent.

// AddAgent adds an agent to the cluster. It runs on the leader.
func (s *Services) AddAgent(ctx context.Context, r *internalv1.JoinRequest) error {
	c := &clusterService{s: s}
	if err := s.node.AddAgent(ctx, r.NodeId, r.Name, r.PeerAddress, c.nameOf); err != nil {
		return memberError(fmt.Sprintf("the leader %s did not accept agent %s at %s", s.node.Name(), r.Name, r.PeerAddress), err, "node", r.NodeId, "address", r.PeerAddress)
	}
	s.log.Info("agent added", "name", r.Name, "node", r.NodeId, "address", r.PeerAddress)
	return nil
}

// RemoveAgent removes an agent from the cluster. It runs on the leader.
func (s *Services) RemoveAgent(ctx context.Context, id string) error {
	for _, m := range s.node.Members() {
		if m.ID != id {
			continue
		}
		if m.Voter {
			return memberError("remove agent "+m.Name, raftstore.ErrRole, "node", id)
		}
		if err := s.node.RemoveMember(ctx, id); err != nil {
			return memberError("remove agent "+m.Name, err, "node", id)
		}
		s.log.Info("agent removed", "name", m.Name, "node", id, "address", m.Address)
	}
	s.forgetOnce(ctx)
	return nil
}

// getsVote reports whether a non-voting member is waiting to become a voter, because it has registered and is not an agent.
func (s *Services) getsVote(id string) (yes bool) {
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		n := view.NodeOf(id)
		yes = n != nil && !n.Agent
	})
	return yes
}

// removeSilent removes the agents that have been silent for too long.
func (s *Services) removeSilent(ctx context.Context) {
	var agents []string
	for _, m := range s.node.Members() {
		if !m.Voter && !s.getsVote(m.ID) {
			agents = append(agents, m.ID)
		}
	}
	// A leader that is cut off hears from no agents, so it must first confirm that it is still the leader.
	if len(s.cfg.SilentAgents(agents)) == 0 || s.node.Barrier(ctx) != nil {
		return
	}
	for _, id := range s.cfg.SilentAgents(agents) {
		s.log.Warn("an agent was silent for agent-timeout and is removed; it joins again when it is back", "node", id, "name", (&clusterService{s: s}).nameOf(id))
		if err := s.RemoveAgent(ctx, id); err != nil && ctx.Err() == nil {
			s.log.Warn("a silent agent could not be removed", "node", id, "err", err)
		}
	}
}
