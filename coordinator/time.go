package coordinator

import (
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// EventTime tells whether time goes through a job: all of its sources say how they tell it, or none.
func EventTime(s *holdfastv1.JobSpec) bool {
	return slices.ContainsFunc(s.GetOperators(), func(o *holdfastv1.Operator) bool { return o.Watermarks != nil })
}

// WatermarksOf says how the source of a subtask's chain tells the time; nil: it has none, or its job has no event time.
func (m *Machine) WatermarksOf(subtask uint64) *holdfastv1.WatermarkStrategy {
	ref, ok := m.bySubtask[subtask]
	if !ok {
		return nil
	}
	for _, o := range ref.job.Spec.Operators {
		if o.Uid == ref.vertex.OperatorUid {
			return proto.CloneOf(o.Watermarks)
		}
	}
	return nil
}

// RestoredTime is how far event time had come in what an attempt begins from. math.MinInt64 stands for what is not known.
type RestoredTime struct {
	Watermark, DataTime int64
	// Newest has the highest timestamp of each split, in the order of Assign.splits.
	Newest []int64
	// MaxIdleLag is 0 if data time is simply the watermark. Settles is set if time moves to the newest split after a minute of silence.
	MaxIdleLag time.Duration
	Settles    bool
}

// RestoredTimeOf is that of the current attempt of a subtask.
func (m *Machine) RestoredTimeOf(subtask uint64) RestoredTime {
	out := RestoredTime{Watermark: math.MinInt64, DataTime: math.MinInt64}
	ref, ok := m.bySubtask[subtask]
	if !ok {
		return out
	}
	j, v, st := ref.job, ref.vertex, ref.st
	out.MaxIdleLag, out.Settles = maxIdleLag(j.Spec), gateOpen(Version8, m.ClusterVersion())
	newest := map[splitKey]int64{}
	for _, p := range restoredPositions(j, v, st) {
		if p.MaxTimestampMs != nil {
			newest[splitKey{p.Topic, p.Partition}] = *p.MaxTimestampMs
		}
	}
	for _, s := range startSplits(j, v, st) {
		at, known := newest[splitKey{s.Topic, s.Partition}]
		if !known {
			at = math.MinInt64
		}
		out.Newest = append(out.Newest, at)
	}
	switch {
	case fromRestore(j, st):
		out.Watermark, out.DataTime = restoredTimes(j.Restore, v.Chain)
	case checkpointsEnabled(j) && st.RestoredCheckpoint != 0:
		if t := ackOf(remembered(j, st.RestoredCheckpoint), st.Id).GetTimes(); t != nil && t.WatermarkMs != nil {
			out.Watermark, out.DataTime = *t.WatermarkMs, dataTimeOr(t.DataTimeMs, *t.WatermarkMs)
		}
	}
	return out
}

// restoredTimes returns the least times that the operators of a chain had.
func restoredTimes(r *internalv1.Restore, chain []string) (watermark, data int64) {
	watermark, data = math.MaxInt64, math.MaxInt64
	for _, t := range r.Times {
		if slices.Contains(chain, t.OperatorUid) {
			watermark, data = min(watermark, t.WatermarkMs), min(data, dataTimeOr(t.DataTimeMs, t.WatermarkMs))
		}
	}
	if watermark == math.MaxInt64 {
		return math.MinInt64, math.MinInt64
	}
	return watermark, data
}

// dataTimeOr returns a stored data time, which is absent where it equals the watermark.
func dataTimeOr(data *int64, watermark int64) int64 {
	if data == nil {
		return watermark
	}
	return *data
}

// DataTimeOf returns the data time of a chain at a checkpoint; nil: it equals LeastWatermark. The subtasks of a source read different
// splits, so the slowest counts. Those of other chains share their senders, and the fastest counts, since it may have given up windows.
func DataTimeOf(c *holdfastv1.Checkpoint, head string, source bool) *int64 {
	watermark := LeastWatermark(c, head)
	if watermark == nil {
		return nil
	}
	var times []int64
	for _, a := range c.GetAcks() {
		if t := a.GetTimes(); a.OperatorUid == head && t != nil && t.WatermarkMs != nil {
			times = append(times, dataTimeOr(t.DataTimeMs, *t.WatermarkMs))
		}
	}
	data := slices.Max(times)
	if source {
		data = slices.Min(times)
	}
	if data >= *watermark {
		return nil
	}
	return &data
}

// LeastWatermark is how far event time had come in the slowest subtask of a chain at a checkpoint; nil: none says it. One that had
// finished says nothing: it was at the end of time.
func LeastWatermark(c *holdfastv1.Checkpoint, head string) (least *int64) {
	for _, a := range c.GetAcks() {
		if t := a.GetTimes(); a.OperatorUid == head && t != nil && t.WatermarkMs != nil && (least == nil || *t.WatermarkMs < *least) {
			least = t.WatermarkMs
		}
	}
	return least
}

// continuedTimes are those of the operators of a job in a checkpoint of it.
func continuedTimes(j jobState, c *holdfastv1.Checkpoint) (out []*internalv1.RestoredTime) {
	for _, v := range j.Vertices {
		if least := LeastWatermark(c, v.OperatorUid); least != nil {
			for _, uid := range v.Chain {
				out = append(out, &internalv1.RestoredTime{OperatorUid: uid, WatermarkMs: *least, DataTimeMs: DataTimeOf(c, v.OperatorUid, hasSource(v))})
			}
		}
	}
	return out
}

// forgetTime lets time begin anew after a checkpoint: its source was moved, and what is read again would be late.
func forgetTime(c *holdfastv1.Checkpoint) {
	for _, a := range c.Acks {
		if a.Times != nil && (a.Times.WatermarkMs != nil || a.Times.PassedWatermarkMs != nil) {
			a.Times = proto.CloneOf(a.Times)
			a.Times.WatermarkMs, a.Times.DataTimeMs, a.Times.PassedWatermarkMs, a.Times.PassedDataTimeMs = nil, nil, nil, nil
		}
	}
}

// FollowsSinks tells whether a source of a job has the time of one of its sinks. Then acks say which watermark was passed on.
func (m *Machine) FollowsSinks(jobID string) bool {
	return slices.ContainsFunc(m.byID[jobID].GetSpec().GetOperators(), func(o *holdfastv1.Operator) bool { return o.Watermarks.GetFollowsSink() != "" })
}

// SinkTime is how far event time has come for what one subtask of a sink has written.
type SinkTime struct {
	// Ms is math.MinInt64 where nothing is known, and math.MaxInt64 at the end.
	Ms int64
	// DataMs is data time; nil: it equals Ms.
	DataMs        *int64
	Idle, Settled bool
}

// WrittenTimes has one for each subtask of a sink: the watermark that it had passed on at the cut of the newest completed checkpoint
// whose output is in its topics. What is written after that is not older, unless it is late. nil: there is no such checkpoint.
func (m *Machine) WrittenTimes(jobID, sinkUID string) (times []SinkTime) {
	j := m.byID[jobID]
	if j == nil {
		return nil
	}
	c, all := newestWritten(j, sinkUID)
	for _, v := range j.Vertices {
		if c == nil || !slices.Contains(v.Chain, sinkUID) {
			continue
		}
		acks := map[uint64]*holdfastv1.SubtaskCheckpointTimes{}
		for _, a := range c.Acks {
			acks[a.SubtaskId] = a.Times
		}
		for _, st := range v.Subtasks {
			switch t := acks[st.Id]; {
			case t != nil && t.PassedWatermarkMs != nil:
				times = append(times, SinkTime{*t.PassedWatermarkMs, t.PassedDataTimeMs, t.PassedIdle, t.PassedSettled})
			case all && st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED:
				times = append(times, SinkTime{Ms: math.MaxInt64})
			default:
				times = append(times, SinkTime{Ms: math.MinInt64})
			}
		}
	}
	return times
}

// newestWritten is the newest completed checkpoint of whose output to a sink nothing waits to be published. all: nothing at all does.
func newestWritten(j jobState, sinkUID string) (newest *holdfastv1.Checkpoint, all bool) {
	waits := uint64(math.MaxUint64)
	for _, s := range j.Sinks {
		switch {
		case s.OperatorUid != sinkUID || len(s.Units) == 0:
		case s.Spec != nil: // taken over from another job: it comes before every checkpoint of this one
			return nil, false
		default:
			waits = min(waits, s.Units[0].CheckpointId)
		}
	}
	for _, c := range slices.Backward(j.History) {
		if c.Id < waits && c.Status == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
			return c, waits == math.MaxUint64
		}
	}
	return nil, false
}
