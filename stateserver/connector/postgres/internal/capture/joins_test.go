//go:build full

package capture

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// joined returns the sources of the two sides of a table join.
func joined(t *testing.T, db *postgrestest.Server, properties ...string) (stream, table *job) {
	db.Query(t, "DROP TABLE IF EXISTS lines; CREATE TABLE lines (id int PRIMARY KEY)")
	db.Query(t, "DROP TABLE IF EXISTS headers; CREATE TABLE headers (id int PRIMARY KEY)")
	stream, table = newJob(t, db, "lines", properties...), newJob(t, db, "headers")
	table.spec.Owner.OperatorUID = "headers"
	stream.spec.Joins = func(string) connector.Joins { return connector.Joins{Tables: []connector.Spec{table.spec}} }
	table.spec.Joins = func(string) connector.Joins { return connector.Joins{Awaited: true} }
	return stream, table
}

// with polls both jobs until the condition holds.
func (j *job) with(other *job, what string, ok func() bool) {
	j.t.Helper()
	j.until(what, func() bool {
		require.NoError(j.t, other.poll())
		return ok()
	})
}

// expectHeld checks that the job's next record waits, although the table's source has read everything and has said how far it is.
func (j *job) expectHeld(table *job, emitted int) {
	j.t.Helper()
	table.catchUp()
	asked := 0
	j.with(table, "a record to wait", func() bool {
		if !j.reader.joins.heldSince.IsZero() {
			asked++
		}
		return asked > 3 || len(j.values) > emitted
	})
	if len(j.values) != emitted {
		j.t.Fatalf("the source has emitted %d records, want %d", len(j.values), emitted)
	}
}

func (j *job) awaitEmitted(table *job, n int) {
	j.t.Helper()
	j.with(table, "the records to be emitted", func() bool { return len(j.values) == n })
}

// P10.
func TestJoins_RowsWaitForTheirTable(t *testing.T) {
	t.Parallel()
	db := postgrestest.StartLogical(t)
	t.Run("Changes", func(t *testing.T) {
		stream, table := joined(t, db)
		table.start(false).catchUp()
		stream.start(false).catchUp()
		db.Query(t, "INSERT INTO lines VALUES (1)")
		stream.awaitEmitted(table, 1) // a quiet table needs no checkpoint

		db.Query(t, "BEGIN; INSERT INTO lines VALUES (2); INSERT INTO headers VALUES (2); COMMIT")
		stream.expectHeld(table, 1)
		stream.until("the reason to be shown", func() bool { return strings.Contains(stream.reader.Report().Activity, "source headers must first") })
		table.checkpoint()
		stream.awaitEmitted(table, 2)
		stream.checkpoint()

		db.Query(t, "BEGIN; INSERT INTO headers VALUES (3); INSERT INTO lines VALUES (3); COMMIT")
		table.stop()
		stream.start(false).until("a record to wait", func() bool { return !stream.reader.joins.heldSince.IsZero() })
		stream.expectHeld(table.start(false), 2)
		table.checkpoint()
		stream.awaitEmitted(table, 3)
	})
	for _, mode := range []string{ModeInitial, modeSnapshot} {
		t.Run("FirstReading/"+mode, func(t *testing.T) {
			stream, table := joined(t, db, "chunk.max-rows=2", "scan.startup.mode="+mode)
			db.Query(t, "INSERT INTO headers VALUES (1); INSERT INTO lines SELECT generate_series(1, 6)")
			table.start(false)
			stream.start(false).expectHeld(table, 0)
			table.checkpoint()
			stream.awaitEmitted(table, 2)
			db.Query(t, "BEGIN; INSERT INTO headers VALUES (7); INSERT INTO lines VALUES (7); COMMIT")
			table.catchUp()
			stream.awaitEmitted(table, 6) // old rows do not wait again
			if mode == modeSnapshot {     // its one snapshot lacks the new row
				return
			}
			stream.expectHeld(table, 6)
			table.checkpoint()
			stream.awaitEmitted(table, 7)
		})
	}
	t.Run("TableGrowsFasterThanItIsRead", func(t *testing.T) {
		stream, table := joined(t, db, "chunk.max-rows=2")
		const grow = `BEGIN; INSERT INTO headers SELECT coalesce(max(id), 0) + 1 FROM headers; DELETE FROM lines WHERE id = (SELECT max(id) FROM lines);
			INSERT INTO lines SELECT 10 * (SELECT max(id) FROM headers) + generate_series(1, 4); COMMIT`
		db.Query(t, grow)
		table.start(false)
		stream.start(false)
		for round := 0; !stream.reader.Listing().Read; round++ {
			if round == 30 {
				t.Fatal("the first reading does not end")
			}
			db.Query(t, grow)
			table.catchUp()
			stream.with(table, "a record to wait", func() bool { return !stream.reader.joins.heldSince.IsZero() || stream.reader.Listing().Read })
			db.Query(t, grow)
			table.catchUp().checkpoint()
			emitted := len(stream.values)
			stream.with(table, "more records", func() bool { return len(stream.values) > emitted })
			stream.checkpoint()
			if reading := stream.reader.Tables[0].Reading; reading != nil && reading.End != nil {
				stream.start(false)
			}
		}
		stream.with(table, "the last rows", func() bool { return slices.Equal(stream.copied(true), stream.original("lines")) })
	})
	t.Run("OtherNameOfTheServer", func(t *testing.T) {
		stream, table := joined(t, db)
		table.spec.Properties["url"] = strings.Replace(db.URL(), "127.0.0.1", "localhost", 1)
		table.start(false).until("a position", func() bool { return table.reader.joins.announced != 0 })
		stream.start(false).catchUp()
		db.Query(t, "BEGIN; INSERT INTO headers VALUES (1); INSERT INTO lines VALUES (1); COMMIT")
		stream.expectHeld(table, 0)
	})
	t.Run("OtherDatabase", func(t *testing.T) {
		stream, table := joined(t, db)
		table.spec.Properties["url"] += "2"
		db.Query(t, "INSERT INTO lines VALUES (1)")
		stream.start(false).catchUp()
		db.Query(t, "INSERT INTO lines VALUES (2)")
		stream.catchUp().expectCopy("lines")
	})
}
