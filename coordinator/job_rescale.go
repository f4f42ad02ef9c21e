package coordinator

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/migration"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// The parallelism of a job is not part of its program's version. A rescale is a take-over within one generation: a new job gets the
// old job's specification, and the old job's processes join the new job. See DESIGN.md for the rules.

// maxDeclaredBy is the maximum number of submissions whose declared parallelism a job remembers.
const maxDeclaredBy = 32

// OverrideOf returns the parallelism override of an operator, or nil if there is none.
func OverrideOf(list []*holdfastv1.ParallelismOverride, uid string) *holdfastv1.ParallelismOverride {
	for _, x := range list {
		if x.OperatorUid == uid {
			return x
		}
	}
	return nil
}

// DeclaredBy returns the parallelism that the program of a job declares for an operator.
func DeclaredBy(j jobState, o *holdfastv1.Operator) uint32 {
	if x := OverrideOf(j.Overrides, o.Uid); x != nil {
		return x.Declared
	}
	return o.Parallelism
}

// Declared returns a job's specification as the program submitted it, without the overrides.
func Declared(spec *holdfastv1.JobSpec, overrides []*holdfastv1.ParallelismOverride) *holdfastv1.JobSpec {
	out := proto.CloneOf(spec)
	for _, o := range out.Operators {
		o.StartsChain = false
		if x := OverrideOf(overrides, o.Uid); x != nil {
			o.Parallelism = x.Declared
		}
	}
	return out
}

// ScaledSpec returns a declared specification with parallelism overrides applied.
func ScaledSpec(spec *holdfastv1.JobSpec, overrides []*holdfastv1.ParallelismOverride) *holdfastv1.JobSpec {
	out := proto.CloneOf(spec)
	for _, o := range out.Operators {
		if x := OverrideOf(overrides, o.Uid); x != nil {
			o.Parallelism = x.Parallelism
		}
	}
	return out
}

// ScaleGroups groups the operators that must share one parallelism, because records pass from one to the next without leaving the
// subtask. The result maps each operator's uid to the first operator of the group.
func ScaleGroups(operators []*holdfastv1.Operator) map[string]string {
	first := map[string]string{}
	for _, o := range operators {
		first[o.Uid] = o.Uid
		for _, in := range o.Inputs {
			if in.Partitioning != holdfastv1.Partitioning_PARTITIONING_FORWARD && in.Partitioning != holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED {
				continue
			}
			a, b := first[in.OperatorUid], first[o.Uid]
			for uid, x := range first {
				if x == b {
					first[uid] = a
				}
			}
		}
	}
	return first
}

// keptOverrides returns the overrides that survive a new submission. An override survives if the operator's declared parallelism is
// unchanged. An operator that is new in a group gets the parallelism of the rest of the group.
func keptOverrides(spec *holdfastv1.JobSpec, before []*holdfastv1.ParallelismOverride, version uint32) (out []*holdfastv1.ParallelismOverride) {
	groups, to := ScaleGroups(spec.Operators), map[string]uint32{}
	for _, o := range spec.Operators {
		if x := OverrideOf(before, o.Uid); x != nil && x.Declared == o.Parallelism && (o.AutoParallelism || !x.Auto) {
			to[groups[o.Uid]] = x.Parallelism
		}
	}
	for _, o := range spec.Operators {
		if p := to[groups[o.Uid]]; p != 0 && p != o.Parallelism {
			out = append(out, &holdfastv1.ParallelismOverride{
				OperatorUid: o.Uid, Parallelism: p, Declared: o.Parallelism, Auto: o.AutoParallelism && OverrideOf(before, o.Uid).GetAuto(),
			})
		}
	}
	if CheckGraph(ScaledSpec(spec, out), version) != nil {
		return nil
	}
	return out
}

// `shape` returns a specification without the fields that depend only on the parallelism.
func shape(spec *holdfastv1.JobSpec) *holdfastv1.JobSpec {
	out := proto.CloneOf(spec)
	traits.Drop(out)
	for _, o := range out.Operators {
		o.Parallelism, o.StartsChain, o.AutoParallelism = 0, false, false
		for _, in := range o.Inputs {
			if in.Partitioning == holdfastv1.Partitioning_PARTITIONING_REBALANCE {
				in.Partitioning = holdfastv1.Partitioning_PARTITIONING_FORWARD // the program may have submitted this input as FORWARD
			}
		}
	}
	return out
}

// sameProgram reports whether two specifications differ at most in parallelism. Below cluster version 6, a different parallelism
// also makes a different version.
func (m *Machine) sameProgram(a, b *holdfastv1.JobSpec) bool {
	switch {
	case !m.Has(feature.LiveRescale):
		return proto.Equal(a, b)
	case !m.Has(feature.NamedDefaults):
		return len(a.Operators) == len(b.Operators) && proto.Equal(shape(a), shape(b))
	}
	return SameShape(a, b)
}

// SameShape reports whether two specifications are equal except for their parallelism, traits, and the editions or migrated
// properties that the cluster has written.
func SameShape(a, b *holdfastv1.JobSpec) bool {
	if len(a.Operators) != len(b.Operators) || migration.EditionsDiffer(a, b) {
		return false
	}
	a, b = shape(a), shape(b)
	migration.Drop(a)
	migration.Drop(b)
	return proto.Equal(a, b)
}

// declaresAlike reports whether a submission of a job's own version declares the same parallelism as the job.
func declaresAlike(j jobState, spec *holdfastv1.JobSpec) bool {
	for i, o := range spec.Operators {
		if is := j.Spec.Operators[i]; DeclaredBy(j, is) != o.Parallelism || is.AutoParallelism != o.AutoParallelism {
			return false
		}
	}
	return true
}

// `declaration` returns a key that identifies a submission and the parallelism that it declares. Submissions without an id cannot
// be distinguished.
func declaration(c *internalv1.SubmitJob, spec *holdfastv1.JobSpec) string {
	if c.SubmissionId == "" {
		return ""
	}
	numbers := make([]string, 0, len(spec.Operators))
	for _, o := range spec.Operators {
		numbers = append(numbers, fmt.Sprint(o.Parallelism))
	}
	return c.SubmissionId + " " + strings.Join(slices.Compact(numbers), ",")
}

// noteDeclaration remembers a submission of a job, so that restarting one of the submitting processes does not change the
// parallelism.
func (m *Machine) noteDeclaration(j jobState, declaration string) {
	if declaration == "" || slices.Contains(j.DeclaredBy, declaration) || !m.Has(feature.LiveRescale) {
		return
	}
	j.DeclaredBy = append(j.DeclaredBy, declaration)
	j.DeclaredBy = j.DeclaredBy[max(0, len(j.DeclaredBy)-maxDeclaredBy):]
}

// joinedBy returns the job that a submission joins: the active generation or the candidate, whichever has the same version. It
// returns nil if the submission is a new version or asks for another parallelism.
func (m *Machine) joinedBy(c *internalv1.SubmitJob, spec *holdfastv1.JobSpec, cur, next jobState) jobState {
	of := func(fits func(jobState) bool) jobState {
		for _, exact := range []bool{true, false} {
			for _, j := range []jobState{cur, next} {
				if j != nil && m.sameVersion(j, spec, c.Release, exact) && fits(j) {
					return j
				}
			}
		}
		return nil
	}
	if j := of(func(j jobState) bool { return declaresAlike(j, spec) }); j != nil {
		return j
	}
	return of(func(j jobState) bool {
		return c.StandsBy || slices.Contains(j.DeclaredBy, declaration(c, spec)) || j == cur && next != nil && !next.Rescales
	})
}

// `rescales` reports whether a submission that joins no job is the active version with a different parallelism.
func (m *Machine) rescales(c *internalv1.SubmitJob, cur jobState, spec *holdfastv1.JobSpec) bool {
	return m.Has(feature.LiveRescale) && !c.Fresh && m.sameVersion(cur, spec, c.Release, false)
}

// applyRescale creates a candidate that has the same version as the job but a different parallelism.
func (m *Machine) applyRescale(index uint64, c *internalv1.RescaleJob) *internalv1.CommandResult {
	key := requestKey("rescale", c.JobId, c.RequestId)
	if r := m.keptResult(key); r != nil {
		return r
	}
	cur, e := m.working(c.JobId)
	if e == nil {
		e = m.mayRescale(cur, c)
	}
	if e != nil {
		return refusal(e)
	}
	spec := ScaledSpec(Declared(cur.Spec, cur.Overrides), c.Overrides)
	if e := CheckGraph(spec, m.ClusterVersion()); e != nil {
		return refusal(e)
	}
	next := m.CandidateOf(cur)
	if proto.Equal(spec, cur.Spec) {
		if next != nil { // it is wanted no more
			m.endJob(index, next, holdfastv1.JobStatus_JOB_STATUS_CANCELED, superseded(cur, next), c.TimeMs)
		}
		return &internalv1.CommandResult{JobId: cur.JobId}
	}
	j := m.newJob(&internalv1.SubmitJob{JobId: c.NewJobId, SubmissionId: cur.SubmissionId, TimeMs: c.TimeMs}, spec)
	if e := m.AdmitSubtasks(j, cur); e != nil {
		return refusal(e)
	}
	j.Release, j.Rescales, j.Overrides = cur.Release, true, c.Overrides
	j.OwnParallelism, j.DeclaredBy = slices.Clone(cur.OwnParallelism), slices.Clone(cur.DeclaredBy)
	m.makeCandidate(index, j, cur, c.TimeMs)
	res := m.add(j)
	m.keepResult(key, cur.JobId, res)
	return res
}

func (m *Machine) mayRescale(cur jobState, c *internalv1.RescaleJob) *holdfastv1.Error {
	next := m.CandidateOf(cur)
	switch {
	case cur.JobId != c.JobId:
		return notApplied(holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE, fmt.Sprintf("job %q has changed meanwhile; try again", cur.Spec.Name), "compared", c.JobId)
	case cur.Locked:
		return locked(cur, fmt.Sprintf("job %q is locked, and keeps its parallelism; run `holdfast unlock %s` first", cur.Spec.Name, cur.Spec.Name))
	case next != nil && !next.Rescales:
		return notApplied(holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE,
			fmt.Sprintf("generation %d of job %q is waiting to take over, with the parallelism that its program declares; rescale the job "+
				"after the take-over", GenerationOf(next), cur.Spec.Name), "status", statusName(cur.Status))
	case next != nil && IsCut(cur.Pending):
		return notApplied(holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE,
			fmt.Sprintf("job %q is being rescaled already; try again when `holdfast describe %s` shows the new parallelism", cur.Spec.Name, cur.Spec.Name), "status", statusName(cur.Status))
	case cur.Stopping:
		return jobStateError(cur, "it is being stopped with a savepoint")
	case anyLost(cur):
		return stateGone(cur)
	case c.NewJobId == "" || m.byID[c.NewJobId] != nil:
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "the job id is empty or in use")
	}
	return nil
}

// continueGeneration makes a rescaled job represent the whole generation. The rescaled job inherits the old job's history and
// original restore point.
func (m *Machine) continueGeneration(next, old jobState) {
	next.CreatedMs, next.BeganMs, next.Difference = old.CreatedMs, old.BeganMs, old.Difference
	next.OnTrial, next.TrialFailures, next.StandsIn, next.ProgramOf = old.OnTrial, old.TrialFailures, old.StandsIn, old.ProgramOf
	next.ReplacesJobId, next.TookOver, next.AwaitsResults = old.ReplacesJobId, tookOver(old), old.AwaitsResults
	next.AwaitsSinks, next.Undoable = old.AwaitsSinks, false // the output of the old job is no longer in the job's own sinks
	if before := m.byID[old.ReplacesJobId]; before != nil && before.ReplacedByJobId == old.JobId {
		before.ReplacedByJobId = next.JobId
	}
}

// tookOver returns the restore point of a job's generation, or nil if the generation started with empty state.
func tookOver(j jobState) *internalv1.Restore {
	if j.TookOver != nil {
		return j.TookOver
	}
	return j.Restore
}

// wasRescaled reports whether a job was taken over by a job of the same generation, as happens in a rescale.
func wasRescaled(old, by jobState) bool {
	return by != nil && old.ReplacedByJobId == by.JobId && by.ReplacesJobId != old.JobId
}

// `scaling` describes the parallelism changes that a rescaling candidate makes.
func scaling(j, cur jobState) string {
	var changes []string
	for i, o := range j.Spec.Operators {
		if was := cur.Spec.Operators[i].Parallelism; was != o.Parallelism {
			changes = append(changes, fmt.Sprintf("%s from %d to %d", o.Uid, was, o.Parallelism))
		}
	}
	return "the job is rescaled: " + strings.Join(changes, ", ")
}

// OwnParallelism lists the operators of a job whose parallelism the program sets explicitly.
func (view *View) OwnParallelism(jobID string) []string {
	return slices.Clone(view.byID[jobID].GetOwnParallelism())
}
