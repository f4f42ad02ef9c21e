package admin

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// Rescale implements holdfastv1.JobService. Only the leader answers: it knows the slots of the job.
func (j *jobService) Rescale(ctx context.Context, r *holdfastv1.RescaleRequest) (*holdfastv1.RescaleResponse, error) {
	request, err := requestID(r.RequestId)
	if err != nil {
		return nil, err
	}
	for i := 1; ; i++ {
		c, out, e := j.planRescale(r)
		if e != nil {
			return nil, failure.Status(e)
		}
		c.RequestId, c.NewJobId, c.TimeMs = request, link.RandomID(), j.s.node.Now().UnixMilli()
		res, e := j.decide(ctx, &internalv1.Command{Command: &internalv1.Command_RescaleJob{RescaleJob: c}})
		if _, other := e.GetMetadata()["compared"]; other && i < maxCompared {
			continue
		}
		out.JobId = res.GetJobId()
		return out, failure.Status(e)
	}
}

// planRescale works out what a rescale changes, and whether it is possible.
func (j *jobService) planRescale(r *holdfastv1.RescaleRequest) (c *internalv1.RescaleJob, out *holdfastv1.RescaleResponse, e *holdfastv1.Error) {
	j.s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		var id string
		if id, e = view.JobID(r.Job); e != nil {
			return
		}
		d := view.Describe(id)
		if coordinator.Ended(d.Summary.Status) {
			c, out = &internalv1.RescaleJob{JobId: id}, &holdfastv1.RescaleResponse{}
			return // the log says so
		}
		running := jobspec.Running{Spec: d.Spec, Overrides: d.ParallelismOverrides, Own: view.OwnParallelism(id), Splits: map[string]uint32{}}
		for _, s := range d.Subtasks {
			running.Splits[s.OperatorUid] += s.Splits
		}
		c = &internalv1.RescaleJob{JobId: id}
		if c.Overrides, e = jobspec.Rescale(running, r.OperatorUid, r.Parallelism); e != nil {
			return
		}
		if missing, all := j.s.cfg.ShortOf(view, id, c.Overrides); missing > 0 {
			e = coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_NOT_ENOUGH_SLOTS, fmt.Sprintf(
				"job %q needs %d slots for that, and %d are missing: start more processes of the program, or give each more (HOLDFAST_TASK_SLOTS)", d.Spec.Name, all, missing),
				"missing", fmt.Sprint(missing))
			e.Outcome = holdfastv1.Outcome_OUTCOME_NOT_APPLIED
			return
		}
		out = &holdfastv1.RescaleResponse{Changes: changesOf(d, c.Overrides)}
	})
	return c, out, e
}

// changesOf lists the operators whose parallelism changes.
func changesOf(d *holdfastv1.JobDescription, overrides []*holdfastv1.ParallelismOverride) (out []*holdfastv1.ParallelismChange) {
	to := map[string]uint32{}
	for _, x := range overrides {
		to[x.OperatorUid] = x.Parallelism
	}
	for i, o := range coordinator.Declared(d.Spec, d.ParallelismOverrides).Operators {
		c := &holdfastv1.ParallelismChange{OperatorUid: o.Uid, From: d.Spec.Operators[i].Parallelism, To: o.Parallelism, Declared: o.Parallelism}
		if to[o.Uid] != 0 {
			c.To = to[o.Uid]
		}
		if c.From != c.To {
			out = append(out, c)
		}
	}
	return out
}
