package jobspec

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func timedSpec(second *holdfastv1.WatermarkStrategy) *holdfastv1.JobSpec {
	return &holdfastv1.JobSpec{Name: "timed", Operators: []*holdfastv1.Operator{
		{Uid: "a", Parallelism: 1, Source: &holdfastv1.SourceSpec{Connector: "kafka"}, Watermarks: &holdfastv1.WatermarkStrategy{MaxOutOfOrdernessMs: 5000}},
		{Uid: "b", Parallelism: 1, Source: &holdfastv1.SourceSpec{Connector: "kafka"}, Watermarks: second},
		{Uid: "c", Parallelism: 1, Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "a", Partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}}},
	}}
}

func TestWatermarks_HaveDefaults(t *testing.T) {
	s, e := Normalize(timedSpec(&holdfastv1.WatermarkStrategy{NeverQuiet: true, QuietMs: 7}), coordinator.MaxVersion)
	if e != nil {
		t.Fatal(e.Message)
	}
	if w := s.Operators[0].Watermarks; w.IdleMs != 5000 || w.QuietMs != 10_000 {
		t.Errorf("idle after %d ms, quiet after %d", w.IdleMs, w.QuietMs)
	}
	if w := s.Operators[1].Watermarks; w.QuietMs != 0 {
		t.Errorf("a source that is never quiet is after %d ms", w.QuietMs)
	}
}

func TestWatermarks_Refused(t *testing.T) {
	wrong := timedSpec(&holdfastv1.WatermarkStrategy{})
	wrong.Operators[2].Watermarks = &holdfastv1.WatermarkStrategy{}
	for _, c := range []struct {
		spec *holdfastv1.JobSpec
		want string
	}{
		{timedSpec(nil), `source "b" has no watermark strategy`},
		{timedSpec(&holdfastv1.WatermarkStrategy{AlignmentGroup: "a"}), `source "b" needs both the name of a group and a drift`},
		{timedSpec(&holdfastv1.WatermarkStrategy{MaxDriftMs: 5}), `source "b" needs both the name of a group and a drift`},
		{timedSpec(&holdfastv1.WatermarkStrategy{AlignmentGroup: strings.Repeat("a", 256), MaxDriftMs: 5}), `a name of 256 bytes`},
		{timedSpec(&holdfastv1.WatermarkStrategy{FollowsSink: "c"}), `follows the sink "c", which the job does not have`},
		{wrong, `operator "c" has watermarks, but`},
	} {
		if _, e := Normalize(c.spec, coordinator.MaxVersion); !strings.Contains(e.GetMessage(), c.want) {
			t.Errorf("got %q, want %q", e.GetMessage(), c.want)
		}
	}
}

func TestWatermarks_WindowsNeedTimestamps(t *testing.T) {
	spec := func(column string, own bool, windows *holdfastv1.WindowDefinition) *holdfastv1.JobSpec {
		s := timedSpec(&holdfastv1.WatermarkStrategy{})
		s.Operators[0].Source = &holdfastv1.SourceSpec{Connector: "filesystem", Properties: map[string]string{"event-time": column}}
		s.Operators[0].Watermarks.OwnTimestamps = own
		s.Operators[2].Definition = &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW, Windows: windows}
		return s
	}
	days := &holdfastv1.WindowDefinition{SizeMs: 86_400_000, SlideMs: 86_400_000}
	if _, e := Normalize(spec("", false, days), coordinator.MaxVersion); !strings.Contains(e.GetMessage(), "event_time") {
		t.Errorf("files without a time: got %q, want a refusal that names event_time", e.GetMessage())
	}
	for name, s := range map[string]*holdfastv1.JobSpec{
		"a column":    spec("at", false, days),
		"an assigner": spec("", true, days),
		"a count":     spec("", false, &holdfastv1.WindowDefinition{Count: 10, CountSlide: 10}),
	} {
		if _, e := Normalize(s, coordinator.MaxVersion); e != nil {
			t.Errorf("%s: refused with %v", name, e)
		}
	}
}
