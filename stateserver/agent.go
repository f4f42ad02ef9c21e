package stateserver

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/raftstore"
)

const (
	// joinEvery is how often an agent checks whether it is a member, and asks to join if not.
	joinEvery = 200 * time.Millisecond
	// joinPause is the pause between two rounds over all addresses.
	joinPause = time.Second
	// firstJoinTold is how long an agent tries to join before logging that no node has accepted it. joinTold is the interval at
	// which that message is repeated.
	firstJoinTold, joinTold = 2 * time.Second, 10 * time.Second
)

// keepJoined asks the cluster to add this agent. It asks at startup, and again whenever the agent has been removed, for example
// after a long silence.
func (s *Server) keepJoined(ctx context.Context) {
	tick := time.NewTicker(joinEvery)
	defer tick.Stop()
	told := time.Now().Add(firstJoinTold - joinTold)
	for {
		if s.isOut() {
			why := s.join(ctx)
			if why != "" && time.Since(told) >= joinTold && ctx.Err() == nil {
				told = time.Now()
				s.log.Warn("this agent has not joined a cluster yet; it keeps trying", "name", s.node.Name(), "tried", why)
			}
			pause(ctx, joinPause)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// isOut reports whether this agent is not a member, or may have been removed from the cluster.
func (s *Server) isOut() bool {
	since := s.leaderless.Load()
	return s.node.Membership() != raftstore.IsMember || since != nil && time.Since(*since) > leaderlessDoubt
}

// `join` asks each known node in turn to add this agent. If none accepts, it returns a description of the failures.
func (s *Server) join(ctx context.Context) string {
	addresses := slices.Clone(s.cfg.JoinAddresses)
	for _, m := range s.node.Members() {
		if m.Voter && !slices.Contains(addresses, m.Address) {
			addresses = append(addresses, m.Address)
		}
	}
	var tried []string
	for _, a := range addresses {
		err := s.node.Join(ctx, a)
		if err == nil {
			return ""
		}
		tried = append(tried, a+": "+err.Error())
	}
	return strings.Join(tried, "; ")
}

// Leave removes this agent from its cluster, so that the agent's membership ends at once and the nodes need not keep log entries
// for the agent.
func (s *Server) Leave(ctx context.Context) {
	s.stopJoining()
	if s.node.Membership() != raftstore.IsMember {
		return
	}
	if err := s.node.Leave(ctx); err != nil {
		s.log.Warn("this agent could not leave; the cluster removes it after agent-timeout", "err", err)
	}
}
