package driver

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A job is rescaled with its existing processes. Each process rejoins the job with the number of slots that the process is
// configured for. If no number is configured, the process offers one slot for each subtask of the rescaled job.

// enoughAt reports whether a job will have a slot for each subtask at a new parallelism, once its processes have rejoined. A job
// without processes passes, since it would have to wait for processes at either parallelism.
func (d *Driver) enoughAt(now time.Time, view *coordinator.View, old, next *internalv1.Job) bool {
	return len(d.missingAt(now, view, old, next)) == 0
}

func (d *Driver) missingAt(now time.Time, view *coordinator.View, old, next *internalv1.Job) []coordinator.SubtaskRef {
	offers := d.offers(now, old, next)
	if !slices.ContainsFunc(offers, func(s standby) bool { return !runsQuery(next, s.OperatorUids) }) {
		return nil
	}
	var want []coordinator.SubtaskRef
	coordinator.ForSubtasks(next, func(v *internalv1.Vertex, st *internalv1.Subtask) {
		want = append(want, coordinator.SubtaskRef{Job: next, Vertex: v, Subtask: st})
	})
	_, missing := newSlots(offers).pick(view, want)
	return missing
}

// `offers` returns the slots that the processes will offer after a rescale. Each slot is represented by one of the streams of the
// slot's process. The streams that a node opens for a process carry that process's id but run other operators, so such streams are
// counted separately.
func (d *Driver) offers(now time.Time, old, next *internalv1.Job) (out []standby) {
	type offerer struct{ process, operators string }
	byProcess := map[offerer][]standby{}
	for node, r := range d.reports {
		if now.Sub(r.at) > d.cfg.NodeSilence {
			continue
		}
		for _, s := range slices.Concat(r.byJob[old.JobId], r.byJob[next.JobId]) {
			if !d.exited(s.ProcessId) {
				from := offerer{s.ProcessId, strings.Join(s.OperatorUids, "\x00")}
				byProcess[from] = append(byProcess[from], standby{node, r.incarnation, s, false})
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

// slotsOf returns how many slots a process will offer when the job goes from `had` to `need` subtasks. Older clients do not report
// whether their slot count is fixed. If such a client offers fewer than `had` slots, its count is assumed to be fixed.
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

// If a program leaves the parallelism of an operator to the cluster, the operator gets one subtask for each slot of the job's
// processes. The parallelism changes only after the number of slots has differed for a while, so that a rolling deployment causes
// at most one rescale.

// A fit records a parallelism that the slots of a job allow, and the time since which that parallelism has been possible.
type fit struct {
	parallelism uint32
	since       time.Time
}

// autoscale proposes to rescale a job once its slots have allowed a different parallelism for long enough.
func (d *Driver) autoscale(now time.Time, view *coordinator.View, j *internalv1.Job, t *jobTimers) *internalv1.Command {
	if !t.mayScale {
		return nil
	}
	is := autoParallelism(j)
	if is == 0 || j.Locked || j.Stopping || view.CandidateOf(j) != nil || j.Status == holdfastv1.JobStatus_JOB_STATUS_CREATED {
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

// isAuto reports whether an operator's parallelism follows the number of slots. It returns false if the user has overridden the
// parallelism.
func isAuto(j *internalv1.Job, o *holdfastv1.Operator) bool {
	if !o.AutoParallelism {
		return false
	}
	x := coordinator.OverrideOf(j.Overrides, o.Uid)
	return x == nil || x.Auto
}

// autoParallelism returns the parallelism of the operators that follow the number of slots, or 0 if the job has none.
func autoParallelism(j *internalv1.Job) uint32 {
	for _, o := range j.Spec.Operators {
		if isAuto(j, o) {
			return o.Parallelism
		}
	}
	return 0
}

// autoOverrides returns the overrides that give a new parallelism to the operators that follow the number of slots, within each
// operator's maximum.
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

// `fitting` returns the highest parallelism that a job's slots and quotas allow, or 0 if the job has no process. A process without
// a fixed slot count offers one slot for each chain, so the parallelism equals the number of processes.
func (d *Driver) fitting(now time.Time, view *coordinator.View, j *internalv1.Job) uint32 {
	fixed, processes := 0, map[string]int{}
	for _, r := range d.reports {
		if now.Sub(r.at) > d.cfg.NodeSilence {
			continue
		}
		for _, s := range r.byJob[j.JobId] {
			if _, seen := processes[s.ProcessId]; !seen && !d.exited(s.ProcessId) && !runsQuery(j, s.OperatorUids) {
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
		own := &internalv1.Job{Vertices: slices.DeleteFunc(slices.Clone(next.Vertices), func(v *internalv1.Vertex) bool { return runsQuery(next, v.Chain) })}
		if coordinator.CheckGraph(spec, view.ClusterVersion()) == nil && coordinator.CountSubtasks(own) <= fixed+open*len(own.Vertices) && view.AdmitSubtasks(next, j) == nil {
			return p
		}
	}
	return 1
}
