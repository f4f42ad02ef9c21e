package stateserver

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// This file decides when this node gives its workers up. docs/internals/failover.md has the rules.

const (
	// raisedFor is how long a node keeps the longer failover timeout that a stall has earned it.
	raisedFor = 10 * time.Minute
	// handOverPause is the least time between two tries of a sick leader to hand over.
	handOverPause = 10 * time.Second
)

// `contact` follows the answers to this node's reports.
type contact struct {
	// `usual` is the failover timeout without stalls, or 0 for none. `longest` is its limit. One report counts for at most `round`.
	usual, longest, round time.Duration

	mu                            sync.Mutex
	triedAt, answeredAt, raisedAt time.Time
	raised                        time.Duration
	// `unanswered` is how long the node has reported in vain. A stall of the node itself counts as one round.
	unanswered time.Duration
}

// note records the outcome of a report, and reports whether the node has lost contact with it.
func (c *contact) note(now time.Time, answered bool) (lost bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	timeout, before := c.timeoutAt(now), c.unanswered
	c.unanswered += min(now.Sub(c.triedAt), c.round)
	c.triedAt = now
	if !answered {
		return before < timeout && c.unanswered >= timeout
	}
	if gap := now.Sub(c.answeredAt); gap >= timeout && gap < c.longest { // the node was suspected, and has come back
		c.raised = min(2*timeout, c.longest)
		c.raisedAt = now
	}
	c.answeredAt = now
	c.unanswered = 0
	return false
}

// timeoutAt returns the failover timeout. The caller holds mu.
func (c *contact) timeoutAt(now time.Time) time.Duration {
	if now.Sub(c.raisedAt) < raisedFor {
		return c.raised
	}
	return c.usual
}

// state returns the failover timeout, and whether no report has been answered for that long.
func (c *contact) state(now time.Time) (timeout time.Duration, lost bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	timeout = c.timeoutAt(now)
	return timeout, timeout > 0 && c.unanswered >= timeout
}

// FailoverTimeout returns how long a client of a job should wait for a sign of life from this node. It returns 0 if the session timeout
// applies. `job` is an id or a name, and `resumes` says whether the client would resume its attempt on another node.
func (s *Server) FailoverTimeout(job string, resumes bool) time.Duration {
	timeout, _ := s.contact.state(time.Now())
	if timeout == 0 || timeout >= s.cfg.SessionTimeout || !s.movesSafely(job, resumes) {
		return 0
	}
	return timeout
}

func (s *Server) movesSafely(job string, resumes bool) (yes bool) {
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		id, e := view.JobID(job)
		yes = e == nil && view.MayFailOver() && coordinator.MovesSafely(view.JobRecord(id), resumes)
	})
	return yes
}

// unfitFor returns the reason why this node cannot serve a stream now, or nil if it can.
func (s *Server) unfitFor(hello *holdfastv1.Hello) *holdfastv1.Error {
	if e := s.unfit(); e != nil {
		return e
	}
	// The slots that a node runs itself do not accept moves.
	onNode := !hello.GetAcceptsMoves()
	if timeout, lost := s.contact.state(time.Now()); lost && s.movesSafely(hello.GetJobId(), !onNode) {
		e := failure.NoLeader()
		e.Message = fmt.Sprintf("no leader has answered node %s for %s; resume on another node", s.node.Name(), timeout)
		return e
	}
	if problem := s.faultOfHost(hello.GetJobId(), onNode); problem != nil {
		return failure.Overloaded(problem.Message + "; continue on another node")
	}
	return nil
}

// handOverIfSick passes the leadership on if this node is at fault for a resource, because the leader writes checkpoints' manifests and
// looks after databases.
func (s *Server) handOverIfSick(ctx context.Context) {
	if !s.lead.Leads() || time.Since(s.handedOverAt) < handOverPause {
		return
	}
	for _, r := range s.probes.Results() {
		if !r.AtFault {
			continue
		}
		if to := s.lead.Successor(); to != "" {
			s.handedOverAt = time.Now()
			err := s.node.TransferLeadership(ctx, to)
			s.log.Warn("handing the leadership over, because this node cannot use a resource", "resource", shownName(r.Resource), "to", to, "err", err)
		}
		return
	}
}
