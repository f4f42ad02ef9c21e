package coordinator

import (
	"cmp"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// DataTimers is the state in which a window or a join keeps the timers that follow data time.
const DataTimers = "$data-time"

const defaultMaxIdleLag = 5 * time.Minute

// hasDefinitions reports whether a job has a window or a join that describes itself.
func hasDefinitions(s *holdfastv1.JobSpec) bool {
	return slices.ContainsFunc(s.Operators, func(o *holdfastv1.Operator) bool { return o.Definition != nil })
}

// closesByEventTime reports whether records can be late for an operator.
func closesByEventTime(o *holdfastv1.Operator) bool {
	d := o.GetDefinition()
	return d != nil && d.Kind != holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN && !d.Windows.GetProcessingTime() && d.Windows.GetCount() == 0
}

// maxIdleLag returns how long a silent split holds the data time of a job, or 0 if nothing in the job needs data time.
func maxIdleLag(s *holdfastv1.JobSpec) time.Duration {
	if s.StrictTime || !slices.ContainsFunc(s.Operators, closesByEventTime) {
		return 0
	}
	return cmp.Or(time.Duration(s.MaxIdleLagMs)*time.Millisecond, defaultMaxIdleLag)
}

// tableReaders returns the sources that feed the table of a join, and every operator after one of them.
func tableReaders(s *holdfastv1.JobSpec) map[string]bool {
	feeds := map[string]bool{}
	for _, o := range slices.Backward(s.Operators) {
		for _, in := range o.Inputs {
			if in.Table || feeds[o.Uid] {
				feeds[in.OperatorUid] = true
			}
		}
	}
	if len(feeds) == 0 {
		return nil
	}
	reads := map[string]bool{}
	for _, o := range s.Operators {
		reads[o.Uid] = o.Source != nil && feeds[o.Uid] || slices.ContainsFunc(o.Inputs, func(in *holdfastv1.OperatorInput) bool { return reads[in.OperatorUid] })
	}
	return reads
}

// markTables sets what the inputs of a vertex have to do with tables.
func markTables(s *holdfastv1.JobSpec, inputs []EdgeView) {
	reads := tableReaders(s)
	for i := 0; reads != nil && i < len(inputs); i++ {
		e := &inputs[i]
		e.Loads = reads[e.FromUID]
		for _, o := range s.Operators {
			if o.Uid == e.OperatorUID && int(e.Input) < len(o.Inputs) && o.Inputs[e.Input].Table {
				e.TableOf = o.Definition.GetKind()
			}
		}
	}
}

// describeTime adds to an assignment how time works in its job.
func describeTime(a *holdfastv1.Assign, j jobState, v vertexState) {
	a.StrictTime = j.Spec.StrictTime
	if a.DataTime = hasDefinitions(j.Spec); !a.DataTime {
		return
	}
	a.LoadsTable = hasSource(v) && tableReaders(j.Spec)[v.OperatorUid]
	for _, o := range j.Spec.Operators {
		if o.Uid == v.OperatorUid && o.Watermarks != nil && o.Watermarks.FollowsSink == "" && slices.ContainsFunc(j.Spec.Operators, closesByEventTime) {
			a.MaxOutOfOrdernessMs = new(o.Watermarks.MaxOutOfOrdernessMs)
		}
	}
	for _, c := range j.Restore.GetClosedWindows() {
		if slices.Contains(v.Chain, c.OperatorUid) {
			a.ClosedWindows = append(a.ClosedWindows, proto.CloneOf(c))
		}
	}
}

// closedWindows returns which windows a job has given up at a checkpoint, or had given up when it began. A version with a longer lateness
// must not open them again: their results would have only the new records.
func closedWindows(j jobState, c *holdfastv1.Checkpoint) (out []*holdfastv1.ClosedWindows) {
	times := continuedTimes(j, c)
	for _, o := range j.Spec.Operators {
		i := slices.IndexFunc(times, func(t *internalv1.RestoredTime) bool { return t.OperatorUid == o.Uid })
		if i < 0 || o.Definition.GetWindows() == nil || !closesByEventTime(o) {
			continue
		}
		horizon, lateness := times[i].WatermarkMs, int64(o.Definition.AllowedLatenessMs)
		if !o.Definition.LateOutput {
			horizon = dataTimeOr(times[i].DataTimeMs, horizon)
		}
		through := max(horizon, math.MinInt64+lateness) - lateness
		for _, before := range j.Restore.GetClosedWindows() {
			if before.OperatorUid == o.Uid {
				through = max(through, before.ThroughMs)
			}
		}
		out = append(out, &holdfastv1.ClosedWindows{OperatorUid: o.Uid, ThroughMs: through})
	}
	return out
}

// reopenWindows forgets which windows a job had given up when it began: its source was moved, and what is read again would be late.
func reopenWindows(j jobState) {
	if len(j.Restore.GetClosedWindows()) > 0 {
		j.Restore = proto.CloneOf(j.Restore)
		j.Restore.ClosedWindows = nil
	}
}
