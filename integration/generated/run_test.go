//go:build full

package generated

import (
	"math"
	"testing"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	"github.com/holdfast-io/holdfast/integration/generated/reference"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A job that has just been restored may have all records of a round, but no watermark yet.
func TestRound_WaitsForTheFirstWatermark(t *testing.T) {
	c := job.Case{
		Job: job.Job{Hasty: true, Nodes: []job.Node{
			{ID: "events", Kind: job.Source},
			{ID: "rows", Kind: job.Window, In: []string{"events"}, Size: 200},
			{ID: "values", Kind: job.Source},
			{ID: "join", Kind: job.TableJoin, In: []string{"values", "rows"}},
		}},
		Rounds: []job.Round{{}, {Records: []job.Record{{Source: "values"}}}},
	}
	x := &run{Case: c, want: reference.Outcome{Watermarks: []map[string]int64{{"rows": 500}}}}
	for watermark, want := range map[int64]string{
		math.MinInt64:    "rows has no watermark yet",
		job.Origin + 499: "the watermark of rows is 499, want 500",
		job.Origin + 500: "",
	} {
		checkpoint := &holdfastv1.Checkpoint{Acks: []*holdfastv1.SubtaskAck{
			{OperatorUid: "rows", Times: &holdfastv1.SubtaskCheckpointTimes{WatermarkMs: &watermark}},
		}}
		if got := x.lacks(checkpoint, 0); got != want {
			t.Errorf("at the watermark %d, the checkpoint lacks %q, want %q", watermark, got, want)
		}
	}
}
