package sqljob

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

const (
	// A repair begins settleTime after a trouble, so that a migration of several statements needs only one. A source counts as stalled
	// after stallTime.
	settleTime, stallTime = time.Second, 3 * time.Second
	// longestRetry limits the time between two attempts, and repairLimit the time of one.
	longestRetry, repairLimit = 15 * time.Second, 20 * time.Second
	// A job may be rebuilt freeRebuilds times in a row, and then once in rebuildEvery.
	freeRebuilds, rebuildEvery = 10, time.Minute
)

// healer spaces out the repairs of a job.
type healer struct {
	// `cause` is the job's impediment, which it has had since `since`. Attempts to end it began at `began`, and the next is due at `next`.
	cause              string
	since, began, next time.Time
	// `rested` is when the job will have all its free rebuilds again.
	rested time.Time
}

// due reports whether to try a repair now. Attempts become rarer while the results are not current.
func (h *healer) due(t trouble, now time.Time) bool {
	wait := settleTime
	if t == stalled {
		wait = stallTime
	}
	if now.Sub(h.since) < wait || now.Before(h.next) || h.rested.Sub(now) > freeRebuilds*rebuildEvery {
		return false
	}
	if h.began.IsZero() {
		h.began = now
	}
	h.next = now.Add(min(settleTime+now.Sub(h.began)/4, longestRetry))
	return true
}

// heal repairs the job if that is due. `own` is the status that follows from the description.
func (v *supervisor) heal(ctx context.Context, d *holdfastv1.JobDescription, own *holdfastv1.ResultStatus) {
	h, now, t := &v.healer, time.Now(), troubleOf(d)
	if own.Cause != h.cause {
		h.cause = own.Cause
		h.since = now
	}
	switch held := heldOutput(d); {
	case own.State == jobview.Current && len(v.findings.Doubts) > 0:
		t = diverged
	case own.State == jobview.Current:
		h.began = time.Time{}
		h.next = now
	case t == noTrouble && held != nil && !held.Failing:
		t = stalled
	}
	if t == noTrouble {
		v.obstacle = ""
	}
	if t == noTrouble || len(v.plan.operators(usesDatabase)) == 0 || !feature.SQLRebuilds.EnabledAt(v.node.Link().ClusterVersion()) || !h.due(t, now) {
		return
	}
	v.visit(ctx, own, "")
	if v.unheard != nil || v.findings.Restoring || v.findings.Rival != nil {
		return
	}
	v.obstacle = ""
	if err := v.repair(ctx, d, t); err != nil && (t != stalled || errors.As(err, new(*refusal.Error)) || errors.As(err, new(manualRebuild))) {
		v.obstacle = obstacleText(err)
	}
	v.visitedAt = time.Time{}
}

func (v *supervisor) repair(ctx context.Context, d *holdfastv1.JobDescription, t trouble) error {
	ctx, cancel := context.WithTimeout(ctx, repairLimit)
	defer cancel()
	x, err := v.submission(ctx)
	if x == nil {
		return err
	}
	defer x.close()
	if v.plan.independent() { // its keeper makes all other repairs
		return x.join(ctx, v.plan)
	}
	if x.lacksView(ctx, x.before, true) {
		return errDropped
	}
	replaced, err := x.repair(ctx, x.before, t)
	if replaced && err == nil {
		v.healer.rested = time.Now().Add(max(time.Until(v.healer.rested), 0) + rebuildEvery)
		v.log.Info("the job is planned again", "because", v.reported.GetCause())
		return nil
	}
	// The old plan may fit again, even if a new one would differ.
	if isSuspended(d) && t == outdated && (err == nil || v.healer.next.Sub(v.healer.since) > 2*longestRetry) {
		return errors.Join(err, x.resume(ctx))
	}
	return err
}

var (
	errDropped  = errors.New("run the job's `holdfast sql` command again to create the dropped table")
	errReplaced = errors.New("the job has been submitted again")
)

// submission returns the leader's own submission of the job's script, or nil if the generation has ended.
func (v *supervisor) submission(ctx context.Context) (*submission, error) {
	request := requestOf(v.name, v.plan)
	request.RequestId = link.RandomID()
	x, err := newSubmission(ctx, v.node, request, v.name)
	if err != nil || x.current.GetSummary().GetJobId() != v.jobID || !x.alive() {
		return nil, err
	}
	x.unasked = true
	return x, nil
}
