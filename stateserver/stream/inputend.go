package stream

import (
	"fmt"
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// inputEnd says what the windows and joins of a chain do at the end of the input (rule U8).
type inputEnd struct {
	// `closes` is set if the windows and joins discard all their content at the end of the input. That happens if a consumer of the
	// results could not withdraw a result later.
	closes bool
	// `keeps` is set if the job keeps some windows or joins for a later run.
	keeps bool
	// `closed` lists the windows that an earlier run has closed. An entry is removed once a record arrives for one of that entry's
	// windows.
	closed []*holdfastv1.ClosedWindows
}

func newInputEnd(f facts) inputEnd {
	e := inputEnd{closes: f.time.ClosesAtEnd, keeps: f.time.KeepsAtEnd}
	for _, c := range f.assign.ClosedWindows {
		if c.EndedThroughMs != nil && *c.EndedThroughMs > f.time.Watermark {
			e.closed = append(e.closed, c)
		}
	}
	return e
}

// noticeReopened reports the first record that falls into windows that an earlier run has already emitted and discarded.
func (t *heldTime) noticeReopened(input *holdfastv1.OutputBatch) {
	if t == nil || len(t.end.closed) == 0 || len(input.GetTimestampsMs()) == 0 {
		return
	}
	oldest := slices.Min(input.TimestampsMs)
	t.end.closed = slices.DeleteFunc(t.end.closed, func(c *holdfastv1.ClosedWindows) bool {
		if oldest > c.GetEndedThroughMs() {
			return false
		}
		t.x.notify(c.OperatorUid, "reopened", fmt.Sprintf("a record of %s belongs to a time for which an earlier run has emitted the "+
			"results of %q. That run's windows are gone, so new results for that time include only the new records. For whole "+
			"results, write them only to an upsert table in default time, or run the job over all input with `holdfast run "+
			"--fresh`", time.UnixMilli(oldest).UTC().Format(time.RFC3339Nano), c.OperatorUid))
		return true
	})
}

// putLastTimes adds event times to the last positions of a source, if a later run will continue the job's time. That run needs
// these times so that it can end at the right data time, even for splits without new records.
func (t *heldTime) putLastTimes(positions []*holdfastv1.Position) {
	if t != nil && t.end.keeps {
		t.putTimes(t.cut.checkpoint, positions)
	}
}

// cutAtEnd holds the times of a cut after the end of the input.
type cutAtEnd struct {
	// `through` is the latest time for which windows and joins have fired.
	through int64
	// `data` is the data time from which a later run continues, or watermark.End if no windows or joins were kept for a later run.
	data int64
}

// endAtCut returns the times of a cut after the end of the input. It returns nil unless the end of time had reached a window or a
// join of the chain by that cut.
func (t *heldTime) endAtCut(f *holdfastv1.BarrierPassed) *cutAtEnd {
	if t == nil || f.EndedThroughMs == nil || t.told.Time != watermark.End {
		return nil
	}
	return &cutAtEnd{through: min(*f.EndedThroughMs, watermark.End-1), data: t.told.DataTime()}
}

// putInto adds the end-of-input times to the times of a checkpoint. Windows that are kept for a later run have already fired and
// have no event timers left, so that run must treat those windows as closed. The stored watermark is therefore moved past those
// windows, as if the clock had advanced the watermark.
func (e *cutAtEnd) putInto(times *holdfastv1.SubtaskCheckpointTimes) {
	if e == nil {
		return
	}
	times.EndedThroughMs = new(e.through)
	if e.data == watermark.End {
		return
	}
	m := watermark.Mark{Time: max(e.through, e.data)}
	if times.WatermarkMs != nil {
		m.Time = max(m.Time, *times.WatermarkMs)
	}
	times.WatermarkMs, times.DataTimeMs, times.Kept = new(m.Time), m.WithDataTime(e.data).DataTimeMs(), true
}
