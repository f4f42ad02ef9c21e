//go:build full

package sinks

import (
	"fmt"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// K12 and K13: partitions are completed while the job runs, and the loss of the publisher's node costs nothing.
func TestFiles_PartitionsAndANodeThatDies(t *testing.T) {
	r := newRig(t, 3)
	dir := r.FilesDir() + "/out"
	count := func(pattern string) int { names, _ := filepath.Glob(dir + pattern); return len(names) }
	wait := r.start(t.Context(), 2, func(rows *holdfast.DataStream[row]) {
		rows = holdfast.AssignTimestampsAndWatermarks(rows, holdfast.ForMonotonousTimestamps[row]().WithTimestampAssigner(func(x row, _ int64) int64 { return x.N * 60_000 }))
		sink := filesystem.NewSink(dir, format.Parquet().With("columns", "n BIGINT")).PartitionBy("hour()").WithRollover(time.Second)
		holdfast.SinkTo(rows, "out", sink, holdfast.ToRow[row])
	})
	r.awaitSink("a complete partition", func(*holdfastv1.SinkDescription) bool { return count("/*/*/_SUCCESS") > 0 })
	if got := rowstest.Arrow(t, dir+"/date=1970-01-01/hour=00"); len(got) != 60 {
		t.Errorf("the first hour is complete with %d rows, want 60", len(got))
	}
	r.awaitSink("waiting rows", func(s *holdfastv1.SinkDescription) bool { return s.Records > 0 })
	r.Kill(r.NodeIndex(r.MustDescribe(job).Sinks[0].NodeId))
	r.available.Add(100)
	r.complete.Store(true)
	require.NoError(t, wait())
	r.expect(regexp.MustCompile(`\d+`).FindAllString(fmt.Sprint(rowstest.DuckDB(t, "select n from read_parquet(?)", dir+"/**/*.parquet")), -1))
	if complete, all := count("/*/*/_SUCCESS"), count("/date=*/*"); complete != all {
		t.Errorf("%d of %d partitions are complete after the end of the input", complete, all)
	}
}
