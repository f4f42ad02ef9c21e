//go:build full

package capture

import (
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// startOnce starts to read some tables once, and takes a checkpoint in the middle of the first.
func startOnce(t *testing.T, db *postgrestest.Server, tables string) *job {
	j := newJob(t, db, tables, "scan.startup.mode=snapshot", "chunk.max-rows=10", "catalog.interval=10 ms").start(false)
	j.until("some rows", func() bool { return len(j.values) > 0 })
	j.checkpoint()
	return j
}

// P31.
func TestOnce_ReadsOneSnapshot(t *testing.T) {
	t.Parallel()
	db := postgrestest.Start(t)
	db.Query(t, `CREATE TABLE a (id int PRIMARY KEY, n int DEFAULT 0); INSERT INTO a SELECT i, 100 FROM generate_series(1, 50) i;
		CREATE TABLE b (LIKE a INCLUDING ALL) PARTITION BY RANGE (id); CREATE TABLE b_0 PARTITION OF b FOR VALUES FROM (0) TO (999); INSERT INTO b TABLE a`)
	want := slices.Sorted(slices.Values(append(newJob(t, db, "a").original("a"), newJob(t, db, "b").original("b")...)))
	j := startOnce(t, db, "a,b")
	db.Query(t, "UPDATE a SET n = 0; UPDATE a SET id = 99 WHERE id = 1; DELETE FROM b WHERE id = 7; INSERT INTO b VALUES (51)")
	migration := client(t, db).Exec(t.Context(), "ALTER TABLE b ADD COLUMN m int")
	await.Until(t, patience, "the migration to wait", func() bool { return len(db.Query(t, "SELECT 1 FROM pg_locks WHERE NOT granted")) > 0 })
	j.readToEnd()
	if got := j.copied(true); !slices.Equal(got, want) {
		t.Errorf("the copy lacks %q, and has in excess %q", missingIn(got, want), missingIn(want, got))
	}
	if err := migration.Close(); err != nil {
		t.Errorf("the migration has failed: %v", err)
	}
}

// P31.
func TestOnce_ContinuesOnlyAnUnchangedTable(t *testing.T) {
	t.Parallel()
	db := postgrestest.Start(t)
	db.Query(t, "CREATE TABLE a (id int PRIMARY KEY, n int); CREATE TABLE other (id int); INSERT INTO a SELECT i, 100 FROM generate_series(1, 50) i")
	for _, change := range []string{"UPDATE a SET n = 0 WHERE id = 50", "DELETE FROM a WHERE id = 49", "INSERT INTO a VALUES (51)"} {
		j := startOnce(t, db, "a")
		db.Query(t, "INSERT INTO other VALUES (1)")
		j.start(false).readToEnd()
		j.expectCopy("a")
		db.Query(t, change)
		j.start(false).expectGap(gapSnapshotLost)
		j.start(true).readToEnd()
		if got, want := j.copied(false), j.original("a"); !slices.Equal(got, want) {
			t.Errorf("after the accepted gap of %q, the copy lacks %q", change, missingIn(got, want))
		}
		j.stop()
	}
}
