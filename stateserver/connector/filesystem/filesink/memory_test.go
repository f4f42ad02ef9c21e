//go:build full

package filesink_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

func TestCommit_EndsRowGroupsEarlyOnASmallNode(t *testing.T) {
	var values []string
	for range 200_000 {
		values = append(values, fmt.Sprintf(`{"a":"%s"}`, rand.Text()))
	}
	var batches []*holdfastv1.OutputBatch
	for some := range slices.Chunk(values, 10_000) {
		batches = append(batches, publishtest.Rows(some...))
	}
	for limit, several := range map[int64]bool{1 << 30: false, 16 << 20: true} {
		sink, dir := local(t).sink("format", "parquet", "columns", "a STRING")
		sink.Start(t, sink.Assign(), publishtest.Order{Memory: budget.New("n", limit)})
		sink.AwaitPublished(t, sink.Complete(t, batches...).ID)
		got := rowstest.DuckDB(t, "select sum(row_group_num_rows)::int as n, count(*) > 1 as several from parquet_metadata(?)", dir+"/part-*")
		rowstest.Equal(t, fmt.Sprint("a budget of ", limit), got, []string{fmt.Sprintf(`{"n":200000,"several":%t}`, several)})
	}
}
