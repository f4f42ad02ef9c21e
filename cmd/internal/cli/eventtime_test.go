package cli

import (
	"math"
	"testing"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestEventTime_NamesTheSplitThatHoldsItBack(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_000)
	at := func(uid string, index uint32, ago time.Duration, by string) subtaskView {
		return viewSubtask(&holdfastv1.SubtaskDescription{OperatorUid: uid, Index: index, Flow: &holdfastv1.SubtaskFlow{
			WatermarkMs: new(now.Add(-ago).UnixMilli()), HeldBackBy: by, LateRecords: 2,
		}}, "")
	}
	subtasks := []subtaskView{at("orders", 0, time.Minute, "orders-3"), at("rates", 0, time.Hour, "rates-0"), at("join", 0, time.Minute, "orders (0)"), at("join", 1, time.Minute, "orders (0)")}
	sources := map[string]bool{"orders": true, "rates": true} // the table is idle, and further behind than the join
	want := now.Add(-time.Minute).Format("2006-01-02 15:04:05.000") + ", 1m0s ago, held back by orders-3"
	if got := eventTime(subtasks, sources, now); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := viewFlow(subtasks); got[2].LateRecords != 4 || got[2].HeldBackBy != "orders (0)" {
		t.Errorf("the join: %+v", got[2])
	}
	for i := range subtasks {
		subtasks[i].Flow.WatermarkMs = nil
	}
	if got := eventTime(subtasks, sources, now); got != "not begun, held back by orders-3" {
		t.Errorf("while a partition has no record: %q", got)
	}
	end := viewSubtask(&holdfastv1.SubtaskDescription{Flow: &holdfastv1.SubtaskFlow{WatermarkMs: new(int64(math.MaxInt64))}}, "")
	if got := eventTime([]subtaskView{end}, nil, now); got != "at its end" {
		t.Errorf("%q", got)
	}
	if got := eventTime([]subtaskView{{}}, nil, now); got != "" {
		t.Errorf("without event time: %q", got)
	}
}
