package jobspec

import (
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestShiftedResults_OnlyOfALeftIntervalJoinBeforeAWindow(t *testing.T) {
	after := func(uid string) []*holdfastv1.OperatorInput { return []*holdfastv1.OperatorInput{{OperatorUid: uid}} }
	for _, left := range []bool{false, true} {
		got := ShiftedResults(&holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{
			{Uid: "paid", Definition: &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN, UpperMs: 900_000, LeftOuter: left}},
			{Uid: "map", Inputs: after("paid")},
			{Uid: "days", Inputs: after("map"), Definition: &holdfastv1.OperatorDefinition{Windows: &holdfastv1.WindowDefinition{SizeMs: 86_400_000}}},
		}})
		if warns := len(got) == 1 && strings.Contains(got[0], `"days"`) && strings.Contains(got[0], "15m0s"); warns != left {
			t.Errorf("left %v: %q", left, got)
		}
	}
}

func TestShiftedDays_OnlyIfTheZonesOfDaysDiffer(t *testing.T) {
	const day, berlin = 24 * 60 * 60 * 1000, "Europe/Berlin"
	type windows = holdfastv1.WindowDefinition
	for name, c := range map[string]struct {
		source  string
		windows []*windows
		want    int
	}{
		"days without a zone":     {berlin, []*windows{{SizeMs: day, SlideMs: day}}, 1},
		"months of another zone":  {"UTC", []*windows{{Months: 3, TimeZone: berlin}}, 1},
		"months of the same zone": {berlin, []*windows{{Months: 3, TimeZone: berlin}}, 0},
		"UTC by default":          {"Etc/UTC", []*windows{{Months: 1}}, 0},
		"times with offsets":      {"", []*windows{{Months: 1, TimeZone: berlin}}, 0},
		"hours":                   {berlin, []*windows{{SizeMs: day / 24, SlideMs: day / 24}}, 0},
		"days with an offset":     {berlin, []*windows{{SizeMs: day, SlideMs: day, OffsetMs: day / 24}}, 0},
		"months after other days": {"", []*windows{{SizeMs: day, SlideMs: day, TimeZone: berlin}, {Months: 1}}, 1},
	} {
		source := &holdfastv1.SourceSpec{Properties: map[string]string{"event-time": "at", "time-zone": c.source}}
		spec := &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "source", Source: source}}}
		for _, w := range c.windows {
			before := spec.Operators[len(spec.Operators)-1].Uid
			spec.Operators = append(spec.Operators, &holdfastv1.Operator{
				Uid: before + "+", Inputs: []*holdfastv1.OperatorInput{{OperatorUid: before}}, Definition: &holdfastv1.OperatorDefinition{Windows: w},
			})
		}
		if got := ShiftedDays(spec); len(got) != c.want {
			t.Errorf("%s: got the warnings %q, want %d", name, got, c.want)
		}
	}
}
