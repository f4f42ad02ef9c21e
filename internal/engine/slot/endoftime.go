package slot

import "math"

// noteFired records that a timer for the given time fires.
func (o *Timed) noteFired(time int64, domain Domain) {
	if domain == EventTime && o.Watermark == math.MaxInt64 {
		o.firedThrough = max(o.firedThrough, time)
	}
}

// endedThrough returns the time of the latest window or join timer that the final watermark has fired, or nil if that watermark has
// reached no window or join (rule 15.11).
func (t *timing) endedThrough() *int64 {
	through, ended := int64(math.MinInt64), false
	for _, o := range t.operators {
		if o.timers[DataTime] != nil && o.Watermark == math.MaxInt64 {
			through, ended = max(through, o.firedThrough), true
		}
	}
	if !ended {
		return nil
	}
	return &through
}

// EndedBefore reports whether an earlier run of the job has reached the end of its input, and has emitted an operator's results for
// the given timestamp.
func (rt *Runtime) EndedBefore(operatorUID string, time int64) bool {
	for _, c := range rt.a.assign.GetClosedWindows() {
		if c.GetOperatorUid() == operatorUID && c.EndedThroughMs != nil {
			return time <= c.GetEndedThroughMs()
		}
	}
	return false
}
