package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// msBackpressured is from when on a subtask counts as back-pressured, as in Flink's web interface, and msBusy from when on others may
// wait for one because it is slow.
const (
	msBackpressured = 100
	msBusy          = 500
)

// flowView is what goes through the subtasks of an operator together, and what the time of the busiest one goes into.
type flowView struct {
	OperatorUID  string   `json:"operator_uid"`
	RecordsIn    float64  `json:"records_in_per_second"`
	BytesIn      *float64 `json:"bytes_in_per_second,omitempty"`
	RecordsOut   *float64 `json:"records_out_per_second,omitempty"`
	BytesOut     *float64 `json:"bytes_out_per_second,omitempty"`
	QueuePercent *uint32  `json:"queue_percent,omitempty"`
	timesView
	// SlowestSubtask has the times; absent where nobody measures them.
	SlowestSubtask *uint32 `json:"slowest_subtask,omitempty"`
	// HotKeys are those of the subtask.
	HotKeys []hotKeyView `json:"hot_keys,omitempty"`
	timeView
}

// hotKeyView is a key that many records of a subtask have. A long one is cut.
type hotKeyView struct {
	Key any `json:"key"`
	// Percent is its share of the records that came by key.
	Percent uint32 `json:"percent"`
}

// viewHotKeys decodes keys of a type. Those of which it is not known, or that are cut, are text where they can be, else bytes.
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

type timesView struct {
	Busy          *uint32 `json:"busy_ms_per_second,omitempty"`
	Idle          *uint32 `json:"idle_ms_per_second,omitempty"`
	Backpressured *uint32 `json:"backpressured_ms_per_second,omitempty"`
}

// subtaskFlowView is that of one subtask.
type subtaskFlowView struct {
	RecordsIn    float64  `json:"records_in_per_second"`
	BytesIn      *float64 `json:"bytes_in_per_second,omitempty"`
	RecordsOut   *float64 `json:"records_out_per_second,omitempty"`
	BytesOut     *float64 `json:"bytes_out_per_second,omitempty"`
	QueuePercent *uint32  `json:"queue_percent,omitempty"`
	timesView
	HotKeys []hotKeyView `json:"hot_keys,omitempty"`
	timeView
}

func viewSubtaskFlow(f *holdfastv1.SubtaskFlow, keyType string) *subtaskFlowView {
	if f == nil {
		return nil
	}
	return &subtaskFlowView{
		RecordsIn: f.GetRecordsInPerSecond(), BytesIn: f.BytesInPerSecond, RecordsOut: f.RecordsOutPerSecond, BytesOut: f.BytesOutPerSecond,
		QueuePercent: f.QueuePercent, timesView: timesView{f.BusyMsPerSecond, f.IdleMsPerSecond, f.BackpressuredMsPerSecond},
		HotKeys: viewHotKeys(f.GetHotKeys(), keyType), timeView: timeView{f.WatermarkMs, f.DataTimeMs, f.GetHeldBackBy(), f.GetLateRecords()},
	}
}

// viewFlow adds up subtasks by operator, in their order. Those of which nothing is known are left out.
func viewFlow(subtasks []subtaskView) (out []flowView) {
	sum := func(a, b *float64) *float64 {
		if a == nil || b == nil {
			return cmp.Or(a, b)
		}
		return new(*a + *b)
	}
	for _, s := range subtasks {
		f := s.Flow
		if f == nil {
			continue
		}
		i := slices.IndexFunc(out, func(v flowView) bool { return v.OperatorUID == s.OperatorUID })
		if i < 0 {
			i, out = len(out), append(out, flowView{OperatorUID: s.OperatorUID})
		}
		v := &out[i]
		v.RecordsIn += f.RecordsIn
		v.BytesIn, v.RecordsOut, v.BytesOut = sum(v.BytesIn, f.BytesIn), sum(v.RecordsOut, f.RecordsOut), sum(v.BytesOut, f.BytesOut)
		if q := f.QueuePercent; q != nil && (v.QueuePercent == nil || *q > *v.QueuePercent) {
			v.QueuePercent = q
		}
		v.add(f.timeView)
		if f.Busy != nil && (v.Busy == nil || *f.Busy > *v.Busy) {
			v.timesView, v.SlowestSubtask, v.HotKeys = f.timesView, new(s.Index), f.HotKeys
		}
	}
	return out
}

// slowest is the operator that others wait for: the busiest that waits for no other one itself, where some do. nil: there is none.
func slowest(flow []flowView) *flowView {
	var found *flowView
	waits := false
	for i := range flow {
		f := &flow[i]
		switch {
		case f.Busy == nil:
		case *f.Backpressured >= msBackpressured:
			waits = true
		case *f.Busy >= msBusy && (found == nil || *f.Busy > *found.Busy):
			found = f
		}
	}
	if !waits {
		return nil
	}
	return found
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

// shareText is a time in ms a second, as a share of it.
func shareText(ms *uint32) string {
	if ms == nil {
		return "-"
	}
	return fmt.Sprintf("%d %%", (*ms+5)/10)
}
