package stateserver

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// sweepEvery is how often records are dropped that wait for attempts which never come.
const sweepEvery = time.Second

// sweepExchange drops records whose attempts are over.
func (s *Server) sweepExchange(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			s.exchange.Sweep(s.epochOf)
		case <-ctx.Done():
			return
		}
	}
}

// epochOf returns the epoch of the newest entry for a subtask that this node has applied. For one that is not to run it is how far the node
// has applied the log: an entry that is still to come is a later one.
func (s *Server) epochOf(subtask uint64) (epoch uint64) {
	epoch = s.node.AppliedIndex()
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		v, ok := view.Subtask(subtask)
		if ok && !coordinator.Ended(v.JobStatus) && (v.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING || v.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED) {
			epoch = v.Token
		}
	})
	return epoch
}
