//go:build full

package stores

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// TestRevisions continues jobs whose windows the clock had closed. Their provisional results are in an upsert table, and wait in
// final(). The rest of the input revises some and withdraws others. In the end, both tables must have what a batch query gives.
func TestRevisions(t *testing.T) {
	for _, store := range storesIn(t, "revisions", writeRevisions) {
		t.Run(releaseOf(store), func(t *testing.T) {
			db := postgrestest.Start(t)
			// The jobs that were stopped have only their savepoints, however old the store is.
			c := open(t, store, append(withConnectors, "HOLDFAST_STATE_KEEP_ENDED=0 s")...)
			// A result replaces another only if its version is higher, and versions start from the nodes' clock.
			if written, err := os.Stat(root + "/database.sql"); err == nil && written.ModTime().After(time.Now()) {
				t.Fatalf("this machine's clock is before %s, when the store was written; set the clock", written.ModTime())
			}
			db.Query(t, strings.Join(check.List(t, root+"/database.sql"), "\n"))
			want := batchResults(t, db, "before", "waiting", "after")
			for _, schema := range schemas() {
				expectProvisional(t, db, schema, want)
			}
			forward(t, database, db.Address)
			k := serveTopics(t, broker, check.List(t, "revisions/input.txt"))
			k.write(t, "before", "waiting", "after")
			var processes []*process
			for _, l := range languages {
				command := l.program(t, thisCheckout(t), "revisions")
				processes = append(processes, c.revisions(t, command, k, l.name, l.backend), c.revisions(t, command, k, l.stopped(), l.other, l.fromSavepoint(t)...))
			}
			for i, schema := range schemas() {
				processes[i].finish(t)
				awaitRows(t, db, "TABLE "+schema+".newest", want)
				awaitRows(t, db, "TABLE "+schema+".settled", want)
			}
		})
	}
}

// expectProvisional checks that the store has something to test: of each kind of result, one that has to go or to change.
func expectProvisional(t *testing.T, db *postgrestest.Server, schema string, last []string) {
	t.Helper()
	rows := db.Query(t, "TABLE "+schema+".newest")
	for _, kind := range []string{"small ", "session ", "best ", "distinct "} {
		if !slices.ContainsFunc(rows, func(row string) bool { return strings.HasPrefix(row, kind) && !slices.Contains(last, row) }) {
			t.Fatalf("%s.newest has no row of the kind %q that the rest of the input changes: %q", schema, kind, rows)
		}
	}
}

// writeRevisions lets a release write its store, as compat/README.md describes.
func writeRevisions(t *testing.T, store string) {
	release, db := releasedCheckout(t), postgrestest.Start(t)
	for _, schema := range schemas() {
		db.Query(t, fmt.Sprintf("CREATE SCHEMA %s CREATE TABLE newest (name text PRIMARY KEY, value text) CREATE TABLE settled (name text, value text)", schema))
	}
	layOut(t)
	disconnect := forward(t, database, db.Address)
	c := start(t, release+"/bin", root, append(withConnectors, fixedAddresses)...)
	k := serveTopics(t, broker, check.List(t, "revisions/input.txt"))
	k.write(t, "before")
	for _, l := range languages {
		for _, name := range []string{l.name, l.stopped()} {
			c.revisions(t, l.program(t, release, "revisions"), k, name, l.backend)
		}
	}
	// The windows of an hour stay open.
	closed := without(batchResults(t, db, "before"), "largest")
	for _, schema := range schemas() {
		awaitRows(t, db, "TABLE "+schema+".newest", closed)
	}
	c.stopWithSavepoints(t)

	// The withdrawals that this part causes cannot be published.
	disconnect()
	k.write(t, "waiting")
	for _, l := range languages {
		c.awaitWaitingOutput(t, l.name, "newest")
	}
	c.awaitCheckpoint(t, names()...)
	c.run(t, "cluster", "stop", "--hard", "--dir", c.dir)
	dump(t, db)
	pack(t, store, "database.sql")
}

// revisions launches the program "revisions". A job writes to the schema of its own name.
func (c *cluster) revisions(t *testing.T, command []string, k *topics, job, backend string, env ...string) *process {
	t.Helper()
	_, end, _ := strings.Cut(k.ends[0], "=")
	return c.launch(t, slices.Concat(command, []string{k.address, end, databaseURL, job}), job, backend, env...)
}

// batchResults returns the rows that the programs must write for some parts of the input. PostgreSQL computes them.
func batchResults(t *testing.T, db *postgrestest.Server, parts ...string) []string {
	t.Helper()
	script := []string{"CREATE TEMPORARY TABLE sales (time bigint, key text, amount bigint);"}
	for _, line := range check.List(t, "revisions/input.txt") {
		if words := strings.Fields(line); slices.Contains(parts, words[0]) {
			script = append(script, fmt.Sprintf("INSERT INTO sales VALUES (%d + 1000 * %s, '%s', %s);", firstMinute.UnixMilli(), words[2], words[3], words[4]))
		}
	}
	return db.Query(t, strings.Join(append(script, check.List(t, "revisions/results.sql")...), "\n"))
}
