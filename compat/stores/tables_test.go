//go:build full

package stores

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// The program "tables" reads two tables, which start with so many rows.
const smallRows, largeRows = 20, 2000

var tables = []string{"small", "large"}

// A slot is dropped with the state of its job, so the jobs that were stopped keep theirs for a hundred years.
var withSlots = slices.Concat(withConnectors, []string{"HOLDFAST_STATE_KEEP_ENDED=876000 h"})

// TestTables continues jobs that followed the changes of one table of PostgreSQL, and were in the middle of the first reading of another.
// Both tables change before the programs start, and again afterwards. Each copy must equal its table, and each history must have
// every version of a row once.
func TestTables(t *testing.T) {
	for _, store := range storesIn(t, "tables", writeTables) {
		t.Run(releaseOf(store), func(t *testing.T) {
			c := open(t, store, withSlots...)
			db := startStoredDatabase(t)
			for _, schema := range schemas() {
				expectFirstReading(t, db, schema)
			}
			change(t, db, 3)
			forward(t, database, db.Address)
			var processes []*process
			for _, l := range languages {
				command := l.program(t, thisCheckout(t), "tables")
				processes = append(processes, c.tables(t, command, l.name, l.backend), c.tables(t, command, l.stopped(), l.other, l.fromSavepoint(t)...))
			}
			for i, schema := range schemas() {
				awaitCopies(t, db, schema, processes[i])
			}
			change(t, db, 4)
			for i, schema := range schemas() {
				awaitCopies(t, db, schema, processes[i])
			}
		})
	}
}

// writeTables lets a release write its store, as compat/README.md describes.
func writeTables(t *testing.T, store string) {
	release, db := releasedCheckout(t), startDatabaseToStore(t)
	createTables(t, db)
	layOut(t)
	forwardSlowly(t, database, db.Address, 50*time.Millisecond) // a first reading of the large table then takes minutes
	c := start(t, release+"/bin", root, append(withSlots, fixedAddresses)...)
	for _, l := range languages {
		for _, name := range []string{l.name, l.stopped()} {
			c.tables(t, l.program(t, release, "tables"), name, l.backend)
		}
	}
	for _, schema := range schemas() {
		awaitRows(t, db, fmt.Sprintf("SELECT count(*) >= 60 FROM %s.large_copy", schema), []string{"t"})
	}
	change(t, db, 1)
	for _, schema := range schemas() {
		awaitRows(t, db, "TABLE "+schema+".small_copy", db.Query(t, "TABLE small"))
	}
	c.stopWithSavepoints(t)
	change(t, db, 2)
	for _, schema := range names() {
		awaitRows(t, db, "TABLE "+schema+".small_copy", db.Query(t, "TABLE small"))
	}
	c.run(t, "cluster", "stop", "--hard", "--dir", c.dir)
	for _, schema := range schemas() {
		expectFirstReading(t, db, schema)
	}
	db.StopAndCopy(root + "/postgres")
	pack(t, store, "postgres")
}

// tables launches the program "tables". A job writes to the schema of its own name.
func (c *cluster) tables(t *testing.T, command []string, job, backend string, env ...string) *process {
	t.Helper()
	return c.launch(t, slices.Concat(command, []string{databaseURL, job}), job, backend, env...)
}

// createTables creates the tables that the jobs read and write. The table NAME_versions has every version that a row of NAME has had.
func createTables(t *testing.T, db *postgrestest.Server) {
	t.Helper()
	for i, rows := range []int{smallRows, largeRows} {
		db.Query(t, fmt.Sprintf(`CREATE TABLE %s (id int PRIMARY KEY, version int); INSERT INTO %[1]s SELECT generate_series(1, %d), 0;
			CREATE TABLE %[1]s_versions AS TABLE %[1]s`, tables[i], rows))
	}
	for _, schema := range schemas() {
		db.Query(t, "CREATE SCHEMA "+schema)
		for _, table := range tables {
			db.Query(t, fmt.Sprintf("CREATE TABLE %s.%s_copy (LIKE %[2]s INCLUDING ALL); CREATE TABLE %[1]s.%[2]s_history (LIKE %[2]s)", schema, table))
		}
	}
}

// change updates, deletes and inserts rows at both ends of both tables, so before and after the place of a first reading.
func change(t *testing.T, db *postgrestest.Server, round int) {
	t.Helper()
	for _, table := range tables {
		db.Query(t, fmt.Sprintf(`
			WITH rows AS (UPDATE %s SET version = version + 1 WHERE id %% 100 IN (10, 10 + %d) RETURNING *) INSERT INTO %[1]s_versions TABLE rows;
			DELETE FROM %[1]s WHERE id IN (%[2]d, %[3]d - %[2]d);
			WITH rows AS (INSERT INTO %[1]s VALUES (-%[2]d, 0), (%[3]d + %[2]d, 0) RETURNING *) INSERT INTO %[1]s_versions TABLE rows`,
			table, round, largeRows))
	}
}

// expectFirstReading checks that a job has read a part of the large table, and is far from its end.
func expectFirstReading(t *testing.T, db *postgrestest.Server, schema string) {
	t.Helper()
	var rows int
	if _, err := fmt.Sscan(db.Query(t, "SELECT count(*) FROM "+schema+".large_copy")[0], &rows); err != nil || rows == 0 || rows > largeRows*3/4 {
		t.Fatalf("%s has copied %d of %d rows, want some, and at most three quarters (%v)", schema, rows, largeRows, err)
	}
}

// awaitCopies waits until the tables of a job agree with those that it reads. Each query lists the rows that are wrong.
func awaitCopies(t *testing.T, db *postgrestest.Server, schema string, p *process) {
	t.Helper()
	// The history of a row of the large table starts with the version that the first reading found. If the row was gone by then, it has none.
	const sinceReading = `SELECT v.* FROM large_versions v LEFT JOIN (SELECT id, min(version) FROM %s.large_history GROUP BY id) first USING (id)
		WHERE v.version >= first.min OR first.min IS NULL AND id IN (SELECT id FROM large)`
	var query string
	for table, want := range map[string]string{
		"small_copy": "TABLE small", "large_copy": "TABLE large", "small_history": "TABLE small_versions", "large_history": fmt.Sprintf(sinceReading, schema),
	} {
		query += fmt.Sprintf(`SELECT '%[1]s.%[2]s lacks', * FROM (%[3]s EXCEPT ALL TABLE %[1]s.%[2]s) wrong LIMIT 10;
			SELECT '%[1]s.%[2]s should not have', * FROM (TABLE %[1]s.%[2]s EXCEPT ALL %[3]s) wrong LIMIT 10;`, schema, table, want)
	}
	var wrong []string
	poll(t, "the tables of "+schema, func() bool {
		p.expectRunning(t)
		wrong = db.Query(t, query)
		return len(wrong) == 0
	}, func() string { return fmt.Sprintf("%q", wrong) })
}
