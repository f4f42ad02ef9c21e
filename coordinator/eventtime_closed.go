package coordinator

import (
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// closedWindows describes the windows that a job had discarded as of a checkpoint, including windows discarded before the job
// started. A version with a longer allowed lateness must not reopen these windows, because the results would contain only the new
// records.
func (view *View) closedWindows(j jobState, c *holdfastv1.Checkpoint) (out []*holdfastv1.ClosedWindows) {
	times := continuedTimes(j, c, max(view.ClusterVersion(), feature.WindowDefinitions.Version()))
	for _, o := range j.Spec.Operators {
		if !ClosesByEventTime(o) && (!isJoinWithoutWindows(o) || !view.Has(feature.KeptJoins)) {
			continue
		}
		timed := o.Definition.Windows != nil && slices.ContainsFunc(times, func(t *internalv1.RestoredTime) bool { return t.OperatorUid == o.Uid })
		closed := &holdfastv1.ClosedWindows{OperatorUid: o.Uid, ThroughMs: math.MinInt64, EndedThroughMs: endedThrough(j, c, o.Uid)}
		if timed {
			closed.ThroughMs, closed.UnstampedThroughMs = givenUpThrough(j, times, o), unstampedThrough(j, o.Uid)
		}
		closed.JumpedToMs = jumpedTo(j, c, o.Uid, o.Definition.Withdraws && ClosesByEventTime(o) && view.Has(feature.QuietJumps))
		if o.WaitsForData {
			closed.OwnWatermarkMs = new(ownWatermark(j, c, times, o.Uid))
		}
		if timed || closed.EndedThroughMs != nil || closed.JumpedToMs != nil || o.WaitsForData {
			out = append(out, closed)
		}
	}
	return out
}

// ownWatermark returns the watermark that an operator which waits for the data has at a checkpoint.
func ownWatermark(j jobState, c *holdfastv1.Checkpoint, times []*internalv1.RestoredTime, uid string) int64 {
	inherited, _ := inheritedWatermark(j, uid)
	_, data := passedTimes(&internalv1.Restore{Times: times}, []string{uid})
	reached := max(inherited, watermarkAt(j.Spec, uid, data))
	for _, v := range j.Vertices {
		if kept, _ := keptAtEnd(c, v.OperatorUid); kept != nil && slices.Contains(v.Chain, uid) { // the end of the input has fired its timers
			reached = max(reached, *kept)
		}
	}
	return reached
}

// watermarkAt returns the watermark that a data time gives an operator which waits for the data.
func watermarkAt(s *holdfastv1.JobSpec, uid string, data int64) int64 {
	lag := resultflow.Of(s)[uid].WatermarkLag()
	return max(data, math.MinInt64+lag) - lag
}

// inheritedWatermark returns the watermark that an operator had in the snapshot from which a job began, and whether the operator waited
// for the data then. If it did not, the clock may have closed windows that data time has yet to reach. These stay closed (rule T13).
func inheritedWatermark(j jobState, uid string) (watermark int64, waited bool) {
	if j.Restore == nil {
		return math.MinInt64, false
	}
	watermark, _ = passedTimes(j.Restore, []string{uid})
	for _, c := range j.Restore.ClosedWindows {
		switch {
		case c.OperatorUid != uid:
		case c.OwnWatermarkMs != nil:
			return *c.OwnWatermarkMs, true
		case c.JumpedToMs != nil:
			watermark = max(watermark, *c.JumpedToMs)
		}
	}
	return watermark, false
}

// givenUpThrough returns the last millisecond of the newest window that an operator has discarded.
func givenUpThrough(j jobState, times []*internalv1.RestoredTime, o *holdfastv1.Operator) int64 {
	horizon, data := restoredTimes(&internalv1.Restore{Times: times}, []string{o.Uid}, true)
	if !o.Definition.LateOutput || o.Definition.Withdraws {
		horizon = data
	}
	lateness := int64(o.Definition.AllowedLatenessMs + o.Definition.DataTimeLagMs)
	through := max(horizon, math.MinInt64+lateness) - lateness
	for _, before := range j.Restore.GetClosedWindows() {
		if before.OperatorUid == o.Uid {
			through = max(through, before.ThroughMs)
		}
	}
	return through
}

// assignedClosedWindows returns the closed windows of an operator as its client gets them. Restore points leave out the extra
// millisecond for which a client with withdrawals keeps a session.
func assignedClosedWindows(s *holdfastv1.JobSpec, stored *holdfastv1.ClosedWindows) *holdfastv1.ClosedWindows {
	closed, o := proto.CloneOf(stored), resultflow.Of(s)[stored.OperatorUid]
	byOlderClient := closed.UnstampedThroughMs != nil && closed.ThroughMs <= *closed.UnstampedThroughMs
	keptLonger := o.Definition.GetWithdraws() && uint64(o.OwnLag) > o.Definition.GetAllowedLatenessMs()
	if keptLonger && !byOlderClient && closed.ThroughMs > math.MinInt64 {
		closed.ThroughMs--
	}
	return closed
}

// unstampedThrough returns the time up to which a window operator had emitted unstamped results before the job j began. Such
// results cannot be withdrawn. unstampedThrough returns nil if there were none.
func unstampedThrough(j jobState, uid string) *int64 {
	for _, before := range j.Restore.GetClosedWindows() {
		if before.OperatorUid == uid {
			return before.UnstampedThroughMs
		}
	}
	return nil
}

// NoteUnstamped records which results of the given operators cannot be withdrawn, because the client did not stamp those results. r
// must already contain the operators' event times and closed windows.
func NoteUnstamped(r *internalv1.Restore, operators ...*holdfastv1.Operator) {
	for _, closed := range r.ClosedWindows {
		unstamped := slices.ContainsFunc(operators, func(o *holdfastv1.Operator) bool {
			return o.GetUid() == closed.OperatorUid && o.Definition.GetWindows() != nil && !o.Definition.Withdraws
		})
		for _, t := range r.Times {
			if unstamped && t.OperatorUid == closed.OperatorUid {
				closed.UnstampedThroughMs = new(t.WatermarkMs)
			}
		}
	}
}

// endedThrough returns the latest event time for which an operator fired because the input of a run had ended. It returns nil if no
// run has ended.
func endedThrough(j jobState, c *holdfastv1.Checkpoint, uid string) *int64 {
	var times []int64
	for _, before := range j.Restore.GetClosedWindows() {
		if before.OperatorUid == uid && before.EndedThroughMs != nil {
			times = append(times, *before.EndedThroughMs)
		}
	}
	for _, v := range j.Vertices {
		for _, a := range c.GetAcks() {
			if t := a.Times; t != nil && t.EndedThroughMs != nil && a.OperatorUid == v.OperatorUid && slices.Contains(v.Chain, uid) {
				times = append(times, *t.EndedThroughMs)
			}
		}
	}
	if len(times) == 0 {
		return nil
	}
	return new(slices.Max(times))
}

// jumpedTo returns the furthest jump of an operator's subtasks at a checkpoint, or nil. After a rescale it applies to all subtasks,
// because a window that has fired has no event timer left. With `leads`, it also counts as a jump if a subtask's watermark is ahead
// of both its own data time and the slowest subtask (rule T7c).
func jumpedTo(j jobState, c *holdfastv1.Checkpoint, uid string, leads bool) *int64 {
	var jumps []int64
	for _, v := range j.Vertices {
		if !slices.Contains(v.Chain, uid) {
			continue
		}
		least := LeastWatermark(c, v.OperatorUid)
		for _, a := range c.GetAcks() {
			switch t := a.Times; {
			case t == nil || a.OperatorUid != v.OperatorUid:
			case t.JumpedToMs != nil:
				jumps = append(jumps, *t.JumpedToMs)
			case leads && t.WatermarkMs != nil && t.DataTimeMs != nil && *t.WatermarkMs > *least:
				jumps = append(jumps, *t.WatermarkMs)
			}
		}
	}
	if len(jumps) == 0 {
		return nil
	}
	return new(slices.Max(jumps))
}

// restoredJump returns the jump in the snapshot that a subtask's attempt restores, or math.MinInt64.
func restoredJump(ref SubtaskRef) int64 {
	j, st, to := ref.Job, ref.Subtask, int64(math.MinInt64)
	switch {
	case fromRestore(j, st):
		for _, c := range j.Restore.GetClosedWindows() {
			if c.JumpedToMs != nil && slices.Contains(ref.Vertex.Chain, c.OperatorUid) {
				to = max(to, *c.JumpedToMs)
			}
		}
	case CheckpointsEnabled(j) && st.RestoredCheckpoint != 0:
		if t := ackOf(remembered(j, st.RestoredCheckpoint), st.Id).GetTimes(); t != nil && t.JumpedToMs != nil {
			to = *t.JumpedToMs
		}
	}
	return to
}

func isJoinWithoutWindows(o *holdfastv1.Operator) bool {
	d := o.Definition
	return d != nil && d.Windows == nil && d.Kind != holdfastv1.OperatorKind_OPERATOR_KIND_BUILT_IN
}

// describeJoins sets what the joins of a chain do at the end of the input (rule U10). ClosesAtEnd must be set.
func (t *RestoredTime) describeJoins(j jobState, chain []string) {
	enabled := CheckpointsEnabled(j) && !j.Spec.StrictTime
	bounded := !slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool { return o.Source != nil && !traits.Ends(o.Source) })
	t.Joins = map[string]*holdfastv1.OperatorDefinition{}
	flow, reached := resultflow.Of(j.Spec), map[string]bool{}
	for _, o := range j.Spec.Operators {
		alwaysKept := enabled && isJoinWithoutWindows(o) && ClosesByEventTime(o) && o.Definition.Withdraws
		t.KeepsJoins = t.KeepsJoins || alwaysKept
		inChain := slices.Contains(chain, o.Uid)
		reached[o.Uid] = inChain || slices.ContainsFunc(o.Inputs, func(in *holdfastv1.OperatorInput) bool { return reached[in.OperatorUid] })
		if inChain && isJoinWithoutWindows(o) {
			t.Joins[o.Uid] = o.Definition
		}
		keptWindows := enabled && ClosesByEventTime(o) && !t.ClosesAtEnd && flow[o.Uid].EndsInUpserts
		t.HoldsAtEnds = t.HoldsAtEnds || bounded && reached[o.Uid] && (alwaysKept || keptWindows)
	}
	t.KeepsAtEnd = t.KeepsAtEnd || t.KeepsJoins
}

// reopenWindows forgets which windows a job had discarded before it started. reopenWindows is called when a source is moved, since
// the records that are read again would otherwise be late.
func reopenWindows(j jobState) {
	var reopened []*holdfastv1.ClosedWindows
	for _, o := range j.Spec.Operators {
		if o.WaitsForData && ClosesByEventTime(o) && j.Restore != nil { // it would otherwise keep its inherited watermark
			reopened = append(reopened, &holdfastv1.ClosedWindows{OperatorUid: o.Uid, ThroughMs: math.MinInt64, OwnWatermarkMs: new(int64(math.MinInt64))})
		}
	}
	if len(j.Restore.GetClosedWindows())+len(reopened) > 0 {
		j.Restore = proto.CloneOf(j.Restore)
		j.Restore.ClosedWindows = reopened
	}
}

// closesAtEnd reports whether a chain has a window or a join that must be emptied at the end of the input (rule U8).
func closesAtEnd(s *holdfastv1.JobSpec, chain []string) bool {
	flow := resultflow.Of(s)
	return slices.ContainsFunc(s.Operators, func(o *holdfastv1.Operator) bool {
		return slices.Contains(chain, o.Uid) && ClosesByEventTime(o) && !flow[o.Uid].EndsInUpserts
	})
}

// keepsAtEnd reports whether a job has a window or a join that is kept for a later run.
func keepsAtEnd(s *holdfastv1.JobSpec) bool {
	flow := resultflow.Of(s)
	return !s.StrictTime && slices.ContainsFunc(s.Operators, func(o *holdfastv1.Operator) bool { return ClosesByEventTime(o) && flow[o.Uid].EndsInUpserts })
}

// keptAtEnd returns the highest watermark at which any subtask of a chain kept its windows at the end of the input, or nil if none
// did. `all` reports whether every subtask with a watermark had reached the end of its input.
func keptAtEnd(c *holdfastv1.Checkpoint, head string) (watermark *int64, all bool) {
	all = true
	for _, a := range c.GetAcks() {
		t := a.GetTimes()
		if a.OperatorUid != head || t == nil || t.WatermarkMs == nil {
			continue
		}
		all = all && t.EndedThroughMs != nil
		if t.Kept && (watermark == nil || *t.WatermarkMs > *watermark) {
			watermark = t.WatermarkMs
		}
	}
	return watermark, all
}

// timesOfFinished returns the event times that later checkpoints record for a finished subtask, or nil.
func timesOfFinished(last *holdfastv1.SubtaskCheckpointTimes) *holdfastv1.SubtaskCheckpointTimes {
	if last == nil || last.EndedThroughMs == nil {
		return nil
	}
	out := &holdfastv1.SubtaskCheckpointTimes{EndedThroughMs: last.EndedThroughMs, Kept: last.Kept}
	if last.Kept {
		out.WatermarkMs, out.DataTimeMs, out.JumpedToMs = last.WatermarkMs, last.DataTimeMs, last.JumpedToMs
	}
	return out
}
