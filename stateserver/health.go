package stateserver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// `progress` holds the applied indexes that the leader returned for this host's last two reports.
type progress struct {
	mu sync.Mutex
	// `leader` is the node that sent the indexes. They are reset when the leader changes.
	leader string
	// reports counts them.
	reports int
	// `before` and `last` are the older and the newer of the leader's applied indexes.
	before, last uint64
}

// `told` records an applied index that a leader has reported.
func (p *progress) told(leader string, applied uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.leader != leader {
		p.leader, p.reports, p.last = leader, 0, applied
	}
	p.reports++
	p.before, p.last = p.last, applied
}

// `goal` returns the index that a node must have applied to count as caught up. It uses the leader's index from the previous
// report, so that a follower that lags by milliseconds does not alternate between ready and not ready.
func (p *progress) goal(leader string) (index uint64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.leader != leader || p.reports == 0 {
		return 0, false
	}
	return p.before, true
}

// `silence` returns how long this node has been without a leader. It returns false if the node knows a leader.
func (s *Server) silence() (time.Duration, bool) {
	since := s.leaderless.Load()
	if since == nil {
		return 0, false
	}
	return time.Since(*since), true
}

// Alive returns nil if the process is healthy, or the reason why the process should be restarted.
func (s *Server) Alive() error {
	if s.node.Stats().Halted {
		return errors.New("this node has stopped applying the log, because its state would differ from that of the other nodes; the node's log messages give the reason")
	}
	return nil
}

// startPatience is how long a node that has just started may take to find an existing leader.
const startPatience = 5 * time.Second

// AwaitsOthers reports whether this node has been without a leader ever since startup, for so long that the other nodes are
// probably down.
func (s *Server) AwaitsOthers() bool {
	since, leaderless := s.silence()
	return leaderless && !s.led.Load() && since > startPatience && s.Alive() == nil && s.ctx.Err() == nil && !s.sessions.IsDraining() && s.node.Membership() == raftstore.IsMember
}

// AwaitsUpgrades reports whether the cluster serves nobody only because other nodes have not started with this release yet.
func (s *Server) AwaitsUpgrades() bool {
	names := s.admin.Unupgraded()
	return s.unserved() != nil && len(names) > 0 && !slices.Contains(names, s.node.Name()) && s.Alive() == nil
}

// Ready returns nil if this node belongs to a cluster, knows the leader and keeps up with the leader's log. Otherwise Ready returns
// the reason why the node should get no work.
func (s *Server) Ready() error {
	if err := s.Alive(); err != nil {
		return err
	}
	if s.ctx.Err() != nil || s.sessions.IsDraining() {
		return errors.New("this node is draining")
	}
	id := s.node.ID()
	member := false
	for _, m := range s.node.Members() {
		member = member || m.ID == id
	}
	if !member {
		return fmt.Errorf("this node (%s) belongs to no cluster: it waits to be added, or was removed", id)
	}
	leader := s.node.LeaderID()
	if leader == "" {
		since, _ := s.silence()
		return fmt.Errorf("this node has had no leader for %s; a majority of the nodes must be up and reach each other", since.Round(time.Millisecond))
	}
	if e := s.unserved(); e != nil {
		return errors.New(e.Message)
	}
	if leader == id {
		if !s.lead.Leads() {
			return errors.New("this node was just elected, and has not yet applied all entries that earlier leaders committed")
		}
		return nil
	}
	goal, ok := s.progress.goal(leader)
	if !ok {
		return fmt.Errorf("this node has not yet learned the commit index from the leader %s", leader)
	}
	if applied := s.node.AppliedIndex(); applied < goal {
		return fmt.Errorf("this node is catching up: it has applied index %d, and the leader has applied %d", applied, goal)
	}
	return nil
}

// cutOff reports whether this node has had no leader for half the session timeout. Such a node can do nothing for its workers. The
// workers should resume on another node before a leader reassigns their subtasks.
func (s *Server) cutOff() bool {
	since := s.leaderless.Load()
	return since != nil && time.Since(*since) > s.cfg.SessionTimeout/2
}

func cutOffError() *holdfastv1.Error {
	e := failure.NoLeader()
	e.Message = "this node has had no leader for half the session timeout; resume on another node"
	return e
}

// watchHealth keeps the gRPC health status at SERVING while a leader is known.
func (s *Server) watchHealth(ctx context.Context) {
	changes, stop := s.node.LeaderChanges()
	defer stop()
	for {
		st := healthv1.HealthCheckResponse_NOT_SERVING
		if s.node.LeaderID() != "" {
			st = healthv1.HealthCheckResponse_SERVING
			s.leaderless.Store(nil)
			s.led.Store(true)
		} else {
			now := time.Now() // keep the monotonic reading, because wall time may jump
			s.leaderless.CompareAndSwap(nil, &now)
		}
		s.health.SetServingStatus("", st)
		select {
		case <-changes:
		case <-ctx.Done():
			return
		}
	}
}

// catchUpWait is how long a stream waits for a newly started node to catch up. If all nodes are starting, this is usually long
// enough. If other nodes are already serving, the client is better off trying one of those nodes.
const catchUpWait = 200 * time.Millisecond

// catchUp waits until this node has caught up.
func (s *Server) catchUp(ctx context.Context) {
	if s.node.WaitMember(ctx) == nil && s.node.CatchUp(ctx) == nil {
		close(s.caughtUp)
	}
}

// awaitCaughtUp waits briefly for this node to catch up, and returns an error if the node does not. Until then the node can neither
// resume nor assign an attempt, whereas another node can.
func (s *Server) awaitCaughtUp(ctx context.Context) *holdfastv1.Error {
	t := time.NewTimer(catchUpWait)
	defer t.Stop()
	select {
	case <-s.caughtUp:
		return nil
	case <-t.C:
	case <-ctx.Done():
	case <-s.ctx.Done():
	}
	e := failure.NoLeader()
	e.Message = "this node has just started and has not caught up; resume on another node"
	return e
}
