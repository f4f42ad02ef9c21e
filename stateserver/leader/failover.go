package leader

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// dialWait is how long the leader waits for a node whose report is overdue to accept or refuse a connection.
const dialWait = time.Second

// dialOverdue finds out whether the nodes whose reports are overdue have died, until ctx ends. A dead process on a machine that still runs
// refuses connections, so its work need not wait for a timeout.
func (l *Leadership) dialOverdue(ctx context.Context, d *driver.Driver) {
	var dials sync.WaitGroup
	defer dials.Wait()
	for {
		var nodes []string
		var next time.Duration
		l.store.Read(func(view *coordinator.View, _ *keyed.Store) {
			l.mu.Lock()
			defer l.mu.Unlock()
			nodes, next = d.Overdue(l.now(), view)
		})
		for _, node := range nodes {
			dials.Go(func() {
				refused := node != l.store.ID() && l.refuses(ctx, node)
				l.mu.Lock()
				defer l.mu.Unlock()
				d.Dialed(node, refused)
				signal(l.wakeup)
			})
		}
		select {
		case <-time.After(next):
		case <-ctx.Done():
			return
		}
	}
}

// `refuses` reports whether a connection to a node fails for another reason than a timeout.
func (l *Leadership) refuses(ctx context.Context, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, dialWait)
	defer cancel()
	conn, err := l.store.DialPeer(ctx, node)
	if err == nil {
		_ = conn.Close() // nothing was sent
		return false
	}
	return ctx.Err() == nil && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, os.ErrDeadlineExceeded)
}

// Successor returns another voter that is fit to lead, or "" if there is none or this node does not lead.
func (l *Leadership) Successor() string {
	var voters []string
	for _, m := range l.store.Members() {
		if m.Voter && m.ID != l.store.ID() {
			voters = append(voters, m.ID)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.driver == nil {
		return ""
	}
	return l.driver.Successor(l.now(), voters)
}

// Problems returns the problems of a node, or none if this node does not lead.
func (l *Leadership) Problems(node string) []*holdfastv1.NodeProblem {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.driver == nil {
		return nil
	}
	return l.driver.Problems(l.now(), node)
}
