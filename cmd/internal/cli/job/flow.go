package job

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// flowView describes the record flow through the subtasks of a chain. The times and hot keys come from the busiest subtask.
type flowView struct {
	OperatorUID string `json:"operator_uid"`
	subtaskFlowView
	// SlowestSubtask is the index of the busiest subtask. It is absent if no subtask measures its times.
	SlowestSubtask *uint32 `json:"slowest_subtask,omitempty"`
}

// subtaskFlowView is the flow through one subtask.
type subtaskFlowView struct {
	RecordsIn     float64      `json:"records_in_per_second"`
	BytesIn       *float64     `json:"bytes_in_per_second,omitempty"`
	RecordsOut    *float64     `json:"records_out_per_second,omitempty"`
	BytesOut      *float64     `json:"bytes_out_per_second,omitempty"`
	QueuePercent  *uint32      `json:"queue_percent,omitempty"`
	Busy          *uint32      `json:"busy_ms_per_second,omitempty"`
	Idle          *uint32      `json:"idle_ms_per_second,omitempty"`
	Backpressured *uint32      `json:"backpressured_ms_per_second,omitempty"`
	HotKeys       []hotKeyView `json:"hot_keys,omitempty"`
	// WatermarkMs is the watermark, or the maximum int64 once event time has ended. It is absent while the watermark is unknown.
	WatermarkMs *int64 `json:"watermark_ms,omitempty"`
	// DataTimeMs is the event time derived from the records alone. It is set only if that time is below the watermark.
	DataTimeMs *int64 `json:"data_time_ms,omitempty"`
	// HeldBackBy names the input that holds the watermark back: a split, as "topic-partition", or another subtask, as "operator
	// (index)".
	HeldBackBy  string `json:"held_back_by,omitempty"`
	LateRecords uint64 `json:"late_records,omitempty"`
}

// viewFlow returns the view of a flow with the times and hot keys of one subtask, or nil if nothing was reported.
func viewFlow(f jobview.Flow, subtask *holdfastv1.SubtaskDescription, keyType string) *subtaskFlowView {
	if f.In == nil {
		return nil
	}
	x := cmp.Or(subtask.GetFlow(), &holdfastv1.SubtaskFlow{})
	return &subtaskFlowView{
		RecordsIn: *f.In, BytesIn: f.BytesIn, RecordsOut: f.Out, BytesOut: f.BytesOut, QueuePercent: f.QueuePercent,
		Busy: x.BusyMsPerSecond, Idle: x.IdleMsPerSecond, Backpressured: x.BackpressuredMsPerSecond, HotKeys: viewHotKeys(x.HotKeys, keyType),
		WatermarkMs: f.Watermark, DataTimeMs: f.DataTime, HeldBackBy: cmp.Or(f.HeldBackBy, x.HeldBackBy), LateRecords: f.Late,
	}
}

// viewChains returns the flow of each chain that has reported one.
func viewChains(g jobview.Graph, keyTypes map[string]string) (out []flowView) {
	for _, c := range g {
		if f := viewFlow(c.Flow, c.Busiest, keyTypes[c.UID()]); f != nil {
			v := flowView{OperatorUID: c.UID(), subtaskFlowView: *f}
			v.HeldBackBy = c.HeldBackBy
			if c.Busiest != nil {
				v.SlowestSubtask = &c.Busiest.Index
			}
			out = append(out, v)
		}
	}
	return out
}

// eventTime describes the event time at a job's last operators, and the input that holds event time back. It returns "" if the
// event time is unknown.
func eventTime(g jobview.Graph, now time.Time) string {
	t := g.Total().Time
	switch {
	case t.WaitsFor != "":
		return "not begun, held back by " + g.Cause(t.WaitsFor)
	case t.Watermark == nil:
		return ""
	case *t.Watermark == math.MaxInt64:
		return "at its end"
	}
	text := fmt.Sprintf("%s, %s ago", render.Time(*t.Watermark), now.Sub(time.UnixMilli(*t.Watermark)).Round(time.Second))
	if t.HeldBackBy != "" {
		text += ", held back by " + g.Cause(t.HeldBackBy)
	}
	return text + incomplete(g, t)
}

// `incomplete` says which results wait or can still change, and the input for which they wait. It returns "" unless data time lags.
func incomplete(g jobview.Graph, t jobview.Time) string {
	if t.DataTime == nil || *t.DataTime >= *t.Watermark {
		return ""
	}
	until := ""
	if t.DataTimeHeldBackBy != "" {
		until = ", until " + g.DataTimeCause(t.DataTimeHeldBackBy) + " has newer records"
	}
	switch {
	case *t.DataTime > math.MinInt64/2:
		return "; results and timers after " + render.Time(*t.DataTime) + " are not final" + until
	case until != "":
		return "; no result or timer is final" + until
	}
	return ""
}

// hotKeyView is a key that occurs in many of a subtask's records. A long key is truncated.
type hotKeyView struct {
	Key any `json:"key"`
	// Percent is the key's share of the subtask's keyed input records.
	Percent uint32 `json:"percent"`
}

// viewHotKeys decodes keys of the given type. Keys that are truncated or of unknown type are shown as text if possible, and
// otherwise as bytes.
func viewHotKeys(keys []*holdfastv1.HotKey, keyType string) (out []hotKeyView) {
	for _, k := range keys {
		v, err := values.Decode(keyType, k.GetKey())
		if text := strings.ToValidUTF8(string(k.GetKey()), ""); err != nil && values.Printable(text) && len(text)+utf8.UTFMax > len(k.GetKey()) {
			v = text
		} else if err != nil {
			v, _ = values.Decode(values.Bytes, k.GetKey())
		}
		out = append(out, hotKeyView{v, k.GetPercent()})
	}
	return out
}

func hotText(keys []hotKeyView) string {
	var parts []string
	for _, k := range keys {
		text := values.Text(k.Key)
		if s, ok := k.Key.(string); ok {
			text = strconv.Quote(s)
		}
		parts = append(parts, fmt.Sprintf("%s %d %%", text, k.Percent))
	}
	return strings.Join(parts, ", ")
}

func flowTable(flow []flowView) render.Table {
	t := render.Table{Header: []string{"OPERATOR", "RECORDS IN/S", "RECORDS OUT/S", "QUEUE", "SLOWEST SUBTASK", "BUSY", "IDLE", "BACK-PRESSURED"}, Spare: []string{"QUEUE", "IDLE"}}
	for _, f := range flow {
		out, queue, subtask := "-", "-", "-"
		if f.RecordsOut != nil {
			out = rateText(*f.RecordsOut)
		}
		if f.QueuePercent != nil {
			queue = fmt.Sprintf("%d %%", *f.QueuePercent)
		}
		if f.SlowestSubtask != nil {
			subtask = fmt.Sprint(*f.SlowestSubtask)
		}
		t.Add(f.OperatorUID, rateText(f.RecordsIn), out, queue, subtask, shareText(f.Busy), shareText(f.Idle), shareText(f.Backpressured))
	}
	return t
}

func rateText(n float64) string {
	if n < 10 {
		return fmt.Sprintf("%.1f", n)
	}
	return fmt.Sprintf("%.0f", n)
}

// shareText formats milliseconds per second as a percentage.
func shareText(ms *uint32) string {
	if ms == nil {
		return "-"
	}
	return fmt.Sprintf("%d %%", jobview.Percent(*ms))
}
