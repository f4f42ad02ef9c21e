package coordinator

import (
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Without checkpoints, only a job's processes know its positions, and its state outlives them. A source whose positions are lost
// continues at the end, because records that it read again would change the state or the output twice.

// restartsAtEnd reports whether the attempts of a source start at the end, because the state of a job without checkpoints has survived.
func (view *View) restartsAtEnd(j jobState, uid string) bool {
	if CheckpointsEnabled(j) || j.Restart.GetRestarts() == 0 && j.Restore.GetCheckpointId() == 0 || fillsOnlyTables(j.Spec, uid) {
		return false
	}
	hasState := (OnHost(j) || j.Restore.GetCheckpointId() != 0) && hasAnyState(j.Spec)
	ForSubtasks(j, func(_ vertexState, st subtaskState) { hasState = hasState || !OnHost(j) && view.keyed.Bytes(st.Id) > 0 })
	return hasState
}

// DiscoversAtEnd reports whether a source of a job with checkpoints starts at the end, because the job follows one that had none and has
// left no positions.
func (view *View) DiscoversAtEnd(jobID, uid string) bool {
	j := view.byID[jobID]
	if j == nil || !CheckpointsEnabled(j) || j.Fresh || j.WithoutGroups || len(restorePositions(j, uid)) > 0 || fillsOnlyTables(j.Spec, uid) {
		return false
	}
	before := view.byID[j.Restore.GetFrom().GetJob()]
	if j.Restore == nil {
		before = view.earlierOfName(j)
	}
	if before == nil || CheckpointsEnabled(before) || !everAssigned(before) || vertexOf(before, uid) == nil {
		return false
	}
	was, is := sourceOf(before, vertexOf(before, uid)), sourceOf(j, vertexOf(j, uid))
	if !slices.Equal(was.GetTopics(), is.GetTopics()) || was.GetTopicPattern() != is.GetTopicPattern() {
		return false
	}
	// A job that has lost the earlier state may read its input again, unless only the new default would make it do so.
	return j.Restore != nil || before.Status != holdfastv1.JobStatus_JOB_STATUS_FINISHED && resetsTo(was, "latest") && resetsTo(is, "earliest")
}

// earlierOfName returns the newest job that had the name of j before j, or nil.
func (view *View) earlierOfName(j jobState) jobState {
	for _, x := range slices.Backward(view.jobs[:slices.Index(view.jobs, j)]) {
		if x.Spec.Name == j.Spec.Name && !x.Candidate {
			return x
		}
	}
	return nil
}

// resetsTo reports whether a Kafka source names no start but the given auto.offset.reset.
func resetsTo(s *holdfastv1.SourceSpec, reset string) bool {
	return s.GetProperties()["scan.startup.mode"] == "" && s.GetProperties()["auto.offset.reset"] == reset
}

// fillsOnlyTables reports whether the records of an operator reach nothing but the tables of joins, where they only replace rows.
func fillsOnlyTables(s *holdfastv1.JobSpec, uid string) (fills bool) {
	reached := map[string]bool{uid: true}
	for _, o := range s.Operators { // each comes after its inputs
		for _, in := range o.Inputs {
			switch {
			case !reached[in.OperatorUid]:
			case in.Table:
				fills = true
			case len(o.States) > 0:
				return false
			default:
				reached[o.Uid] = true
			}
		}
	}
	return fills
}
