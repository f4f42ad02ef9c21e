package coordinator

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A source is moved by other positions in what its job begins from next: a restart, a savepoint and a new version of the
// program need no rule for it. Of a job that runs that is the checkpoint with which its subtasks stop; the entry that
// completes it gives it the positions and lets them begin again. Where nothing runs it is the newest completed checkpoint,
// before that what the job began from, and before that the splits as they were found.

// applySeek moves a source. The result has the checkpoint that gets the positions, 0 if they are there already.
func (m *Machine) applySeek(c *internalv1.SeekSource) *internalv1.CommandResult {
	key := requestKey("seek", c.JobId, c.RequestId)
	if r := m.keptResult(key); r != nil {
		return r
	}
	j := m.byID[c.JobId]
	if e := maySeek(j, c); e != nil {
		return refusal(e)
	}
	if Unfinishable(j) {
		m.abortPending(j, ProcessGoneBefore(), c.TimeMs)
	}
	res := &internalv1.CommandResult{}
	if j.Status == holdfastv1.JobStatus_JOB_STATUS_RUNNING || j.Pending != nil || !CheckpointsEnabled(j) {
		begin := &internalv1.BeginCheckpoint{
			JobId: c.JobId, TimeMs: c.TimeMs, Trigger: holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_MANUAL, Then: holdfastv1.BarrierThen_BARRIER_THEN_SUSPEND,
		}
		if e := m.mayBegin(j, begin); e != nil {
			return refusal(e)
		}
		j.SoughtUid, j.Sought = c.OperatorUid, c.Positions
		res.CheckpointId = m.begin(0, j, begin, "")
	} else if e := m.moveNewest(j, c); e != nil {
		return refusal(e)
	}
	m.touch(j)
	m.keepResult(key, j.JobId, res)
	return res
}

func maySeek(j jobState, c *internalv1.SeekSource) *holdfastv1.Error {
	switch {
	case j == nil:
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND, fmt.Sprintf("no job %q", c.JobId))
	case Ended(j.Status):
		return jobStateError(j, "it has ended")
	}
	v := vertexOf(j, c.OperatorUid)
	switch {
	case v == nil:
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf("job %q has no source %s", j.Spec.Name, Quote(c.OperatorUid)), "field", "source")
	case !v.SplitsRecorded:
		return jobStateError(j, "its source has not said yet which splits it has")
	case anyFinished(v):
		return jobStateError(j, "the source has been read to its end")
	}
	for _, p := range c.Positions {
		if !isSplitOf(v, p) || p.NextOffset < 0 {
			return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST,
				fmt.Sprintf("the source %q has no offset %d of %s[%d]", c.OperatorUid, p.NextOffset, p.Topic, p.Partition), "field", "to")
		}
	}
	if len(c.Positions) == 0 {
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "no split is to be moved", "field", "to")
	}
	return nil
}

func isSplitOf(v vertexState, p *holdfastv1.Position) bool {
	for _, s := range v.Splits {
		if s.Topic == p.Topic && s.Partition == p.Partition {
			return true
		}
	}
	return false
}

// moveNewest moves a source of a job of which nothing runs. One that waits because of a gap in the source continues.
func (m *Machine) moveNewest(j jobState, c *internalv1.SeekSource) *holdfastv1.Error {
	chk, v := completedCheckpoint(j), vertexOf(j, c.OperatorUid)
	switch {
	case j.Stopping:
		return jobStateError(j, "it is being stopped with a savepoint")
	case chk.GetId() != c.CheckpointId:
		return notApplied(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_DECIDED, "a newer checkpoint has completed meanwhile; try again")
	case chk != nil && pinned(chk):
		return notApplied(holdfastv1.ErrorReason_ERROR_REASON_OVERLOADED,
			fmt.Sprintf("a savepoint of checkpoint %d of job %q is being written; try again when that is done", chk.Id, j.Spec.Name))
	}
	j.SoughtUid, j.Sought = c.OperatorUid, c.Positions
	reopenWindows(j)
	if chk == nil {
		m.noteSeek(j, v, 0)
	}
	switch {
	case chk != nil:
		m.takeSought(j, chk)
		chk.ExternalPath = "" // its metadata has the old ones
	case j.Restore != nil && restorePositions(j, v.OperatorUid) != nil:
		j.Restore.Times = nil
		for _, r := range j.Restore.Positions {
			if r.OperatorUid == v.OperatorUid {
				r.Positions, j.Sought = m.movedPositions(r.Positions, j.Sought)
			}
		}
	default:
		j.Sought = moveSplits(v, j.Sought)
	}
	j.SoughtUid = ""
	for _, p := range c.Positions {
		forgetGap(j, p)
	}
	if j.Status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED && j.Reason.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE {
		continueJob(j)
	}
	return nil
}

// takeSought gives a checkpoint the positions that are sought, and keeps those that they replace until the next one.
func (m *Machine) takeSought(j jobState, chk *holdfastv1.Checkpoint) {
	v := vertexOf(j, j.SoughtUid)
	var replaced []*holdfastv1.Position
	m.noteSeek(j, v, chk.Id)
	forgetTime(chk)
	reopenWindows(j)
	added := newPositions(v, chk, j.Sought) // of splits that nobody has read: they go with the first ack, since all are looked at together
	for _, a := range chk.Acks {
		if !isAckOf(v, a) {
			continue
		}
		own := append(ownPositions(a.Positions, j.Sought), added...)
		added = nil
		var was []*holdfastv1.Position
		a.Positions, was = m.movedPositions(a.Positions, own)
		replaced = append(replaced, was...)
	}
	j.SoughtUid, j.Sought = "", replaced
}

// ownPositions are those of the splits that a list has.
func ownPositions(have, sought []*holdfastv1.Position) (own []*holdfastv1.Position) {
	for _, s := range sought {
		if positionOf(have, s) != nil {
			own = append(own, s)
		}
	}
	return own
}

// newPositions are those of splits that the checkpoint has no position of.
func newPositions(v vertexState, chk *holdfastv1.Checkpoint, sought []*holdfastv1.Position) (out []*holdfastv1.Position) {
	for _, s := range sought {
		known := false
		for _, a := range chk.Acks {
			known = known || isAckOf(v, a) && positionOf(a.Positions, s) != nil
		}
		if !known {
			out = append(out, s)
		}
	}
	return out
}

func positionOf(ps []*holdfastv1.Position, p *holdfastv1.Position) *holdfastv1.Position {
	for _, x := range ps {
		if x.Topic == p.Topic && x.Partition == p.Partition {
			return x
		}
	}
	return nil
}

// movedPositions are positions as the log has them, with others in place of some. One that does not say which topic it is of is
// of the same as the one that it replaces.
func (m *Machine) movedPositions(have, sought []*holdfastv1.Position) (moved, replaced []*holdfastv1.Position) {
	moved = FullPositions(have)
	for _, s := range sought {
		n := proto.CloneOf(s)
		old := positionOf(moved, s)
		if old == nil {
			moved = append(moved, n)
			continue
		}
		replaced = append(replaced, proto.CloneOf(old))
		if len(n.TopicId) == 0 && n.ClusterId == "" {
			n.TopicId, n.ClusterId = old.TopicId, old.ClusterId
		}
		proto.Reset(old)
		proto.Merge(old, n)
	}
	ShortenPositions(moved, m.ClusterVersion())
	return moved, replaced
}

// moveSplits moves the recorded starts of a source that nobody has read yet.
func moveSplits(v vertexState, sought []*holdfastv1.Position) (replaced []*holdfastv1.Position) {
	FillSplits(v.Splits)
	for _, s := range v.Splits {
		p := positionOf(sought, &holdfastv1.Position{Topic: s.Topic, Partition: s.Partition})
		if p == nil {
			continue
		}
		replaced = append(replaced, &holdfastv1.Position{Topic: s.Topic, Partition: s.Partition, NextOffset: s.GetStartOffset(), LeaderEpoch: -1})
		s.StartOffset, s.LeaderEpoch = proto.Int64(p.NextOffset), nil
		if len(p.TopicId) > 0 || p.ClusterId != "" {
			s.TopicId, s.ClusterId = p.TopicId, p.ClusterId
		}
	}
	return replaced
}

// forgetGap drops an accepted gap of a split that was moved since.
func forgetGap(j jobState, p *holdfastv1.Position) {
	kept := j.AcceptedGaps[:0]
	for _, g := range j.AcceptedGaps {
		if g.Topic != p.Topic || g.Partition != p.Partition {
			kept = append(kept, g)
		}
	}
	clear(j.AcceptedGaps[len(kept):])
	j.AcceptedGaps = kept
}

// PositionsOf returns the positions from which a source would continue after a restart, and the checkpoint that has them.
func (view *View) PositionsOf(jobID, uid string) (positions []*holdfastv1.Position, checkpoint uint64) {
	j := view.byID[jobID]
	if j == nil {
		return nil, 0
	}
	v := vertexOf(j, uid)
	if v == nil {
		return nil, 0
	}
	chk := completedCheckpoint(j)
	for _, st := range v.Subtasks {
		for _, s := range startSplits(j, v, st) {
			if s.StartOffset != nil {
				positions = append(positions, &holdfastv1.Position{Topic: s.Topic, Partition: s.Partition, NextOffset: *s.StartOffset})
			}
		}
	}
	return positions, chk.GetId()
}

// MovedFrom returns the positions that a seek has replaced, until the next checkpoint completes.
func (view *View) MovedFrom(jobID string) []*holdfastv1.Position {
	if j := view.byID[jobID]; j != nil && j.SoughtUid == "" {
		return FullPositions(j.Sought)
	}
	return nil
}

// movedElsewhere tells of a source that has positions, all of them of other splits than it has: its topic has another name, and
// nobody but a person knows where in the new one they are.
func movedElsewhere(j jobState, v vertexState) *holdfastv1.Error {
	was := restorePositions(j, v.OperatorUid)
	if len(was) == 0 || len(v.Splits) == 0 {
		return nil
	}
	for _, s := range v.Splits {
		if positionOf(was, &holdfastv1.Position{Topic: s.Topic, Partition: s.Partition}) != nil {
			return nil
		}
	}
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_OFFSET_OUT_OF_RANGE, fmt.Sprintf(
		"source %q was read from topic %s, and reads %s now: `holdfast seek %s --source %s --to TIME` says where it continues, `holdfast resume %s --accept-gap` begins at the first offsets",
		v.OperatorUid, was[0].Topic, v.Splits[0].Topic, j.Spec.Name, v.OperatorUid, j.Spec.Name),
		"topic", v.Splits[0].Topic, "partition", fmt.Sprint(v.Splits[0].Partition), "offset", fmt.Sprint(was[0].NextOffset), "gap", "other_topic",
		"first_offset", fmt.Sprint(v.Splits[0].GetStartOffset()))
}
