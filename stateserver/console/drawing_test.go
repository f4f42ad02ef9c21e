package console

import (
	"fmt"
	"image"
	"testing"
	"time"

	"pgregory.net/rapid"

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
				if taken = append(taken, r); !r.In(image.Rect(0, 0, d.Width, d.Height)) {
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

func TestTrends_DoNotGrow(t *testing.T) {
	var all trends
	begin := time.Now()
	for s := range 3600 {
		for _, job := range []string{"open", fmt.Sprint(s)} {
			all.add(job, sample{at: begin.Add(time.Duration(s) * time.Second), rate: new(float64(s))})
		}
	}
	if n := len(all.byJob["open"]); n < 100 || n > int(trendLength/trendStep)+1 || len(all.byJob) > maxTrends {
		t.Errorf("%d samples, %d jobs", n, len(all.byJob))
	}
	if charts := all.charts("open"); len(charts) != 1 || charts[0].Levels[2].Text != "4 k" {
		t.Errorf("charts: %+v", charts)
	}
}
