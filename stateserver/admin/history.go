package admin

import (
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/history"
)

// ReadHistory implements holdfastv1.JobService.
func (j *jobService) ReadHistory(_ context.Context, r *holdfastv1.ReadHistoryRequest) (*holdfastv1.ReadHistoryResponse, error) {
	out := &holdfastv1.ReadHistoryResponse{StepMs: uint32(history.Step.Milliseconds())}
	var e *holdfastv1.Error
	j.s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		var id string
		if id, e = view.JobID(r.Job); e != nil {
			return
		}
		out.Samples = j.s.cfg.History.Samples(view.JobName(id))
		out.Events = history.Timeline(view.RecordsNamed(view.JobName(id)), out.Samples)
		if ended := view.JobRecord(id).EndedMs; ended != 0 { // later history belongs to the job's successors
			out.Samples = slices.DeleteFunc(out.Samples, func(s *holdfastv1.JobSample) bool { return s.TimeMs > ended })
			out.Events = slices.DeleteFunc(out.Events, func(x *holdfastv1.JobEvent) bool { return x.TimeMs > ended })
		}
	})
	if e != nil {
		return nil, failure.Status(e)
	}
	return out, nil
}
