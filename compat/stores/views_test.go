//go:build full

package stores

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// viewsOfJobs has the views of two SQL jobs, as pairs of a name and a query. The job over the topic `clicks` is compared with a table of
// that name, which has the same rows.
var viewsOfJobs = map[string][][2]string{
	"over-tables": {
		{"revenue", "SELECT c.country AS name, sum(o.cents) + max(o.cents) AS n FROM orders o JOIN customers c ON c.id = o.customer GROUP BY 1"},
		{"placed", "SELECT o.id AS name, c.country AS n FROM orders o JOIN customers c ON c.id = o.customer"}, // a new job would share this join
		{"running", "SELECT id AS name, sum(cents) OVER (PARTITION BY customer ORDER BY id) AS n FROM orders"},
	},
	"over-a-topic": {
		{"hourly", "SELECT date_trunc('hour', at) AS name, count(*) + count(DISTINCT page) AS n FROM clicks GROUP BY 1"},
		{"best", "SELECT id AS name, page AS n FROM clicks ORDER BY page DESC, id LIMIT 5"},
	},
}

// views are the SQL jobs of viewsOfJobs, with their inputs.
type views struct {
	*cluster
	db     *postgrestest.Server
	topics *topics
	rows   int
}

func (c *cluster) startViews(t *testing.T) *views {
	t.Helper()
	v := &views{cluster: c, db: postgrestest.StartLogical(t), topics: serveTopics(t, "127.0.0.1:0", []string{"unused clicks 0 - -"})}
	v.db.Query(t, `CREATE SCHEMA copy; CREATE TABLE copy.clicks (id int, page int, at timestamptz); SET ROLE app;
		CREATE TABLE customers (id int PRIMARY KEY, country int); CREATE TABLE orders (id int PRIMARY KEY, customer int, cents int);
		INSERT INTO customers SELECT i, i % 3 FROM generate_series(0, 6) i; RESET ROLE`)
	v.change(t)
	v.submit(t, "")
	return v
}

// submit runs the scripts, with further options for the topic.
func (v *views) submit(t *testing.T, options string) {
	t.Helper()
	for name, all := range viewsOfJobs {
		script := fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');
			CREATE FOREIGN TABLE clicks (id int, page int, at timestamptz) SERVER bus OPTIONS (topic 'clicks', "event-time" 'at'%s);`, v.topics.address, options)
		for _, view := range all {
			script += fmt.Sprintf("CREATE MATERIALIZED VIEW %s AS %s;", view[0], view[1])
		}
		v.run(t, "sql", "--name", name, "--database", v.db.URL(), "--password", "${env:HOLDFAST_SECRET_PG}", "-c", script,
			"--set", "execution.checkpointing.dir=file://"+filepath.Dir(v.dir)+"/files/checkpoints")
	}
}

// change inserts, updates and deletes rows of the tables, and adds records to the topic.
func (v *views) change(t *testing.T) {
	t.Helper()
	sql := fmt.Sprintf(`UPDATE customers SET country = (country + 1) %% 3 WHERE id = %[1]d %% 7; UPDATE orders SET cents = cents + 1 WHERE id %% 4 = 0;
		DELETE FROM orders WHERE id %% 11 = %[1]d %% 11;`, v.rows)
	var records []*kgo.Record
	for range 25 {
		v.rows++
		id, page, at := v.rows, v.rows*7%31, firstMinute.Add(time.Duration(v.rows)*time.Minute).UTC().Format(time.RFC3339)
		sql += fmt.Sprintf("INSERT INTO orders VALUES (%d, %[1]d %% 7, %d); INSERT INTO copy.clicks VALUES (%[1]d, %d, '%s');", id, page, at)
		records = append(records, &kgo.Record{Topic: "clicks", Value: fmt.Appendf(nil, `{"id":%d,"page":%d,"at":%q}`, id, page, at)})
	}
	v.db.Query(t, sql)
	require.NoError(t, v.topics.client.ProduceSync(t.Context(), records...).FirstErr())
}

// await waits until each view has the rows that PostgreSQL gives for its query.
func (v *views) await(t *testing.T) {
	t.Helper()
	for _, all := range viewsOfJobs {
		for _, view := range all {
			poll(t, "the table "+view[0], func() bool { return len(v.db.Query(t, "SELECT 1 FROM pg_tables WHERE tablename = '"+view[0]+"'")) > 0 })
			awaitRows(t, v.db, "SELECT name, n FROM "+view[0], v.db.Query(t, "WITH clicks AS (TABLE copy.clicks) "+view[1]))
		}
	}
}
