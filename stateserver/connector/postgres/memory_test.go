//go:build full

package postgres_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/budget"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

func TestCommit_HasSmallerStatementsOnASmallNode(t *testing.T) {
	d := start(t)
	var values []string
	for id := range 3000 {
		values = append(values, fmt.Sprintf(`{"id":%d,"note":"%01000d"}`, id, id))
	}
	var batches []*holdfastv1.OutputBatch
	for some := range slices.Chunk(values, 100) {
		batches = append(batches, publishtest.Rows(some...))
	}
	for _, key := range []string{"", "id"} {
		statements := map[int64]int{}
		for _, limit := range []int64{4 << 30, 16 << 20} {
			table := fmt.Sprint("t", tables.Add(1))
			d.Query(t, "CREATE TABLE "+table+" (id int PRIMARY KEY, note text, statement timestamptz DEFAULT statement_timestamp())")
			sink := d.sink(table, "key", key)
			sink.Start(t, sink.Assign(), publishtest.Order{Memory: budget.New("n", limit)})
			sink.AwaitPublished(t, sink.Complete(t, batches...).ID)
			d.expect(t, "SELECT count(*) FROM "+table+" WHERE note::numeric = id", "3000")
			statements[limit] = len(d.Query(t, "SELECT DISTINCT statement FROM "+table))
		}
		if statements[16<<20] <= statements[4<<30] {
			t.Errorf("with the key %q, the statements by budget are %v, want more on the small node", key, statements)
		}
	}
}
