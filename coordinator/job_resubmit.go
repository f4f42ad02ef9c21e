package coordinator

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A name that has ended is used again by starting the program: the new job continues with the state and the positions that
// are there, and never with one of them alone. Two things a start by itself does not do, since a supervisor may have made it
// that knows nothing of them: it brings nothing back that a person has ended, and it begins nothing without state that was
// there. docs/operations.md has the table.

// judgeEnded refuses a submission under the name of a job that has ended, nil if there may be another one. j is nil where
// only the name is left.
func (view *View) judgeEnded(c *internalv1.SubmitJob, n *internalv1.EndedName, j jobState) *internalv1.CommandResult {
	if c.StandsBy { // or what waits for the end of a job would bring it back
		return &internalv1.CommandResult{JobId: n.JobId, Joined: true}
	}
	if c.SubmissionId != "" && c.SubmissionId != n.SubmissionId && !view.stoodBy(c, j) || c.Restore.GetFrom().GetJob() != "" {
		return nil
	}
	name, status := Quote(n.Name), statusName(n.Status)
	why := fmt.Sprintf("the job %s has ended (%s); submit it again with `holdfast run`", name, status)
	if view.Has(feature.KeptState) {
		byPerson := n.Status == holdfastv1.JobStatus_JOB_STATUS_CANCELED || j != nil && stops(completedCheckpoint(j)) && !isNewer(c, j)
		sameRun := c.SubmissionId != ""
		switch {
		case !sameRun && !byPerson && (c.Fresh || n.LeftNothing || j.GetStateKept() || j != nil && leftNothing(j)):
			return nil
		case !sameRun && !byPerson:
			why = fmt.Sprintf("the job %s has ended (%s%s), and its state is not there any more: start the program with `holdfast run --from-savepoint`, or with --fresh (HOLDFAST_FRESH=true) to begin without state and positions", name, status, savedIn(j))
		case j.GetStateKept():
			why = fmt.Sprintf("the job %s has ended (%s%s); `holdfast run` starts the program again, and continues with its state", name, status, savedIn(j))
		default:
			why = fmt.Sprintf("the job %s has ended (%s%s), and its state is not there any more; `holdfast run --from-savepoint` begins from a savepoint, `holdfast run` without state and positions", name, status, savedIn(j))
		}
	}
	return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_JOB_TERMINATED, why, "job_id", n.JobId, "status", status))
}

// rejoinsFinished reports whether a submission comes from a process that its run has restarted after the job finished. The process joins that
// job, because it may still have to deliver output, or wait for it.
func (m *Machine) rejoinsFinished(c *internalv1.SubmitJob, spec *holdfastv1.JobSpec, j jobState) bool {
	return c.SubmissionId != "" && c.SubmissionId == j.SubmissionId && ranOut(j) && m.sameVersion(j, spec, c.Release, false) &&
		slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool { return exactlyOnce(o) && Gathered(o.Sink) })
}

// isNewer reports whether a submission is of another release than the last job: who has stopped that to deploy a new one starts it.
func isNewer(c *internalv1.SubmitJob, last jobState) bool {
	return c.Release != "" && last.Release != "" && c.Release != last.Release
}

// savedIn names the savepoint that a job was stopped with.
func savedIn(j jobState) string {
	if j == nil || !stops(completedCheckpoint(j)) || completedCheckpoint(j).SavepointPath == "" {
		return ""
	}
	return ", with the savepoint " + completedCheckpoint(j).SavepointPath
}

// leftNothing reports whether a job ended before it had any state or position.
func leftNothing(j jobState) bool {
	return j.LatestCompleted == 0 && j.Restore == nil && len(continuedPositions(j, nil)) == 0
}

// endedName returns what outlives the record of a job.
func endedName(j jobState) *internalv1.EndedName {
	return &internalv1.EndedName{Name: j.Spec.Name, SubmissionId: j.SubmissionId, JobId: j.JobId, Status: j.Status}
}

// lastOf returns the newest job of a name, if it has ended and is remembered.
func (view *View) lastOf(name string) jobState {
	if j := view.byName[name]; j != nil && Ended(j.Status) {
		return j
	}
	return nil
}

// continuesLast reports whether a submission that does not say what its job begins from continues the last one of the name. A
// savepoint that is named since the first of them says nothing: it is still in the program's environment.
func (view *View) continuesLast(c *internalv1.SubmitJob, last jobState) bool {
	path := c.Restore.GetFrom().GetPath()
	named := path != "" && (c.SubmissionId != "" || path != last.GetNamedSavepoint()) || c.Restore.GetFrom().GetJob() != ""
	return view.Has(feature.KeptState) && last.GetStateKept() && !c.Fresh && !named
}

// WouldContinue names the ended job whose state a submission would continue, and must therefore be compatible with. It returns "" if there is
// none.
func (view *View) WouldContinue(c *internalv1.SubmitJob) string {
	last := view.lastOf(c.Spec.GetName())
	if last == nil || !view.continuesLast(c, last) || view.judgeEnded(c, endedName(last), last) != nil {
		return ""
	}
	return last.JobId
}

// withoutGroups reports whether a new job leaves state behind that was there of its name, by itself or because it is gone. What
// was committed for display then says nothing of what its state has.
func (m *Machine) withoutGroups(c *internalv1.SubmitJob, spec *holdfastv1.JobSpec, last jobState) bool {
	n := m.endedNames.byName[spec.Name]
	before := last != nil && (last.WithoutGroups || !leftNothing(last)) || n != nil && !n.LeftNothing
	return m.Has(feature.KeptState) && (c.Fresh || before && hasAnyState(spec))
}

// WithoutGroups reports whether the sources of a job must ignore the offsets of their consumer group when they start.
func (view *View) WithoutGroups(jobID string) bool { return view.byID[jobID].GetWithoutGroups() }

func hasAnyState(s *holdfastv1.JobSpec) bool {
	for _, o := range s.Operators {
		if len(o.States)+len(o.OperatorStates) > 0 {
			return true
		}
	}
	return false
}

// BeginningOf describes the state and positions that a job starts with, for the log of its program. It returns "" if there is nothing to say.
func (view *View) BeginningOf(jobID string) string {
	j := view.byID[jobID]
	from := view.byID[j.GetRestore().GetJobId()]
	switch {
	case j == nil:
	case IsWaitingCandidate(j) && j.Rescales:
		return scaling(j, view.byID[j.ReplacesJobId])
	case from != nil && j.Restore.From.GetJob() != "" && j.Restore.CheckpointId != 0:
		return fmt.Sprintf("it continues job %s, which is %s, with the state and the positions of checkpoint %d", from.JobId, statusName(from.Status), j.Restore.CheckpointId)
	case from != nil && j.Restore.From.GetJob() != "":
		return fmt.Sprintf("it continues job %s, which is %s and had completed no checkpoint: it starts without state, and reads from where that job began", from.JobId, statusName(from.Status))
	case j.WithoutGroups:
		return "it begins without state, and ignores the offsets of consumer groups, because an earlier job committed them"
	}
	return ""
}

// endedNames are what is left of jobs whose record is forgotten: the newest of each name, as long as no other job has the
// name. A supervisor may start a program again at any time, and with it a job that somebody has cancelled.
type endedNames struct {
	oldestFirst []*internalv1.EndedName // none is ever changed
	byName      map[string]*internalv1.EndedName
}

// keep remembers a job, and forgets the oldest name beyond the bound.
func (e *endedNames) keep(n *internalv1.EndedName) {
	e.add(n)
	if len(e.oldestFirst) > MaxEndedNames {
		e.drop(e.oldestFirst[0].Name)
	}
}

func (e *endedNames) add(n *internalv1.EndedName) {
	if e.byName == nil {
		e.byName = map[string]*internalv1.EndedName{}
	}
	e.drop(n.Name)
	e.oldestFirst = append(e.oldestFirst, n)
	e.byName[n.Name] = n
}

// drop forgets a name, as where another job has it.
func (e *endedNames) drop(name string) {
	if n := e.byName[name]; n != nil {
		delete(e.byName, name)
		i := slices.Index(e.oldestFirst, n)
		e.oldestFirst = slices.Delete(e.oldestFirst, i, i+1)
	}
}
