package driver

import (
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `assign` proposes streams for the subtasks that have none. A job starts only when every subtask has a slot. After that, subtasks
// are assigned as slots become free, and a region is always assigned as a whole.
func (d *Driver) assign(now time.Time, view *coordinator.View, j *internalv1.Job, t *jobTimers) *internalv1.Command {
	regions, alone := d.waiting(now, j, t)
	if len(regions)+len(alone) == 0 {
		return nil
	}
	if first := j.Status == holdfastv1.JobStatus_JOB_STATUS_CREATED; first && (coordinator.OutputFirst(j) || !d.enough(now, view, j)) {
		return nil
	}
	free := d.slotsFor(now, view, j, &t.balance)
	if free == nil {
		return nil
	}
	var targets []*internalv1.AssignTarget
	for _, region := range regions { // regions come first, because not every stream can run a region's subtasks
		before := free.copy()
		more, missing := free.pick(view, region)
		if len(missing) > 0 || len(targets)+len(more) > maxTargets {
			free = before
			continue
		}
		targets = append(targets, more...)
	}
	more, _ := free.pick(view, alone)
	targets = append(targets, more[:min(len(more), maxTargets-len(targets))]...)
	if len(targets) == 0 {
		return nil
	}
	return &internalv1.Command{Command: &internalv1.Command_Assign{Assign: &internalv1.Assign{
		JobId: j.JobId, Targets: targets, TimeMs: now.UnixMilli(),
	}}}
}

// `waiting` lists the subtasks that may be assigned now. `regions` holds all subtasks, even finished ones, of each region that has
// no running attempt. `alone` holds the waiting subtasks outside regions.
func (d *Driver) waiting(now time.Time, j *internalv1.Job, t *jobTimers) (regions [][]coordinator.SubtaskRef, alone []coordinator.SubtaskRef) {
	due := func(v *internalv1.Vertex, st *internalv1.Subtask) bool {
		waiting := st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING
		failed := st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FAILED && d.restartDue(now, j, t)
		return v.SplitsRecorded && (waiting || failed)
	}
	done := coordinator.FinishedForGood(j)
	for _, v := range j.Vertices {
		switch v.Region {
		case 0:
			for _, st := range v.Subtasks {
				if due(v, st) {
					alone = append(alone, coordinator.SubtaskRef{Job: j, Vertex: v, Subtask: st})
				}
			}
		case v.Id:
			var region []coordinator.SubtaskRef
			whole := true
			coordinator.ForRegion(j, v, func(v *internalv1.Vertex, st *internalv1.Subtask) {
				whole = whole && !done(v, st) && (st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED || due(v, st))
				region = append(region, coordinator.SubtaskRef{Job: j, Vertex: v, Subtask: st})
			})
			if whole {
				regions = append(regions, region)
			}
		}
	}
	return regions, alone
}

// `enough` reports whether there is a slot for every subtask of a job that is starting.
func (d *Driver) enough(now time.Time, view *coordinator.View, j *internalv1.Job) bool {
	for _, v := range j.Vertices {
		if !v.SplitsRecorded && !j.Candidate {
			return false
		}
	}
	return len(d.unmatched(now, view, j)) == 0
}

// restartDue reports whether the restart delay of a failed subtask has passed. The delay counts from when this leader first saw the
// failure, because the times in the log come from another node's clock.
func (d *Driver) restartDue(now time.Time, j *internalv1.Job, t *jobTimers) bool {
	if t.notBefore != j.Restart.NotBeforeMs {
		t.notBefore = j.Restart.NotBeforeMs
		wait := t.notBefore - j.Restart.LastFailureMs
		t.restartAt = now.Add(time.Duration(max(wait, 0)) * time.Millisecond)
		t.failedAt = now
	}
	if t.repairedAt.After(t.failedAt.Add(-repairCovers)) && now.Sub(t.failedAt) >= leastBackoff && jobspec.HasDefaultRestarts(j.Spec) {
		return true
	}
	return !now.Before(t.restartAt)
}

// A repair cuts the default back-off short, to leastBackoff. It also covers a failure within repairCovers, since that attempt may have met
// the outage.
const leastBackoff, repairCovers = time.Second, 5 * time.Second

// maxTargets limits the subtasks in one Assign, so that the Assign always fits into a command. A whole region fits into one Assign.
const maxTargets = coordinator.MaxRegion
