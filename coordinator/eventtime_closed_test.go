package coordinator

import (
	"testing"

	"github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Rule U8: a window is kept at the end of the input only if all its consumers take withdrawals.
func TestClosesAtEnd_DependsOnAllConsumers(t *testing.T) {
	window := func(w *holdfastv1.WindowDefinition) *holdfastv1.Operator {
		return &holdfastv1.Operator{Definition: &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW, Windows: w, Withdraws: true}}
	}
	sink := func(connector, key string) *holdfastv1.Operator {
		return &holdfastv1.Operator{Sink: &holdfastv1.SinkSpec{Connector: connector, Properties: map[string]string{"key": key}}}
	}
	type path = []*holdfastv1.Operator
	hours, upsert := &holdfastv1.WindowDefinition{SizeMs: 3_600_000}, func() *holdfastv1.Operator { return sink("postgres", "id") }
	letters := sink("kafka", "")
	letters.Uid = "-dead-letters"
	for name, c := range map[string]struct {
		paths  []path
		closes bool
	}{
		"an upsert sink":          {[]path{{upsert()}}, false},
		"a map and a window":      {[]path{{{}, window(hours), upsert()}}, false},
		"dead letters":            {[]path{{upsert()}, {letters}}, false},
		"a table without a key":   {[]path{{sink("postgres", "")}}, true},
		"files besides the table": {[]path{{upsert()}, {{}, sink("filesystem", "")}}, true},
		"a print":                 {[]path{{{}}}, true},
		"a keyed function":        {[]path{{{States: []*holdfastv1.StateDescriptor{{Name: "sum"}}}, upsert()}}, true},
		"a count window":          {[]path{{window(&holdfastv1.WindowDefinition{Count: 5}), upsert()}}, true},
	} {
		first := window(hours)
		first.Uid = "first"
		spec := &holdfastv1.JobSpec{Operators: path{first}}
		for i, p := range c.paths {
			from := first.Uid
			for _, o := range p {
				o.Uid, o.Inputs = from+string(rune('a'+i))+o.Uid, []*holdfastv1.OperatorInput{{OperatorUid: from}}
				spec.Operators, from = append(spec.Operators, o), o.Uid
			}
		}
		if got := closesAtEnd(spec, []string{first.Uid}); got != c.closes {
			t.Errorf("%s: the window closes: %v, want %v", name, got, c.closes)
		}
	}
}

// Rule U10: otherwise a chain before the window would pass on the data time of whichever sender ends last.
func TestHoldsAtEnds_IncludesTheChainsBeforeAKeptWindow(t *testing.T) {
	after := func(uid string) []*holdfastv1.OperatorInput { return []*holdfastv1.OperatorInput{{OperatorUid: uid}} }
	hours := &holdfastv1.OperatorDefinition{
		Kind: holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW, Windows: &holdfastv1.WindowDefinition{SizeMs: 3_600_000}, Withdraws: true,
	}
	j := &internalv1.Job{Spec: CounterSpec("hours")}
	j.Spec.Checkpoint.IntervalMs = 1000
	j.Spec.Operators = []*holdfastv1.Operator{
		{Uid: "in", Source: &holdfastv1.SourceSpec{Traits: &holdfastv1.SourceTraits{Bounded: true}}},
		{Uid: "before", Inputs: after("in")},
		{Uid: "beside", Inputs: after("in")},
		{Uid: "window", Inputs: after("before"), Definition: hours},
		{Uid: "table", Inputs: after("window"), Sink: &holdfastv1.SinkSpec{Connector: "postgres", Properties: map[string]string{"key": "id"}}},
	}
	for uid, want := range map[string]bool{"before": true, "window": true, "beside": false, "table": false} {
		var got RestoredTime
		got.describeJoins(j, []string{uid})
		if got.HoldsAtEnds != want {
			t.Errorf("an ended stream holds the data time of %s: %v, want %v", uid, got.HoldsAtEnds, want)
		}
	}
}

func TestClosedWindows_WaitForTimersThatDataTimeHasMadeDue(t *testing.T) {
	timers := []*holdfastv1.StateDescriptor{{Name: "timers", Kind: holdfastv1.StateKind_STATE_KIND_TIMERS}}
	window := &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW, Windows: &holdfastv1.WindowDefinition{SizeMs: 100}}
	j := &internalv1.Job{
		Spec:     &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "hold", States: timers}, {Uid: "window", Definition: window}}},
		Vertices: []*internalv1.Vertex{{OperatorUid: "hold", Chain: []string{"hold", "window"}}},
	}
	c := &holdfastv1.Checkpoint{Acks: []*holdfastv1.SubtaskAck{{OperatorUid: "hold", Times: &holdfastv1.SubtaskCheckpointTimes{
		WatermarkMs: new(int64(2000)), DataTimeMs: new(int64(1250)), PassedWatermarkMs: new(int64(2000)), PassedDataTimeMs: new(int64(600)),
	}}}}
	for version, want := range map[uint32]int64{12: 1250, MaxVersion: 600} {
		view := &View{}
		view.clusterVersion = version
		if got := view.closedWindows(j, c)[0].ThroughMs; got != want {
			t.Errorf("at version %d, windows are closed through %d, want %d", version, got, want)
		}
	}
}

// Rule U9.
func TestMaxIdleLag_FilesWithATimePartitionNeedDataTime(t *testing.T) {
	for partitions, want := range map[string]bool{"country": false, "country,hour()": true} {
		sink := &holdfastv1.SinkSpec{Connector: "filesystem", Properties: map[string]string{"partition-by": partitions}}
		if got := maxIdleLag(&holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Sink: sink}}}) > 0; got != want {
			t.Errorf("partitions by %s: the job has data time: %v, want %v", partitions, got, want)
		}
	}
}
