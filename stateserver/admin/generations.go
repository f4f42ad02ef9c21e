package admin

import (
	"context"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/migration"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
	"github.com/holdfast-io/holdfast/stateserver/link"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
)

// maxRelease bounds SubmitRequest.release.
const maxRelease = 128

// maxCompared is how many times a submission may be compared with its job. The comparison is repeated if the job changes before the
// log applies the submission.
const maxCompared = 5

// submitVersion proposes a submission to the log. If the submission is a new version of a live job, the proposal also states how
// the two versions differ, and whether the new one can continue from the live job's state.
func (j *jobService) submitVersion(ctx context.Context, c *internalv1.SubmitJob, r *holdfastv1.SubmitRequest) (*internalv1.CommandResult, error) {
	command := &internalv1.Command{Command: &internalv1.Command_SubmitJob{SubmitJob: c}}
	c.Release, c.ReplacesGeneration, c.Fresh, c.DroppedStates = r.Release, r.ReplacesGeneration, r.Fresh, r.DroppedStates
	c.StandsBy, c.OwnParallelism = r.StandsBy, r.OwnParallelism
	c.NoTakeOver, c.User = access.NoTakeOver(ctx, c.Spec.Name), access.User(ctx)
	for i := 1; ; i++ {
		cur, err := j.ofLeader(ctx, c.Spec.Name)
		if err != nil && status.Code(err) != codes.NotFound {
			return nil, err
		}
		c.ComparedJobId, c.Difference, c.Unfit = "", "", nil
		if s := cur.GetSummary(); s != nil && !coordinator.Ended(s.Status) {
			c.ComparedJobId, c.Difference = s.JobId, jobspec.Difference(coordinator.Declared(cur.Spec, cur.ParallelismOverrides), c.Spec)
			if c.Difference == "" {
				c.Difference = "another release, with an equal specification"
			}
			c.Unfit = snapshots.CheckContinues(j.s.toContinue(cur), c.Spec, r.DroppedStates)
		} else if e := j.s.fitsLast(ctx, c, cur); e != nil {
			return nil, failure.Status(e)
		}
		res, e := j.decide(ctx, command)
		if _, other := e.GetMetadata()["compared"]; !other || i == maxCompared {
			return res, failure.Status(e)
		}
	}
}

// Rollback implements holdfastv1.JobService.
func (j *jobService) Rollback(ctx context.Context, r *holdfastv1.RollbackRequest) (*holdfastv1.RollbackResponse, error) {
	request, err := requestID(r.RequestId)
	if err != nil {
		return nil, err
	}
	cur, err := j.ofLeader(ctx, r.Job)
	if err != nil {
		return nil, err
	}
	if e := j.checkRollback(ctx, cur, r); e != nil {
		return nil, failure.Status(e)
	}
	res, err := j.propose(ctx, &internalv1.Command{Command: &internalv1.Command_Rollback{Rollback: &internalv1.Rollback{
		JobId: cur.Summary.JobId, RequestId: request, Generation: r.Generation, FromTakeOver: r.FromTakeOver, NewJobId: link.RandomID(), TimeMs: j.s.node.Now().UnixMilli(),
	}}})
	if err != nil {
		return nil, err
	}
	out := &holdfastv1.RollbackResponse{JobId: res.JobId}
	j.s.node.Read(func(view *coordinator.View, _ *keyed.Store) { out.Generation, _ = view.GenerationOf(res.JobId) })
	return out, nil
}

// checkRollback refuses a rollback to a program that cannot read the current state, or whose states were dropped. States that the
// program never had stay with the generation that owns them.
func (j *jobService) checkRollback(ctx context.Context, cur *holdfastv1.JobDescription, r *holdfastv1.RollbackRequest) *holdfastv1.Error {
	was, _ := jobview.RollbackTarget(cur, r.Generation, func(id string) (*holdfastv1.JobDescription, error) { return j.ofLeader(ctx, id) })
	if was == nil { // the log reports the error
		return nil
	}
	const incompatible = holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE
	if err := j.s.cfg.SQL.CheckRollback(was.Spec, cur.Spec); err != nil {
		return coordinator.Failure(incompatible, fmt.Sprintf("cannot roll back to generation %d: %v", was.Generation, err), "job_id", cur.Summary.JobId)
	}
	if r.FromTakeOver {
		return nil
	}
	if err := was.CheckDroppedStates(cur); err != nil {
		return coordinator.Failure(incompatible, err.Error(), "job_id", cur.Summary.JobId)
	}
	e := snapshots.CheckContinues(j.s.toContinue(cur), migration.Job(was.Spec), nil)
	if e.GetReason() != incompatible {
		return nil
	}
	return coordinator.Failure(incompatible, fmt.Sprintf("generation %d cannot read the state as it is now: %s. With --from-take-over it continues from the state that generation %d took over; output since then appears again",
		was.Generation, e.Message, cur.Summary.Generation), "job_id", cur.Summary.JobId)
}

// Lock implements holdfastv1.JobService.
func (j *jobService) Lock(ctx context.Context, r *holdfastv1.LockRequest) (*holdfastv1.LockResponse, error) {
	request, err := requestID(r.RequestId)
	if err != nil {
		return nil, err
	}
	id, err := j.find(ctx, r.Job)
	if err != nil {
		return nil, err
	}
	res, err := j.propose(ctx, &internalv1.Command{Command: &internalv1.Command_LockJob{LockJob: &internalv1.LockJob{
		JobId: id, RequestId: request, Unlock: r.Unlock, TimeMs: j.s.node.Now().UnixMilli(),
	}}})
	if err != nil {
		return nil, err
	}
	out := &holdfastv1.LockResponse{}
	j.s.node.Read(func(view *coordinator.View, _ *keyed.Store) { out.Generation, _ = view.GenerationOf(res.JobId) })
	return out, nil
}
