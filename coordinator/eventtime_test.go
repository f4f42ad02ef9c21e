package coordinator

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// timed completes a checkpoint in which subtask n has come to the time 1000 + n, and the splits of the source to 2000.
func (l *Log) timed(token uint64) (checkpoint uint64) {
	l.T.Helper()
	n := l.Must(Begin("job")).CheckpointId
	for id := uint64(1); id <= WideSubtasks; id++ {
		c := Ready(id, token, 1, n, 110)
		r := c.GetReady()
		r.Times = &holdfastv1.SubtaskCheckpointTimes{WatermarkMs: new(int64(1000 + id))}
		if id > 2 {
			r.Positions = nil
		} else {
			r.Positions[0].Partition, r.Positions[0].MaxTimestampMs = uint32(id-1), new(int64(2000))
		}
		l.Must(c)
	}
	return n
}

func (l *Log) wantsTime(subtask uint64, watermark int64, newest ...int64) {
	l.T.Helper()
	if got := l.M.RestoredTimeOf(subtask); got.Watermark != watermark || !slices.Equal(got.Newest, newest) {
		l.T.Errorf("subtask %d continues at %d with the splits at %v, want %d and %v", subtask, got.Watermark, got.Newest, watermark, newest)
	}
}

func TestTime_ContinuesWithTheCheckpoint(t *testing.T) {
	l := NewLog(t)
	spec := WideSpec(t)
	spec.Operators[0].Watermarks = &holdfastv1.WatermarkStrategy{}
	token := l.runningWide(spec)
	l.wantsTime(1, math.MinInt64, math.MinInt64)
	n := l.timed(token)
	l.Must(Lose(4, token))
	l.Must(Assign("job", l.All(WideSubtasks)...))
	l.wantsTime(1, 1001, 2000)
	l.wantsTime(4, 1004)

	// Another job, or another parallelism, begins with the slowest subtask of each operator.
	r, e := l.M.restoreOfJob(l.M.byID["job"], n)
	if e != nil {
		t.Fatal(e)
	}
	if got, _ := restoredTimes(r, []string{"counter"}, false); got != 1003 {
		t.Errorf("the counters continue at %d", got)
	}
	if got, _ := restoredTimes(r, []string{"new"}, false); got != math.MinInt64 {
		t.Errorf("a new operator continues at %d", got)
	}
}

func TestTime_WhatWasPassedOnContinuesWithTheCheckpoint(t *testing.T) {
	l := NewLog(t)
	spec := WideSpec(t)
	spec.Operators[0].Watermarks = &holdfastv1.WatermarkStrategy{}
	token := l.runningWide(spec)
	due := ackOf(remembered(l.M.byID["job"], l.timed(token)), 3).Times
	due.PassedWatermarkMs, due.PassedDataTimeMs = new(int64(900)), new(int64(800))
	l.Must(Lose(4, token))
	l.Must(Assign("job", l.All(WideSubtasks)...))
	for subtask, want := range map[uint64][2]int64{3: {900, 800}, 4: {1004, 1004}} {
		if got := l.M.RestoredTimeOf(subtask); got.PassedWatermark != want[0] || got.PassedDataTime != want[1] {
			t.Errorf("subtask %d had passed on %d and %d, want %v", subtask, got.PassedWatermark, got.PassedDataTime, want)
		}
	}
}

func TestTime_AnOperatorAfterTimersMayLagOnlyInDataTime(t *testing.T) {
	timers := []*holdfastv1.StateDescriptor{{Name: "timers", Kind: holdfastv1.StateKind_STATE_KIND_TIMERS}}
	spec := &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "hold", States: timers}, {Uid: "distinct"}}}
	c := &holdfastv1.Checkpoint{Acks: []*holdfastv1.SubtaskAck{{OperatorUid: "hold", Times: &holdfastv1.SubtaskCheckpointTimes{
		WatermarkMs: new(int64(2000)), DataTimeMs: new(int64(1250)), PassedWatermarkMs: new(int64(2000)), PassedDataTimeMs: new(int64(600)),
	}}}}
	if got := ReachedBy(c, spec, []string{"hold", "distinct"}, "distinct"); got.GetDataTimeMs() != 600 {
		t.Errorf("the operator has reached %v, want the data time 600", got)
	}
}

// A snapshot can say that no time had reached an operator. Without timers upstream, a chain that began there would take late records.
func TestTime_TimersOfAnotherBranchHoldNoChainBack(t *testing.T) {
	timers := []*holdfastv1.StateDescriptor{{Name: "timers", Kind: holdfastv1.StateKind_STATE_KIND_TIMERS}}
	from := func(uid string) []*holdfastv1.OperatorInput { return []*holdfastv1.OperatorInput{{OperatorUid: uid}} }
	l := NewLog(t)
	spec := WideSpec(t)
	spec.Operators[0].Watermarks = &holdfastv1.WatermarkStrategy{}
	l.runningWide(spec)
	j := l.M.byID["job"]
	j.Restore = &internalv1.Restore{Times: []*internalv1.RestoredTime{
		{OperatorUid: "counter", WatermarkMs: 2000, Reached: &holdfastv1.ReachedTime{WatermarkMs: math.MinInt64, DataTimeMs: math.MinInt64}},
	}}
	for input, want := range map[string]int64{"source": 2000, "window": math.MinInt64, "map": math.MinInt64} {
		j.Spec.Operators = []*holdfastv1.Operator{
			{Uid: "source"}, {Uid: "window", States: timers, Inputs: from("source")}, {Uid: "map", Inputs: from("window")},
			{Uid: "counter", States: timers, Inputs: from(input)},
		}
		if got := l.M.RestoredTimeOf(4); got.Watermark != want || got.DataTime != want || got.PassedWatermark != math.MinInt64 {
			t.Errorf("after %s the counter continues at %+v, want %d and nothing passed on", input, got, want)
		}
	}
}

// What is read again would be late.
func TestTime_BeginsAnewWhereTheSourceIsMoved(t *testing.T) {
	l := NewLog(t)
	spec := WideSpec(t)
	spec.Operators[0].Watermarks = &holdfastv1.WatermarkStrategy{}
	n := l.timed(l.runningWide(spec))
	chk := remembered(l.M.byID["job"], n)
	j := l.M.byID["job"]
	j.SoughtUid, j.Sought = "source", []*holdfastv1.Position{at(0, 5)}
	l.M.takeSought(j, chk)
	if least := LeastWatermark(chk, "counter"); least != nil {
		t.Errorf("the counters continue at %d", *least)
	}
	if p := chk.Acks[0].Positions[0]; p.NextOffset != 5 || p.MaxTimestampMs != nil {
		t.Errorf("the split continues at %v", p)
	}
}

// The chain source, first, second is cut when it has the watermark 2000 and has passed on 1000: first may still have timers to fire.
func TestTime_AChainThatIsSplitBehindDueTimersBeginsEarlier(t *testing.T) {
	timers := []*holdfastv1.StateDescriptor{{Name: "timers", Kind: holdfastv1.StateKind_STATE_KIND_TIMERS}}
	j := &internalv1.Job{
		Spec:     &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "source"}, {Uid: "first", States: timers}, {Uid: "second", States: timers}}},
		Vertices: []*internalv1.Vertex{{OperatorUid: "source", Chain: []string{"source", "first", "second"}}},
	}
	for passed, second := range map[int64]int64{1000: 1000, math.MinInt64: math.MinInt64, 2000: 2000} {
		r := &internalv1.Restore{Times: continuedTimes(j, &holdfastv1.Checkpoint{Acks: []*holdfastv1.SubtaskAck{
			{OperatorUid: "source", Times: &holdfastv1.SubtaskCheckpointTimes{WatermarkMs: new(int64(2000)), PassedWatermarkMs: &passed}},
		}}, 8)}
		for chain, want := range map[string]int64{"source": 2000, "first": 2000, "first second": 2000, "source first second": 2000, "second": second, "new second": second} {
			if watermark, data := restoredTimes(r, strings.Fields(chain), true); watermark != want || data != want {
				t.Errorf("with %d passed on, the chain %q continues at %d and %d, want %d", passed, chain, watermark, data, want)
			}
		}
	}
}

// Event time must mark no partition of files as complete in a SQL job, or downstream of a program's query.
func TestTime_OutputLagsInAJobWithSQL(t *testing.T) {
	l := NewLog(t)
	spec := WideSpec(t)
	spec.Operators[0].Watermarks = &holdfastv1.WatermarkStrategy{}
	l.runningWide(spec)
	for _, part := range []*holdfastv1.SqlOperator{nil, {}, {Query: "totals"}} {
		l.M.byID["job"].Spec.Operators[0].Sql = part
		if got, want := l.M.RestoredTimeOf(4).OutputLags, part != nil; got != want {
			t.Errorf("with the SQL part %v, OutputLags is %t, want %t", part, got, want)
		}
	}
	operators := l.M.byID["job"].Spec.Operators
	operators[0].Sql, operators[1].Sql = nil, operators[0].Sql
	if l.M.RestoredTimeOf(1).OutputLags || !l.M.RestoredTimeOf(4).OutputLags {
		t.Error("want OutputLags in a query, and not upstream of it")
	}
}

// A window that has fired has no event timer left, so it would lose the values that it took for those of an open window.
func TestTime_NoClosedWindowOpensAgain(t *testing.T) {
	for name, test := range map[string]struct {
		dataTime *int64
		want     int64
	}{
		"the faster subtask has closed windows": {new(int64(500)), 1004},
		"it has discarded all that it emitted":  {nil, 1003},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t)
			spec := WideSpec(t)
			spec.Operators[0].Watermarks = &holdfastv1.WatermarkStrategy{}
			token := l.runningWide(spec)
			n := l.timed(token)
			l.Must(Lose(4, token))
			l.Must(Assign("job", l.All(WideSubtasks)...))
			j := l.M.byID["job"]
			counter := slices.IndexFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool { return o.Uid == "counter" })
			j.Spec.Operators[counter].Definition = &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN, Withdraws: true}
			ackOf(remembered(j, n), 4).Times.DataTimeMs = test.dataTime
			if got := l.M.RestoredTimeOf(3).OperatorWatermarks["counter"]; got != 1003 {
				t.Errorf("after a restart the join is at %d, want 1003", got)
			}

			l.SetVersion(feature.QuietJumps.Version())
			restore, problem := l.M.restoreOfJob(j, n)
			if problem != nil {
				t.Fatal(problem)
			}
			next := NewLog(t)
			next.runningWide(spec)
			next.M.byID["job"].Spec = j.Spec
			next.M.byID["job"].Restore = restore
			if got := next.M.RestoredTimeOf(3).OperatorWatermarks["counter"]; got != test.want {
				t.Errorf("after a rescale the join is at %d, want %d", got, test.want)
			}
		})
	}
}
