package stateserver

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// sweepEvery is how often the node drops records that wait for attempts which will never start.
const sweepEvery = time.Second

// sweepExchange drops the records of attempts that have ended.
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

// epochOf returns the epoch of a subtask's newest log entry that this node has applied. For a subtask that will not run, it returns
// the node's applied index, since any future entry has a higher epoch.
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
