package console

import (
	"fmt"
	"image"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/holdfast-io/holdfast/internal/testseed/rapidseed"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

func TestGraph_NoBoxCoversAnotherOrLeavesTheDrawing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		spec := &holdfastv1.JobSpec{}
		for i := range rapid.IntRange(1, 12).Draw(t, "operators") {
			o := &holdfastv1.Operator{Uid: fmt.Sprint(i), Parallelism: 2}
			for range rapid.IntRange(0, min(i, 3)).Draw(t, "inputs") {
				o.Inputs = append(o.Inputs, &holdfastv1.OperatorInput{
					OperatorUid: fmt.Sprint(rapid.IntRange(0, i-1).Draw(t, "from")), Partitioning: holdfastv1.Partitioning(rapid.Int32Range(1, 2).Draw(t, "by")),
				})
			}
			spec.Operators = append(spec.Operators, o)
		}
		j, edges := &job{chains: jobview.Of(&holdfastv1.JobDescription{Spec: spec})}, 0
		for _, c := range j.chains {
			edges += len(c.Inputs)
		}
		for _, d := range drawGraph(j, nil).Drawings {
			if len(d.Boxes) != len(j.chains) || len(d.Arrows) != edges {
				t.Fatalf("%d boxes and %d arrows for %d chains and %d edges", len(d.Boxes), len(d.Arrows), len(j.chains), edges)
			}
			var taken []image.Rectangle
			for _, b := range d.Boxes {
				r := image.Rect(b.X, b.Y, b.X+b.Width, b.Y+b.Height)
				for _, other := range taken {
					if r.Overlaps(other) {
						t.Fatalf("%v covers %v", r, other)
					}
				}
				taken = append(taken, r)
				if !r.In(image.Rect(0, 0, d.Width, d.Height)) {
					t.Fatalf("%v is outside of %d by %d", r, d.Width, d.Height)
				}
			}
		}
	})
}

func TestEdge_RateIsExactOrSaysThatItIsNot(t *testing.T) {
	for _, c := range []struct {
		outputs, inputs int
		want            string
	}{{2, 1, "30/s"}, {1, 2, "1.2 k/s"}, {2, 2, "≤ 30/s"}} {
		e := &jobview.Edge{From: &jobview.Chain{Outputs: c.outputs, Flow: jobview.Flow{Out: new(1200.0)}}, To: &jobview.Chain{Inputs: make([]*jobview.Edge, c.inputs), Flow: jobview.Flow{In: new(30.0)}}}
		if got := edgeRate(e); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestHistory_ChartsKeepAShortPeakAndShowGaps(t *testing.T) {
	h := &holdfastv1.ReadHistoryResponse{StepMs: 5000, Events: []*holdfastv1.JobEvent{{TimeMs: -1}, {TimeMs: 1_800_000}}}
	for step := range int64(721) {
		h.Samples = append(h.Samples, &sample{TimeMs: step * 5000, Dropped: uint64(7 + step/600*100)})
	}
	h.Samples = slices.Delete(h.Samples, 100, 110)
	charts := historyCharts(h)
	if c := charts[0]; len(charts) != 1 || c.Peak != "peak 100 at 00:50:00" || !strings.Contains(c.Line, fmt.Sprintf(" %dL", plotTop)) ||
		strings.Count(c.Line, "M") != 2 || len(c.Events) != 1 || c.Events[0].X != (plotLeft+plotRight)/2 {
		t.Errorf("%d charts, the first: %+v", len(charts), c)
	}
}

func TestHistory_ACrashLoopIsOneMarkAboveTheCharts(t *testing.T) {
	h := &holdfastv1.ReadHistoryResponse{StepMs: 5000}
	for step := range int64(721) {
		h.Samples = append(h.Samples, &sample{TimeMs: step * 5000, Restarts: uint64(max(step-359, 0)), RecordsRead: new(int64(9))})
		if step > 688 { // the timeline has only the newest events
			h.Events = append(h.Events, &holdfastv1.JobEvent{TimeMs: step * 5000, Kind: holdfastv1.JobEventKind_JOB_EVENT_KIND_FAILURE},
				&holdfastv1.JobEvent{TimeMs: step * 5000, Kind: holdfastv1.JobEventKind_JOB_EVENT_KIND_RESTART})
		}
	}
	h.Events = append(h.Events, &holdfastv1.JobEvent{TimeMs: 3_600_000, Kind: holdfastv1.JobEventKind_JOB_EVENT_KIND_RELEASE})
	c := historyCharts(h)[0]
	if c.Summary != "Records read a second: 0 at the end" {
		t.Errorf("the first chart says %q", c.Summary)
	}
	if len(c.Events) != 1 || len(c.Troubles) != 1 {
		t.Fatalf("%d lines and %d bars, want a line for the release and a bar for the crash loop", len(c.Events), len(c.Troubles))
	}
	if b := c.Troubles[0]; b.Title != "Failures and restarts from 00:30:00 to 01:00:00" || b.Y+b.Height > plotTop {
		t.Errorf("the bar is %+v", b)
	}
}

// jobOf returns a job whose operators are given as "uid<input". Those whose uid ends with "table" are sinks.
func jobOf(by holdfastv1.Partitioning, operators ...string) *job {
	spec := &holdfastv1.JobSpec{}
	for _, text := range operators {
		uid, input, _ := strings.Cut(text, "<")
		o := &holdfastv1.Operator{Uid: uid, Parallelism: 2}
		if input != "" {
			o.Inputs = []*holdfastv1.OperatorInput{{OperatorUid: input, Partitioning: by}}
		}
		if strings.HasSuffix(uid, "table") {
			o.Sink = &holdfastv1.SinkSpec{}
		}
		spec.Operators = append(spec.Operators, o)
	}
	return &job{chains: jobview.Of(&holdfastv1.JobDescription{Spec: spec})}
}

func TestGraph_ShowsEveryBranchAndSink(t *testing.T) {
	j := jobOf(holdfastv1.Partitioning_PARTITIONING_FORWARD, "in", "hourly<in", "rank<hourly", "table<hourly", "format<rank", "top-table<format")
	b := drawGraph(j, nil).Drawings[0].Boxes[0]
	var got []string
	for _, name := range b.Names {
		got = append(got, fmt.Sprint(name.X, " ", name.Text))
		if name.Y > b.Foot {
			t.Errorf("%q covers the figures of the box", name.Text)
		}
	}
	want := []string{"12 in", "12 → hourly", "25 rank", "25 → format", "180 sink", "25 → top-table", "180 sink", "25 table"}
	if !slices.Equal(got, want) || b.Title != "in → hourly → rank → format → top-table; hourly → table" || strings.Count(b.Tree, "M") != 2 {
		t.Errorf("got %q with the title %q and the lines %q\nwant %q", got, b.Title, b.Tree, want)
	}
}

func TestGraph_OfManyChainsRunsDownThePage(t *testing.T) {
	j := jobOf(holdfastv1.Partitioning_PARTITIONING_HASH, "a", "b<a", "c<b", "d<c", "e<d", "f<e")
	if all := drawGraph(j, nil).Drawings; len(all) != 1 || all[0].Class != "down fit" {
		t.Errorf("%d drawings, the first of the class %q", len(all), all[0].Class)
	}
}
