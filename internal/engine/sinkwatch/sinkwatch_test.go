package sinkwatch

import (
	"strings"
	"testing"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func finishedWith(sinks ...*holdfastv1.SinkDescription) *holdfastv1.JobDescription {
	return &holdfastv1.JobDescription{Summary: &holdfastv1.JobSummary{Status: holdfastv1.JobStatus_JOB_STATUS_FINISHED}, Sinks: sinks}
}

func TestWatch_EndsTheWaitForKafka(t *testing.T) {
	final := &holdfastv1.Error{Outcome: holdfastv1.Outcome_OUTCOME_FINAL}
	for name, c := range map[string]struct {
		sinkAt  func(second int) (units int, problem *holdfastv1.Error)
		seconds int
		stopped bool
	}{
		"published":      {func(int) (int, *holdfastv1.Error) { return 0, nil }, 0, false},
		"a long backlog": {func(s int) (int, *holdfastv1.Error) { return 3 - s/9, nil }, 27, false},
		"brokers away":   {func(int) (int, *holdfastv1.Error) { return 1, &holdfastv1.Error{} }, 10, false},
		"a rejected row": {func(int) (int, *holdfastv1.Error) { return 1, final }, 5, true},
		"a late problem": {func(s int) (int, *holdfastv1.Error) { return 1, map[bool]*holdfastv1.Error{true: final}[s >= 9] }, 14, true},
		"mended at once": {func(s int) (int, *holdfastv1.Error) { return 1 - s/3, map[bool]*holdfastv1.Error{true: final}[s < 3] }, 3, false},
		"no topic": {func(int) (int, *holdfastv1.Error) {
			return 1, &holdfastv1.Error{Metadata: map[string]string{"missing_topic": "t"}}
		}, 5, true},
	} {
		var w Watch
		for second := range 100 {
			units, problem := c.sinkAt(second)
			job, now := finishedWith(&holdfastv1.SinkDescription{Connector: "kafka", Units: uint32(units), Problem: problem}), time.Unix(int64(second), 0)
			stopped := w.Stopped(job, now) != nil
			if !stopped && w.WaitsForKafka(job, now) && second < c.seconds {
				continue
			}
			if second != c.seconds || stopped != c.stopped || !stopped && w.WaitsForKafka(job, now) {
				t.Errorf("%s: at second %d the sink has stopped: %t; want the end at second %d, stopped: %t", name, second, stopped, c.seconds, c.stopped)
			}
			break
		}
	}
}

func TestWarnings_AddUpTheSubtasksOfASink(t *testing.T) {
	got := Warnings(finishedWith(
		&holdfastv1.SinkDescription{OperatorUid: "a", RejectedRows: 1}, &holdfastv1.SinkDescription{OperatorUid: "a", RejectedRows: 2},
		&holdfastv1.SinkDescription{OperatorUid: "b", Units: 1}, &holdfastv1.SinkDescription{OperatorUid: "c"},
	))
	if len(got) != 2 || !strings.Contains(got[0], `"a" has rejected 3 rows`) || !strings.Contains(got[1], `"b" has not written`) {
		t.Errorf("got %q", got)
	}
}
