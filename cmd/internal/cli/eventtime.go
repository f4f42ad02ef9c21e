package cli

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// timeView is how far event time has come.
type timeView struct {
	// WatermarkMs is the highest number at the end of time, and absent where nothing is known.
	WatermarkMs *int64 `json:"watermark_ms,omitempty"`
	// DataTimeMs is how far the records alone have moved time, where that is less.
	DataTimeMs *int64 `json:"data_time_ms,omitempty"`
	// HeldBackBy is a split as topic-partition, or another subtask as operator (index).
	HeldBackBy  string `json:"held_back_by,omitempty"`
	LateRecords uint64 `json:"late_records,omitempty"`
}

// add makes it that of several subtasks: the slowest, with what holds it back.
func (v *timeView) add(o timeView) {
	v.LateRecords += o.LateRecords
	if o.DataTimeMs != nil && (v.DataTimeMs == nil || *o.DataTimeMs < *v.DataTimeMs) {
		v.DataTimeMs = o.DataTimeMs
	}
	if o.WatermarkMs != nil && (v.WatermarkMs == nil || *o.WatermarkMs < *v.WatermarkMs) {
		v.WatermarkMs, v.HeldBackBy = o.WatermarkMs, o.HeldBackBy
	}
}

// senders are the operators that begin a chain from which records go to another one.
func senders(spec *holdfastv1.JobSpec) map[string]bool {
	heads, sends := coordinator.ChainHeads(spec.GetOperators()), map[string]bool{}
	for _, o := range spec.GetOperators() {
		for _, in := range o.GetInputs() {
			if from := heads[in.GetOperatorUid()]; from != heads[o.GetUid()] {
				sends[from] = true
			}
		}
	}
	return sends
}

// eventTime says how far time has come at the ends of a job, and what holds it back; "" if nothing is known. Senders do not count: an idle
// source may be further behind, and holds nothing back.
func eventTime(subtasks []subtaskView, senders map[string]bool, now time.Time) string {
	var slowest timeView
	var waitsFor string // of a subtask that has no time yet
	by := map[string]string{}
	for _, s := range subtasks {
		if s.Flow == nil {
			continue
		}
		by[fmt.Sprintf("%s (%d)", s.OperatorUID, s.Index)] = s.Flow.HeldBackBy
		if !senders[s.OperatorUID] {
			slowest.add(s.Flow.timeView)
			if s.Flow.WatermarkMs == nil {
				waitsFor = cmp.Or(waitsFor, s.Flow.HeldBackBy)
			}
		}
	}
	cause := func(what string) string {
		for range subtasks {
			what = cmp.Or(by[what], what)
		}
		return what
	}
	switch {
	case waitsFor != "":
		return "not begun, held back by " + cause(waitsFor)
	case slowest.WatermarkMs == nil:
		return ""
	case *slowest.WatermarkMs == math.MaxInt64:
		return "at its end"
	}
	text := fmt.Sprintf("%s, %s ago", render.Time(*slowest.WatermarkMs), now.Sub(time.UnixMilli(*slowest.WatermarkMs)).Round(time.Second))
	if what := cause(slowest.HeldBackBy); what != "" {
		text += ", held back by " + what
	}
	if data := slowest.DataTimeMs; data != nil && *data > math.MinInt64/2 && *data < *slowest.WatermarkMs {
		text += "; windows that end after " + render.Time(*data) + " can still be revised"
	}
	return text
}
