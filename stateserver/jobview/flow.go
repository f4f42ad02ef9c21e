package jobview

import (
	"cmp"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// These are the thresholds, in milliseconds per second, at which a subtask counts as back-pressured or as busy. The back-pressure
// threshold is Flink's.
const (
	BackpressuredMs = 100
	BusyMs          = 500
)

// Flow summarizes the last few seconds of one or more subtasks. A pointer field is nil if no subtask reports that figure.
type Flow struct {
	In, Out, BytesIn, BytesOut *float64 // a second
	Busiest                    *holdfastv1.SubtaskDescription
	MostBackpressuredMs        uint32
	QueuePercent               *uint32 // fill level of the fullest input queue
	Late                       uint64  // number of late records since the attempts started
	Lag                        *int64  // number of records that the sources have yet to process
	Time
}

// Time is the event time of the slowest subtask in a group.
type Time struct {
	Watermark, DataTime *int64
	// HeldBackBy names the input that holds the watermark back: a split as topic-partition, or a subtask as "operator (index)".
	HeldBackBy string
	// WaitsFor is like HeldBackBy, for the first subtask that has no watermark yet.
	WaitsFor string
	// DataTimeHeldBackBy is like HeldBackBy, for DataTime.
	DataTimeHeldBackBy string
}

// FlowOf returns the flow of one subtask.
func FlowOf(s *holdfastv1.SubtaskDescription) (f Flow) {
	f.add(s)
	return f
}

// Lag returns how many offsets of a split were unread at a position, or nil if the reader did not know.
func Lag(p *holdfastv1.Position) *int64 {
	if p.HighWatermark == nil {
		return nil
	}
	return new(max(p.GetHighWatermark()-p.GetNextOffset(), 0))
}

// lagOf returns the lag that a subtask has reported, or else its lag at the last checkpoint.
func lagOf(s *holdfastv1.SubtaskDescription) (lag *int64) {
	if s != nil && s.Lag != nil {
		return s.Lag
	}
	for _, p := range s.GetPositions() {
		lag = plus(lag, Lag(p))
	}
	return lag
}

// Percent converts milliseconds per second to a rounded percentage.
func Percent(ms uint32) int { return int(min(ms, 1000)+5) / 10 }

// IsBusy reports whether a subtask is so busy that others may have to wait for it.
func (f Flow) IsBusy() bool { return f.busyMs() >= BusyMs }

func (f Flow) busyMs() uint32 { return f.Busiest.GetFlow().GetBusyMsPerSecond() }

func (f *Flow) add(s *holdfastv1.SubtaskDescription) {
	f.Lag = plus(f.Lag, lagOf(s))
	x := s.GetFlow()
	if x == nil {
		return
	}
	f.In, f.Out = plus(f.In, &x.RecordsInPerSecond), plus(f.Out, x.RecordsOutPerSecond)
	f.BytesIn, f.BytesOut = plus(f.BytesIn, x.BytesInPerSecond), plus(f.BytesOut, x.BytesOutPerSecond)
	f.Late += x.GetLateRecords()
	f.MostBackpressuredMs = max(f.MostBackpressuredMs, x.GetBackpressuredMsPerSecond())
	if x.QueuePercent != nil && (f.QueuePercent == nil || *x.QueuePercent > *f.QueuePercent) {
		f.QueuePercent = x.QueuePercent
	}
	if x.BusyMsPerSecond != nil && (f.Busiest == nil || *x.BusyMsPerSecond > f.busyMs()) {
		f.Busiest = s
	}
	t := Time{Watermark: x.WatermarkMs, DataTime: x.DataTimeMs, HeldBackBy: x.GetHeldBackBy(), DataTimeHeldBackBy: x.GetDataTimeHeldBackBy()}
	if t.Watermark == nil {
		t.WaitsFor = t.HeldBackBy
	}
	f.Time.add(t)
}

func (t *Time) add(o Time) {
	t.WaitsFor = cmp.Or(t.WaitsFor, o.WaitsFor)
	if o.DataTime != nil && (t.DataTime == nil || *o.DataTime < *t.DataTime) {
		t.DataTime, t.DataTimeHeldBackBy = o.DataTime, o.DataTimeHeldBackBy
	}
	if o.Watermark != nil && (t.Watermark == nil || *o.Watermark < *t.Watermark) {
		t.Watermark, t.HeldBackBy = o.Watermark, o.HeldBackBy
	}
}

func plus[T int64 | float64](sum, n *T) *T {
	switch {
	case n == nil:
		return sum
	case sum == nil:
		return new(*n)
	}
	return new(*sum + *n)
}
