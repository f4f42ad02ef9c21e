//go:build full

package stores

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// The job of programs/python/connectors.py reads so many files of orders, which the customers place in turn.
const orderFiles, ordersInAFile, customers = 3, 10_000, 5

var withConnectors = []string{
	"HOLDFAST_CONNECTOR_ALLOWED_ROOTS=file://" + root + "/data", "HOLDFAST_SECRET_PG=" + postgrestest.Password,
}

// TestConnectors continues the job that each release left in the middle of a file, with output that was published and output that waited,
// for tables and for files. In the end, each order must be there once.
func TestConnectors(t *testing.T) {
	for _, store := range storesIn(t, "connectors", writeConnectors) {
		t.Run(releaseOf(store), func(t *testing.T) {
			db := postgrestest.Start(t)
			c := open(t, store, withConnectors...)
			db.Query(t, strings.Join(check.List(t, root+"/database.sql"), "\n"))
			forward(t, database, db.Address)
			var env []string
			if releaseOf(store) == "100a2751" { // the job has the defaults of 0.2.0
				env = append(env, c.connectors(t, thisCheckout(t)).demandedProperties(t))
			}
			c.connectors(t, thisCheckout(t), env...).finish(t)

			// Files are read in any order, so only the set of each customer's numbers is known.
			const orders = orderFiles * ordersInAFile
			want := fmt.Sprintf("%d|%[1]d|%[1]d|%d", orders, orders/customers)
			if got := db.Query(t, "SELECT count(*), count(DISTINCT id), count(DISTINCT (customer, n)), max(n) FROM numbered"); got[0] != want {
				t.Errorf("rows, orders, numbers and the highest number are %s, want %s", got, want)
			}
			latest := db.Query(t, "SELECT id, customer, n FROM latest ORDER BY id")
			if want := db.Query(t, fmt.Sprint("SELECT id, customer, n FROM numbered WHERE n = ", orders/customers, " ORDER BY id")); !slices.Equal(latest, want) {
				t.Errorf("the upserted rows are %q, want %q", latest, want)
			}
			table := slices.Sorted(slices.Values(db.Query(t, "SELECT concat_ws(',', id, customer, n) FROM numbered")))
			if files := rowsInFiles(t); !slices.Equal(files, table) {
				t.Errorf("the %d rows of the files differ from the %d of the table", len(files), len(table))
			}
		})
	}
}

// writeConnectors lets a release write its store, as compat/README.md describes.
func writeConnectors(t *testing.T, store string) {
	release, db := releasedCheckout(t), postgrestest.Start(t)
	db.Query(t, "CREATE TABLE numbered (id int, customer text, n int); CREATE TABLE latest (id int, customer text PRIMARY KEY, n int)")
	layOut(t)
	for file := range orderFiles {
		lines := []string{"id,customer,note"}
		for i := range ordersInAFile { // so long that the source cannot read far ahead
			lines = append(lines, fmt.Sprintf("%d,c%d,%s", file*ordersInAFile+i, i%customers, strings.Repeat("x", 500)))
		}
		check.Write(t, fmt.Sprintf("%s/data/orders/%d.csv", root, file), lines)
	}
	disconnect := forward(t, database, db.Address)
	c := start(t, release+"/bin", root, append(withConnectors, fixedAddresses)...)
	c.connectors(t, release, "COMPAT_SLOW=1")
	poll(t, "more than one file of orders in the table, and some in files", func() bool {
		return db.Query(t, fmt.Sprint("SELECT count(*) > ", ordersInAFile, " FROM numbered"))[0] == "t" && len(rowsInFiles(t)) > 0
	})
	disconnect()
	c.awaitCheckpoint(t, "connectors")
	c.awaitWaitingOutput(t, "connectors", "appended", "upserted", "files")
	t.Log(c.run(t, "describe", "connectors"))
	c.run(t, "cluster", "stop", "--hard", "--dir", c.dir)
	dump(t, db)
	pack(t, store, "data", "database.sql")
}

// awaitWaitingOutput waits until these sinks of a job have output that is not published.
func (c *cluster) awaitWaitingOutput(t *testing.T, job string, uids ...string) {
	t.Helper()
	poll(t, fmt.Sprint("output that waits in the sinks ", uids, " of ", job), func() bool {
		var out struct {
			Sinks []struct {
				UID     string `json:"operator_uid"`
				Records int
			}
		}
		c.json(t, &out, "sink", "list", job)
		var waiting []string
		for _, s := range out.Sinks {
			if s.Records > 0 {
				waiting = append(waiting, s.UID)
			}
		}
		return !slices.ContainsFunc(uids, func(uid string) bool { return !slices.Contains(waiting, uid) })
	})
}

// connectors starts the program with the client of a checkout.
func (c *cluster) connectors(t *testing.T, checkout string, env ...string) *process {
	command := pythonProgram(checkout, "connectors.py", root+"/data", databaseURL)
	return c.launch(t, command, "connectors", "rocksdb", env...)
}

// rowsInFiles returns the sorted rows that the job has written to files.
func rowsInFiles(t *testing.T) (rows []string) {
	t.Helper()
	files, err := filepath.Glob(root + "/data/numbered/*.csv")
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		rows = append(rows, strings.Fields(string(text))[1:]...)
	}
	slices.Sort(rows)
	return rows
}
