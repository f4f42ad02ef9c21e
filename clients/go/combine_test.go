package holdfast_test

import (
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
)

type windowedReadings = *holdfast.WindowedStream[int64, reading]

func countOf(w windowedReadings) {
	holdfast.AggregateWindow(w, "window", holdfast.Count[reading]()).Print()
}

var tumbling = holdfast.TumblingEventTimeWindows(4 * time.Second)

// windowJob starts a job in which two sensors take turns for 12 seconds, and whose windows are in another subtask than its source.
func windowJob(t *testing.T, windows holdfast.WindowAssigner, finish func(windowedReadings)) *graph {
	return startGraph(t, 1, func(env *holdfast.StreamExecutionEnvironment, _ *graph) {
		env.SetParallelism(2)
		times := holdfast.ForMonotonousTimestamps[reading]().WithTimestampAssigner(func(r reading, _ int64) int64 { return r.At.UnixMilli() })
		finish(holdfast.Window(holdfast.KeyBy(holdfast.AssignTimestampsAndWatermarks(readings(env, "source", 12), times), sensor), windows))
	})
}

var toWindow = edgeTo(7, "source", "window", 0, hash)

func TestWindow_ValuesAreCombinedOnlyWhereNoResultChanges(t *testing.T) {
	sumOf := func(w windowedReadings) { holdfast.AggregateWindow(w, "window", holdfast.SumOf(sensor)).Print() }
	floats := holdfast.SumOf(func(r reading) float64 { return float64(r.Sensor) })
	for name, c := range map[string]struct {
		windows holdfast.WindowAssigner
		finish  func(windowedReadings)
		// least is how many records the 12 values take if they are in one run. Where that is at most half, some must be combined.
		least int
	}{
		"count":          {tumbling, countOf, 6},
		"sum of a slice": {holdfast.SlidingEventTimeWindows(12*time.Second, 6*time.Second), sumOf, 4},
		"gaps":           {holdfast.SlidingEventTimeWindows(4*time.Second, 12*time.Second), countOf, 2 + 8},
		"sum of floats":  {tumbling, func(w windowedReadings) { holdfast.AggregateWindow(w, "window", floats).Print() }, 12},
		"lateness":       {tumbling, func(w windowedReadings) { countOf(w.AllowedLateness(time.Second)) }, 12},
		"late output":    {tumbling, func(w windowedReadings) { countOf(w.SideOutputLateData(holdfast.OutputTag[reading]{ID: "late"})) }, 12},
		"sessions":       {holdfast.EventTimeSessionWindows(time.Minute), countOf, 2},
		"by count":       {holdfast.CountWindows(3), countOf, 12},
	} {
		t.Run(name, func(t *testing.T) {
			from, sent := windowJob(t, c.windows, c.finish).assign("source", nil, toWindow), 0
			for m := from.Next(); m.GetEndOfInput() == nil; m = from.Next() {
				sent += len(m.GetSinkOutput().GetBatch().GetKeyLengths())
			}
			if sent < c.least || c.least <= 6 && sent == 12 {
				t.Errorf("%d records were sent for 12 values, want %d", sent, c.least)
			}
		})
	}
}

// A checkpoint may have combined records in flight, and a new version may start from it.
func TestWindow_CombinedRecordsOfAnotherVersion(t *testing.T) {
	combined := windowJob(t, tumbling, countOf).assign("source", nil, toWindow).SinkOutput()
	for name, g := range map[string]*graph{
		"with lateness":      windowJob(t, tumbling, func(w windowedReadings) { countOf(w.AllowedLateness(time.Second)) }),
		"with other windows": windowJob(t, holdfast.EventTimeSessionWindows(time.Minute), countOf),
	} {
		to := g.assign("window", toWindow, nil)
		to.Input(inputOf(g.token, combined))
		for m := to.Next(); m.GetInputProcessed() == nil; m = to.Next() {
			if m.GetFailed() != nil {
				t.Fatalf("the version %s failed: %v", name, m)
			} else if m.GetGet() != nil {
				to.Absent(m.GetGet())
			}
		}
	}
	g := startGraph(t, 1, func(env *holdfast.StreamExecutionEnvironment, _ *graph) {
		env.SetParallelism(2)
		holdfast.FlatMap(holdfast.KeyBy(readings(env, "source", 0), sensor), "window", &count{}).Print()
	})
	to := g.assign("window", toWindow, nil)
	to.Input(inputOf(g.token, combined))
	if got := to.Failed().GetError().GetMessage(); !strings.Contains(got, "for a window that this version does not have") {
		t.Errorf("an operator that is no window failed with %q, want the cause", got)
	}
}
