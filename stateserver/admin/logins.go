package admin

import (
	"context"
	"fmt"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/output"
)

// Limits of the logins of one job.
const (
	maxLogins     = 256
	maxLoginBytes = 2 << 20
)

// LendLogins implements holdfastv1.JobService. A node that does not answer gets the logins with the program's next call.
func (j *jobService) LendLogins(ctx context.Context, r *holdfastv1.LendLoginsRequest) (*holdfastv1.LendLoginsResponse, error) {
	if size := proto.Size(r); len(r.Logins) > maxLogins || size > maxLoginBytes {
		return nil, failure.InvalidRequest("logins", fmt.Sprintf("there are %d logins of %d bytes, at most %d of %d bytes are allowed",
			len(r.Logins), size, maxLogins, maxLoginBytes))
	}
	lent := &holdfastv1.LendLoginsRequest{Logins: r.Logins}
	var nodes []string
	var e *holdfastv1.Error
	j.s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		var id string
		if id, e = view.JobID(r.Job); e == nil {
			lent.Job = view.JobName(id)
		}
		for _, n := range view.SortedNodes() { // agents publish too
			nodes = append(nodes, n.NodeId)
		}
	})
	if e != nil {
		return nil, failure.Status(e)
	}
	j.s.KeepLogins(lent)
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	var wg sync.WaitGroup
	for _, id := range nodes {
		if id == j.s.node.ID() {
			continue
		}
		wg.Go(func() {
			if peer, err := j.s.node.Peer(id); err == nil {
				_, _ = peer.KeepLogins(ctx, &internalv1.KeepLoginsRequest{Lent: lent}) // the program repeats its call
			}
		})
	}
	wg.Wait()
	return &holdfastv1.LendLoginsResponse{}, nil
}

// KeepLogins keeps logins in this node's memory, for its publishers.
func (s *Services) KeepLogins(r *holdfastv1.LendLoginsRequest) {
	output.KeepLogins(r.GetJob(), r.GetLogins(), s.cfg.Connectors.Env)
}
