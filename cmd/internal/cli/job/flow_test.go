package job

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// flowing returns a subtask whose time goes into work, waits for records and waits for others.
func flowing(uid string, index uint32, records float64, busy, idle, backpressured uint32) *holdfastv1.SubtaskDescription {
	return &holdfastv1.SubtaskDescription{OperatorUid: uid, Index: index, Flow: &holdfastv1.SubtaskFlow{
		RecordsInPerSecond: records, RecordsOutPerSecond: new(records), BusyMsPerSecond: new(busy), IdleMsPerSecond: new(idle), BackpressuredMsPerSecond: new(backpressured),
	}}
}

// unconnected describes a job that has an operator without inputs for the subtasks of each uid.
func unconnected(subtasks []*holdfastv1.SubtaskDescription) *holdfastv1.JobDescription {
	d := &holdfastv1.JobDescription{Spec: &holdfastv1.JobSpec{}, Subtasks: subtasks}
	for _, s := range subtasks {
		if s.Index == 0 {
			d.Spec.Operators = append(d.Spec.Operators, &holdfastv1.Operator{Uid: s.OperatorUid})
		}
	}
	return d
}

func TestDescribe_NamesTheOperatorThatOthersWaitFor(t *testing.T) {
	source := []*holdfastv1.SubtaskDescription{flowing("source", 0, 100, 40, 0, 960), flowing("source", 1, 50, 30, 10, 960)}
	unknown := &holdfastv1.SubtaskDescription{OperatorUid: "python", Flow: &holdfastv1.SubtaskFlow{RecordsInPerSecond: 3, QueuePercent: new(uint32(100))}}
	for name, c := range map[string]struct {
		subtasks []*holdfastv1.SubtaskDescription
		slowest  string
		lines    []string
	}{
		"one is slow": {append(source, flowing("score", 0, 80, 400, 600, 0), flowing("score", 1, 70, 996, 4, 0), flowing("sum", 0, 150, 20, 980, 0)), "score", []string{
			"slowest      score: subtask 1 is busy 100 % of the time, and others wait for it\n",
			"source    150           150            -      0                4 %   0 %   96 %\n",
			"score     150           150            -      1                100 %  0 %   0 %\n",
		}},
		"nobody waits":          {[]*holdfastv1.SubtaskDescription{flowing("source", 0, 9.25, 950, 50, 0)}, "", []string{"source    9.2 "}},
		"a sink holds it back":  {source, "", nil},
		"who measures no times": {append(source, unknown), "", []string{"python    3.0           -              100 %  -                -"}},
	} {
		t.Run(name, func(t *testing.T) {
			v := viewDescription(unconnected(c.subtasks))
			if v.SlowestOperator != c.slowest {
				t.Errorf("the slowest operator is %q, want %q", v.SlowestOperator, c.slowest)
			}
			var b strings.Builder
			a := &Commands{&core.App{Stdout: &b}}
			if err := a.writeDescription(&b, v); err != nil {
				t.Fatal(err)
			}
			text := strings.Join(strings.Fields(b.String()), " ")
			for _, l := range c.lines {
				if !strings.Contains(text, strings.Join(strings.Fields(l), " ")) {
					t.Errorf("no line %q in\n%s", l, b.String())
				}
			}
		})
	}
}

func TestHotKeys_AreShownAsWhatTheyAre(t *testing.T) {
	one := []byte{1, 0, 0, 0, 0, 0, 0, 0}
	cut := []byte("grün grün")
	for _, c := range []struct {
		keyType string
		key     []byte
		want    string
	}{
		{"string", []byte("u1"), `"u1" 40 %`}, {"int64", one, "1 40 %"}, {"", one, "0100000000000000 40 %"}, {"", []byte("u1"), `"u1" 40 %`},
		{"string", []byte{0xff, 0xfe, 0xfd, 0xfc, 0xfb}, "fffefdfcfb 40 %"}, {"string", cut[:len(cut)-2], `"grün gr" 40 %`}, {"bytes", one[:2], "0100 40 %"},
	} {
		if got := hotText(viewHotKeys([]*holdfastv1.HotKey{{Key: c.key, Percent: 40}}, c.keyType)); got != c.want {
			t.Errorf("%q of type %q is %s, want %s", c.key, c.keyType, got, c.want)
		}
	}
}

func TestEventTime_NamesTheSplitThatHoldsItBack(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_000)
	at := func(uid string, index uint32, ago time.Duration, by string) *holdfastv1.SubtaskDescription {
		return &holdfastv1.SubtaskDescription{OperatorUid: uid, Index: index, Flow: &holdfastv1.SubtaskFlow{
			WatermarkMs: new(now.Add(-ago).UnixMilli()), HeldBackBy: by, LateRecords: 2,
		}}
	}
	subtasks := []*holdfastv1.SubtaskDescription{at("orders", 0, time.Minute, "orders-3"), at("rates", 0, time.Hour, "rates-0"), at("join", 0, time.Minute, "orders (0)"), at("join", 1, time.Minute, "orders (0)")}
	d := unconnected(subtasks)
	d.Spec.Operators[2].Inputs = []*holdfastv1.OperatorInput{{OperatorUid: "orders"}, {OperatorUid: "rates"}} // the table is idle, and further behind than the join
	want := now.Add(-time.Minute).Format("2006-01-02 15:04:05.000") + ", 1m0s ago, held back by orders-3"
	if got := eventTime(jobview.Of(d), now); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := viewDescription(d).Flow; got[2].LateRecords != 4 || got[2].HeldBackBy != "orders (0)" {
		t.Errorf("the join: %+v", got[2])
	}
	for i, by := range map[int]string{0: "orders-1", 2: "orders (0)"} {
		subtasks[i].Flow.DataTimeMs, subtasks[i].Flow.DataTimeHeldBackBy = new(now.Add(-time.Hour).UnixMilli()), by
	}
	want += "; results and timers after " + now.Add(-time.Hour).Format("2006-01-02 15:04:05.000") + " are not final, until orders-1 has newer records"
	if got := eventTime(jobview.Of(d), now); got != want {
		t.Errorf("with a silent partition: %q, want %q", got, want)
	}
	for i := range subtasks {
		subtasks[i].Flow.WatermarkMs = nil
	}
	if got := eventTime(jobview.Of(d), now); got != "not begun, held back by orders-3" {
		t.Errorf("while a partition has no record: %q", got)
	}
	end := []*holdfastv1.SubtaskDescription{{Flow: &holdfastv1.SubtaskFlow{WatermarkMs: new(int64(math.MaxInt64))}}}
	if got := eventTime(jobview.Of(unconnected(end)), now); got != "at its end" {
		t.Errorf("%q", got)
	}
	if got := eventTime(jobview.Of(unconnected([]*holdfastv1.SubtaskDescription{{}})), now); got != "" {
		t.Errorf("without event time: %q", got)
	}
}
