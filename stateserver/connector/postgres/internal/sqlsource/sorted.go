package sqlsource

import (
	"context"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// A table needs leastSortedRows unread rows for a sorted scan, and at least one part in sortedParts of all its rows.
const leastSortedRows, sortedParts = 500_000, 4

// sortingPlan makes the server read a table sequentially, and sort it in one process.
const sortingPlan = "SET LOCAL enable_indexscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL max_parallel_workers_per_gather = 0"

// mostSortedBytes limits the temporary files of a sorted scan, unless the user's temp_file_limit allows more.
const mostSortedBytes = 1 << 30

// scatteredQuery asks whether the statistics say that the rows of the table $1 are not stored in the order of the column $2. It also
// estimates the bytes of a sorted row with the columns $3, and reads temp_file_limit, which is negative if there is none.
const scatteredQuery = `SELECT bool_or(attname = $2 AND abs(correlation) < 0.5) AS scattered,
	16 + sum(avg_width) FILTER (WHERE $3::jsonb ? attname) AS width, pg_size_bytes(current_setting('temp_file_limit')) AS allowed
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_stats ON schemaname = nspname AND tablename = relname
WHERE c.oid = $1::oid AND NOT inherited`

// triesSortedScan reports whether the rest of a table with a key should be read by one query, because its index would cost a random
// page for each row. It says so only once for a table, so chunks take over after any failure.
func (r *consumer) triesSortedScan(ctx context.Context, t *capture.Followed) (bool, error) {
	needsChunks := r.Separate || t.Partitioned() || r.IsJoined() || r.Spec.Properties["chunk.max-rows"] != ""
	all := t.Parts[0].Rows
	unread := all - float64(t.Reading.Rows)
	if needsChunks || r.considered[t.Given] || unread < max(leastSortedRows, all/sortedParts) {
		return false, nil
	}
	r.considered[t.Given] = true
	var found struct {
		Scattered      bool
		Width, Allowed int64
	}
	used := slices.DeleteFunc(t.ColumnNames(), func(name string) bool { return !planOf(t.Table).uses(name) })
	if err := r.DB.Get(ctx, &found, scatteredQuery, fmt.Sprint(t.OID), t.Key[0], pgquery.JSON(used)); err != nil || !found.Scattered {
		return false, err
	}
	size := int64(unread) * found.Width
	cost := fmt.Sprintf("the rows of %s are not stored in the order of their key, and sorting them takes about %s of temporary files in the database",
		t.Name, humanize.IBytes(uint64(size)))
	if size > max(mostSortedBytes, found.Allowed) {
		r.Options.Notice("unsorted", cost+". The job reads them through the index instead, which is slower; to let it sort, give its user a higher temp_file_limit")
		return false, nil
	}
	r.Options.Notice("sorted", cost+". To read them in short transactions instead, set the server option chunk.max-rows")
	return true, nil
}

// noteKey remembers the key of a row that has been emitted.
func (s *scan) noteKey(values [][]byte) {
	for i := range s.lastKey {
		s.lastKey[i] = append(s.lastKey[i][:0], values[s.table.Current.Key[i].Index]...)
	}
	s.hasKey = len(s.lastKey) > 0
}

// storeKey advances the reading to that key.
func (s *scan) storeKey() {
	if !s.hasKey {
		return
	}
	s.table.Reading.Last = nil
	for i, v := range s.lastKey {
		s.table.Reading.Last = append(s.table.Reading.Last, s.table.Current.Key[i].TextOf(v))
	}
}
