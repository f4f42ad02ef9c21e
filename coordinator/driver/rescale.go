package driver

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A job is rescaled by the processes that it has: they join it again, each with the slots that it was given, or with as many as
// the job has subtasks by then.

// enoughAt reports whether a job will have a slot for each subtask at another parallelism, once its processes have joined that. One
// without any process waits for them at the new one as it does at the old.
func (d *Driver) enoughAt(now time.Time, view *coordinator.View, old, next *internalv1.Job) bool {
	return len(d.missingAt(now, view, old, next)) == 0
}

func (d *Driver) missingAt(now time.Time, view *coordinator.View, old, next *internalv1.Job) []coordinator.SubtaskRef {
	offers := d.offers(now, old, next)
	if len(offers) == 0 {
		return nil
	}
	var want []coordinator.SubtaskRef
	coordinator.ForSubtasks(next, func(v *internalv1.Vertex, st *internalv1.Subtask) {
		want = append(want, coordinator.SubtaskRef{Job: next, Vertex: v, Subtask: st})
	})
	_, missing := newSlots(offers).pick(view, want)
	return missing
}

// offers returns the slots that processes will have, each as a stream of theirs.
func (d *Driver) offers(now time.Time, old, next *internalv1.Job) (out []standby) {
	byProcess := map[string][]standby{}
	for node, r := range d.reports {
		if now.Sub(r.at) > d.cfg.NodeSilence {
			continue
		}
		for _, s := range slices.Concat(r.byJob[old.JobId], r.byJob[next.JobId]) {
			if !d.exited(s.ProcessId) {
				byProcess[s.ProcessId] = append(byProcess[s.ProcessId], standby{node, r.incarnation, s, false})
			}
		}
	}
	need := coordinator.CountSubtasks(next)
	for _, streams := range byProcess {
		for i := range min(slotsOf(streams, coordinator.CountSubtasks(old), need), need) {
			out = append(out, streams[i%len(streams)])
		}
	}
	return out
}

// slotsOf returns how many slots a process will have when the job needs so many. Older clients do not say whether they have a number of
// their own: those that offer fewer than the job has subtasks do.
func slotsOf(streams []standby, had, need int) int {
	switch n := streams[0].TaskSlots; {
	case n == nil && len(streams) < had:
		return len(streams)
	case n == nil || *n == 0:
		return need
	default:
		return int(*n)
	}
}

// ShortOf returns how many slots a job's processes lack for the given overrides, and how many slots the job needs.
func (d *Driver) ShortOf(now time.Time, view *coordinator.View, jobID string, overrides []*holdfastv1.ParallelismOverride) (missing, subtasks int) {
	old := view.JobRecord(jobID)
	if old == nil {
		return 0, 0
	}
	spec := coordinator.ScaledSpec(coordinator.Declared(old.Spec, old.Overrides), overrides)
	next := &internalv1.Job{Spec: spec, Vertices: coordinator.BuildVertices(spec, view.ClusterVersion())}
	return len(d.missingAt(now, view, old, next)), coordinator.CountSubtasks(next)
}

// Operators whose program leaves their parallelism to the cluster have as many subtasks as the processes of the job have slots. It
// follows them once their number has been another one for a while, so that a rolling deployment is one rescale at most.

// fit is a parallelism that the slots of a job would allow, since when.
type fit struct {
	parallelism uint32
	since       time.Time
}

// autoscale proposes to rescale a job whose processes have had slots for another parallelism for long enough.
func (d *Driver) autoscale(now time.Time, view *coordinator.View, j *internalv1.Job, t *jobTimers) *internalv1.Command {
	if !t.mayScale {
		return nil
	}
	is := autoParallelism(j)
	if is == 0 || !view.Has(feature.LiveRescale) || j.Locked || j.Stopping || view.CandidateOf(j) != nil || j.Status == holdfastv1.JobStatus_JOB_STATUS_CREATED {
		t.fits = fit{}
		return nil
	}
	to := d.fitting(now, view, j)
	wait := d.cfg.ScaleUp
	if to < is {
		wait = d.cfg.ScaleDown
	}
	switch {
	case to == 0 || to == is:
		t.fits = fit{}
		return nil
	case t.fits.parallelism != to:
		t.fits = fit{to, now}
		return nil
	case now.Sub(t.fits.since) < wait:
		return nil
	}
	t.fits = fit{}
	id := sha256.Sum256(fmt.Append(nil, j.JobId, " at ", to, " ", now.UnixMilli()))
	return &internalv1.Command{Command: &internalv1.Command_RescaleJob{RescaleJob: &internalv1.RescaleJob{
		JobId: j.JobId, NewJobId: hex.EncodeToString(id[:16]), Overrides: autoOverrides(j, to), TimeMs: now.UnixMilli(),
	}}}
}

// isAuto reports whether the parallelism of an operator is that of the slots. A person may have given it another one.
func isAuto(j *internalv1.Job, o *holdfastv1.Operator) bool {
	if !o.AutoParallelism {
		return false
	}
	x := coordinator.OverrideOf(j.Overrides, o.Uid)
	return x == nil || x.Auto
}

// autoParallelism is that of the operators that follow the slots, 0 if a job has none.
func autoParallelism(j *internalv1.Job) uint32 {
	for _, o := range j.Spec.Operators {
		if isAuto(j, o) {
			return o.Parallelism
		}
	}
	return 0
}

// autoOverrides are those of a job whose operators that follow the slots have another parallelism, as far as each can.
func autoOverrides(j *internalv1.Job, parallelism uint32) (out []*holdfastv1.ParallelismOverride) {
	most := map[string]uint32{} // by group
	groups := coordinator.ScaleGroups(j.Spec.Operators)
	for _, o := range j.Spec.Operators {
		if n, seen := most[groups[o.Uid]]; !seen || o.MaxParallelism < n {
			most[groups[o.Uid]] = o.MaxParallelism
		}
	}
	for _, o := range j.Spec.Operators {
		x := coordinator.OverrideOf(j.Overrides, o.Uid)
		if isAuto(j, o) {
			x = &holdfastv1.ParallelismOverride{OperatorUid: o.Uid, Parallelism: min(parallelism, most[groups[o.Uid]]), Declared: coordinator.DeclaredBy(j, o), Auto: true}
		}
		if x != nil && x.Parallelism != x.Declared {
			out = append(out, x)
		}
	}
	return out
}

// fitting returns the highest parallelism that the slots of a job's processes and its quotas allow; 0: it has no process. One without a number of
// its own has one for each chain, so that the parallelism is the number of processes.
func (d *Driver) fitting(now time.Time, view *coordinator.View, j *internalv1.Job) uint32 {
	fixed, processes := 0, map[string]int{}
	for _, r := range d.reports {
		if now.Sub(r.at) > d.cfg.NodeSilence {
			continue
		}
		for _, s := range r.byJob[j.JobId] {
			if _, seen := processes[s.ProcessId]; !seen && !d.exited(s.ProcessId) {
				processes[s.ProcessId] = int(s.GetTaskSlots())
			}
		}
	}
	open := 0
	for _, n := range processes {
		fixed += n
		if n == 0 {
			open++
		}
	}
	if len(processes) == 0 {
		return 0
	}
	most := slices.MaxFunc(j.Spec.Operators, func(a, b *holdfastv1.Operator) int { return int(a.MaxParallelism) - int(b.MaxParallelism) }).MaxParallelism
	for p := min(most, uint32(fixed+open)); p > 1; p-- {
		spec := coordinator.ScaledSpec(coordinator.Declared(j.Spec, j.Overrides), autoOverrides(j, p))
		next := &internalv1.Job{Spec: spec, Vertices: coordinator.BuildVertices(spec, view.ClusterVersion())}
		if coordinator.CheckGraph(spec, view.ClusterVersion()) == nil && coordinator.CountSubtasks(next) <= fixed+open*len(next.Vertices) && view.AdmitSubtasks(next, j) == nil {
			return p
		}
	}
	return 1
}
