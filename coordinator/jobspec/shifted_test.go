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

func TestCheckDays_RefusesDaysWithoutTheZoneOfTheirInput(t *testing.T) {
	const day, berlin = 24 * 60 * 60 * 1000, "Europe/Berlin"
	type windows = holdfastv1.WindowDefinition
	for name, c := range map[string]struct {
		source  string
		windows []*windows
		refused bool
	}{
		"days without a zone":     {berlin, []*windows{{SizeMs: day, SlideMs: day}}, true},
		"months of another zone":  {"UTC", []*windows{{Months: 3, TimeZone: berlin}}, false},
		"UTC by name":             {berlin, []*windows{{Months: 1, TimeZone: "Etc/UTC"}}, false},
		"months of the same zone": {berlin, []*windows{{Months: 3, TimeZone: berlin}}, false},
		"UTC by default":          {"Etc/UTC", []*windows{{Months: 1}}, false},
		"times with offsets":      {"", []*windows{{Months: 1, TimeZone: berlin}}, false},
		"hours":                   {berlin, []*windows{{SizeMs: day / 24, SlideMs: day / 24}}, false},
		"days with an offset":     {berlin, []*windows{{SizeMs: day, SlideMs: day, OffsetMs: day / 24}}, false},
		"months after other days": {"", []*windows{{SizeMs: day, SlideMs: day, TimeZone: berlin}, {Months: 1}}, true},
	} {
		source := &holdfastv1.SourceSpec{Properties: map[string]string{"event-time": "at", "time-zone": c.source}}
		spec := &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "source", Source: source}}}
		for _, w := range c.windows {
			before := spec.Operators[len(spec.Operators)-1].Uid
			spec.Operators = append(spec.Operators, &holdfastv1.Operator{
				Uid: before + "+", Inputs: []*holdfastv1.OperatorInput{{OperatorUid: before}}, Definition: &holdfastv1.OperatorDefinition{Windows: w},
			})
		}
		if err := CheckDays(spec); (err != nil) != c.refused {
			t.Errorf("%s: got %v, want a refusal: %v", name, err, c.refused)
		}
	}
}

func TestCheckDefinition_NamingUTCKeepsTheWindows(t *testing.T) {
	in := func(zone string) *holdfastv1.Operator {
		return &holdfastv1.Operator{Definition: &holdfastv1.OperatorDefinition{Windows: &holdfastv1.WindowDefinition{Months: 1, TimeZone: zone}}}
	}
	if e := CheckDefinition(in(""), in("Etc/UTC")); e != nil {
		t.Errorf("got %v, want the same windows", e)
	}
}
