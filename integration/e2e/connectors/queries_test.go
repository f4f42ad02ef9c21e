//go:build full

package connectors

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func forQueryPrograms(t *testing.T, test func(*testing.T, harness.Command)) {
	for name, command := range map[string]func(*testing.T) harness.Command{
		"go": func(t *testing.T) harness.Command {
			return harness.Command{Path: harness.Binary(t, harness.ConnectorsOperator)}
		},
		"java":       func(t *testing.T) harness.Command { return java(t, "io.holdfast.conformance.SqlJobs") },
		"typescript": func(t *testing.T) harness.Command { return typescript(t, "sqljobs") },
		"python": func(t *testing.T) harness.Command {
			return python(t, filepath.Join(harness.ModuleRoot(t), "integration", "e2e", "connectors", "testdata", "queries.py"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			program := command(t)
			t.Parallel()
			test(t, program)
		})
	}
}

func TestQuery_OverAListRunsLocally(t *testing.T) {
	forQueryPrograms(t, func(t *testing.T, program harness.Command) {
		run := func(query string) (string, error) {
			ctx, cancel := context.WithTimeout(t.Context(), harness.Patience())
			defer cancel()
			cmd := exec.CommandContext(ctx, harness.Binary(t, "holdfast"), append([]string{"run", "--local", "--", program.Path}, program.Args...)...)
			cmd.Dir = t.TempDir()
			cmd.Env = slices.Concat(os.Environ(), program.Env, []string{
				"HOLDFASTD=" + harness.Binary(t, "holdfastd"), "HOME=" + t.TempDir(), "LC_ALL=C.UTF-8", "QUERY_OVER=list", "QUERY=" + query,
			})
			out, err := cmd.CombinedOutput()
			return string(out), err
		}
		out, err := run("SELECT name AS product, sum(id) AS sold FROM products GROUP BY 1 ORDER BY 2")
		if got := regexp.MustCompile(`total \S+ \d+`).FindAllString(out, -1); err != nil || !slices.Equal(got, []string{"total tea 3", "total café 4"}) {
			t.Errorf("the job ends with %v, and prints:\n%s", err, out)
		}
		out, err = run("SELECT name AS product,\n  price AS sold FROM products")
		if err == nil || !strings.Contains(out, "line 2, column 3") {
			t.Errorf("a wrong query ends with %v, and prints:\n%s", err, out)
		}
	})
}

// queryRig is a node, a database with the table `totals`, and a program.
type queryRig struct {
	t       *testing.T
	cluster *harness.Cluster
	db      *postgrestest.Server
	program harness.Command
}

func newQueryRig(t *testing.T, program harness.Command, env ...string) *queryRig {
	r := &queryRig{t: t, cluster: startCluster(t, 1), db: postgrestest.StartLogical(t), program: program}
	r.db.Query(t, "CREATE TABLE totals (product text PRIMARY KEY, sold bigint)")
	r.program.Env = slices.Concat(chaos.Patient(), program.Env, env, []string{
		"DATABASE=" + r.db.URL(), "TABLE=totals", "HOLDFAST_PARALLELISM=2", "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=200 ms",
		"HOLDFAST_EXECUTION_CHECKPOINTING_DIR=" + r.cluster.CheckpointDir("queries"),
	})
	t.Cleanup(func() {
		if t.Failed() {
			out, _, _ := r.cluster.CommandLine().Run("describe", "queries")
			t.Log(out)
		}
	})
	return r
}

func (r *queryRig) start(env ...string) *harness.Operator {
	return harness.StartProgram(r.t, r.program.Path, r.program.Args, r.cluster.Addresses(), slices.Concat(r.program.Env, env)...)
}

func (r *queryRig) awaitTable(after, query string) {
	r.t.Helper()
	want := r.db.Query(r.t, query+" ORDER BY 1")
	r.cluster.Until("the table after "+after, func() error {
		if got := r.db.Query(r.t, "TABLE totals ORDER BY 1"); !slices.Equal(got, want) {
			return fmt.Errorf("it has %q, want %q", got, want)
		}
		return nil
	})
}

// Each transaction moves goods from the stock to a purchase, so stockQuery only ever has multiples of 1000.
const (
	stockTables = `CREATE TABLE products (id int PRIMARY KEY, name text NOT NULL, stock int NOT NULL);
		CREATE TABLE purchases (id serial PRIMARY KEY, product_id int, quantity int, at timestamptz);
		INSERT INTO products SELECT i, 'p' || i, 0 FROM generate_series(0, 9) i;
		ALTER TABLE totals ADD CONSTRAINT whole_transactions CHECK (sold % 1000 = 0)`
	stockQuery = `SELECT name AS product, sum(stock + coalesce(sold, 0)) AS sold FROM products
		LEFT JOIN (SELECT product_id AS id, sum(quantity + 1000) AS sold FROM purchases GROUP BY 1) s USING (id) GROUP BY 1`
	stockChanges = `DO $$ BEGIN FOR i IN 1..100 LOOP
		INSERT INTO purchases (product_id, quantity) VALUES (i % 10, i);
		PERFORM pg_sleep(0.002);
		UPDATE products SET stock = stock - i, name = 'p' || floor(random() * 20) WHERE id = i % 10;
		COMMIT; END LOOP; END $$`
)

func TestQuery_OverTablesKeepsTransactionsThroughKills(t *testing.T) {
	forQueryPrograms(t, func(t *testing.T, program harness.Command) {
		r := newQueryRig(t, program, "QUERY_OVER=tables", "QUERY="+stockQuery)
		r.db.Query(t, stockTables)
		survives := func(what string, cause func()) {
			r.db.Query(t, stockChanges)
			cause()
			r.db.Query(t, stockChanges)
			r.awaitTable(what, stockQuery)
		}
		var first *harness.Operator
		survives("the start", func() { first = r.start() })
		survives("a second process has replaced the first", func() {
			r.start()
			first.Kill()
		})
		survives("a kill of the node", func() { r.cluster.Restart(0) })
		d := r.cluster.WaitJob("queries", "the job", func(*holdfastv1.JobDescription) error { return nil })
		if slots := r.db.Query(t, "SELECT slot_name FROM pg_replication_slots"); len(slots) != 1 || len(d.GetGenerations()) != 1 {
			t.Errorf("want one slot and one generation, got %q and %v", slots, d.GetGenerations())
		}
		survives("a rescale", func() { r.cluster.CommandLine().Must("rescale", "queries", "-p", "3") })

		other := strings.Replace(stockQuery, "1000", "2000", 1)
		changed := r.start("QUERY=" + other)
		if status := changed.WaitExit(t); status == 0 || !strings.Contains(changed.Log(), "--allow-drop 'totals/*'") {
			t.Fatalf("a changed query ends with the status %d:\n%s", status, changed.Log())
		}
		r.start("QUERY="+other, "HOLDFAST_DROP_STATES=totals/*")
		r.awaitTable("a change of the query", other)
	})
}

func TestQuery_OverTopicsUpsertsAndClosesWindows(t *testing.T) {
	forQueryPrograms(t, func(t *testing.T, program harness.Command) {
		k := kafka.Shared(t)
		products, purchases, totals := k.Topic("products", 1), k.Topic("purchases", 1), k.Topic("totals", 1)
		r := newQueryRig(t, program, "QUERY_OVER=topics", "KAFKA="+k.Bootstrap, "PRODUCTS="+products, "PURCHASES="+purchases, "TOTALS="+totals,
			"QUERY=SELECT name AS product, sum(quantity) AS sold FROM purchases JOIN products p ON p.id = product_id GROUP BY 1",
			"WINDOWS=SELECT extract(minute FROM window_start)::text AS product, sum(quantity) AS sold "+
				"FROM tumble(purchases, at, '1 minute') GROUP BY window_start")
		opening := time.Now().Add(-2 * time.Hour).Truncate(time.Hour)
		send := func(topic string, id int, value string, at time.Time) {
			record := &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: []byte(value), Timestamp: at}
			require.NoError(t, k.Client().ProduceSync(t.Context(), record).FirstErr())
		}
		buy := func(id, product, quantity int, after time.Duration) {
			at := opening.Add(after)
			send(purchases, id, fmt.Sprintf(`{"id":%d,"product_id":%d,"quantity":%d,"at":%q}`, id, product, quantity, at.Format(time.RFC3339Nano)), at)
		}
		send(products, 1, `{"op":"r","after":{"id":1,"name":"tea"}}`, opening)
		send(products, 2, `{"op":"c","after":{"id":2,"name":"jam"}}`, opening)
		buy(1, 1, 100, time.Second) // the next record is earlier, so `distinct` does not keep this one
		buy(1, 1, 1, time.Second/2)
		buy(2, 2, 2, 2*time.Second)
		buy(3, 1, 4, 70*time.Second)
		buy(4, 1, 8, 80*time.Second) // not final yet
		first := r.start()
		r.awaitTopic(k, totals, map[string]float64{"tea": 5, "jam": 2})
		r.awaitTable("the first minute", "VALUES ('0', 3)")

		send(products, 1, `{"op":"u","after":{"id":1,"name":"chai"}}`, opening)
		send(products, 2, `{"op":"d","before":{"id":2,"name":null}}`, opening)
		buy(5, 1, 16, 130*time.Second)
		first.Kill()
		r.cluster.Restart(0)
		r.start()
		r.awaitTopic(k, totals, map[string]float64{"chai": 13})
		r.awaitTable("the second minute", "VALUES ('0', 3), ('1', 12)")
	})
}

// awaitTopic waits until a compaction would leave these totals.
func (r *queryRig) awaitTopic(k *kafka.Cluster, topic string, want map[string]float64) {
	r.t.Helper()
	reader, got := k.Read(topic, 1, true), map[string]float64{}
	apply := func(record *kgo.Record) {
		var key map[string]string
		require.NoError(r.t, json.Unmarshal(record.Key, &key))
		name := strings.Join(slices.Collect(maps.Values(key)), ",")
		delete(got, name)
		if record.Value != nil {
			var row struct{ Sold float64 }
			require.NoError(r.t, json.Unmarshal(record.Value, &row))
			got[name] = row.Sold
		}
	}
	r.cluster.Until("the totals in the topic", func() error {
		reader.ToEnd(apply)
		if !maps.Equal(got, want) {
			return fmt.Errorf("it has %v, want %v", got, want)
		}
		return nil
	})
}
