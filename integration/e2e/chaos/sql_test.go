//go:build full

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const (
	// shopSecret gives the nodes the password of the database.
	shopSecret = "HOLDFAST_SECRET_PG=" + postgrestest.Password

	shopSchema = `CREATE SCHEMA shop;
		CREATE TABLE customers (id int PRIMARY KEY, country int);
		CREATE TABLE orders (id int PRIMARY KEY, customer int, cents int);
		INSERT INTO customers SELECT i, i % 7 FROM generate_series(0, 49) i;
		INSERT INTO orders SELECT i, i % 50, i FROM generate_series(0, 999) i;
		CREATE VIEW queries.revenue AS ` + revenueQuery + `;
		SELECT step(pg_current_wal_insert_lsn())`
	revenueQuery = `SELECT country, count(*), sum(cents), max(cents), count(DISTINCT customer) AS buyers
		FROM orders LEFT JOIN customers c ON c.id = customer GROUP BY 1`
	// The oracle prescribes the names of these views.
	shopScript = "CREATE MATERIALIZED VIEW shop.v1 AS " + revenueQuery + `;
		CREATE MATERIALIZED VIEW shop.now AS SELECT tick, 'revenue' AS queries FROM clock`
)

// sqlJob is a SQL job over tables that keep changing. Each of its commits is compared with the answer that PostgreSQL gave in the
// corresponding transaction of the input.
type sqlJob struct {
	t       *testing.T
	cluster *harness.Cluster
	db      *postgrestest.Server
	steps   int
	// `stop` ends the flow of transactions.
	stop func()
}

func startSQLJob(t *testing.T, c *harness.Cluster, seed uint64) *sqlJob {
	j := &sqlJob{t: t, cluster: c, db: postgrestest.StartLogical(t, "jit=off")}
	oracle, err := os.ReadFile("../sql/testdata/oracle.sql")
	require.NoError(t, err)
	j.query(string(oracle) + shopSchema)
	c.CommandLine().Must("sql", "--name", "shop", "-p", "2", "--database", j.db.URL(), "--password", "${env:HOLDFAST_SECRET_PG}", "-c", shopScript,
		"--set", "execution.checkpointing.dir="+c.CheckpointDir("shop"))
	t.Cleanup(func() {
		if t.Failed() {
			out, _, _ := c.CommandLine().Run("describe", "shop")
			t.Log(out)
		}
	})
	j.flow(rand.New(rand.NewPCG(seed, 0)))
	return j
}

func (j *sqlJob) query(sql string) string {
	j.t.Helper()
	return strings.Join(j.db.Query(j.t, sql), "\n")
}

func (j *sqlJob) flow(random *rand.Rand) {
	pg, err := pgconn.Connect(j.t.Context(), j.db.URL()+"?sslmode=disable&password="+postgrestest.Password)
	require.NoError(j.t, err)
	ctx, cancel := context.WithCancel(j.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		defer pg.Close(context.Background())
		for ctx.Err() == nil {
			if _, err := pg.Exec(context.Background(), shopTransaction(random)).ReadAll(); err != nil {
				j.t.Errorf("a transaction of the shop fails: %v", err)
				return
			}
			<-time.After(150 * time.Millisecond)
		}
	})
	j.stop = func() {
		cancel()
		running.Wait()
	}
	j.t.Cleanup(j.stop)
}

// shopTransaction returns statements that change both tables, and store the answer for the oracle.
func shopTransaction(r *rand.Rand) string {
	return fmt.Sprintf(`SELECT set_config('test.began', pg_current_wal_insert_lsn()::text, true);
		INSERT INTO orders SELECT %d + i, (%d + i) %% 50, %d + i FROM generate_series(0, 9) i
			ON CONFLICT (id) DO UPDATE SET customer = excluded.customer, cents = excluded.cents;
		DELETE FROM orders WHERE id / 4 = %d;
		INSERT INTO customers VALUES (%d, %d) ON CONFLICT (id) DO UPDATE SET country = excluded.country;
		DELETE FROM customers WHERE id = %d;
		SELECT step(current_setting('test.began')::pg_lsn)`,
		r.IntN(1000), r.IntN(50), r.IntN(10_000), r.IntN(250), r.IntN(50), r.IntN(7), r.IntN(200))
}

// step checks the job. Every third call also begins a rescale.
func (j *sqlJob) step() {
	j.t.Helper()
	j.check()
	if j.steps%3 == 0 {
		j.rescale([]int{3, 1, 2}[j.steps/3%3])
	}
	j.steps++
}

func (j *sqlJob) rescale(parallelism int) {
	j.t.Helper()
	j.cluster.Until("a rescale of the SQL job", func() error {
		if _, message, code := j.cluster.CommandLine().Run("rescale", "shop", "-p", strconv.Itoa(parallelism)); code != 0 {
			return errors.New(message)
		}
		return nil
	})
}

// check waits until the job has passed the present end of the log, and compares all its commits so far.
func (j *sqlJob) check() {
	j.t.Helper()
	end := j.query("SELECT pg_current_wal_lsn()")
	j.cluster.Until("the SQL job to pass "+end, func() error {
		if got := j.query("SELECT lsn >= '" + end + "', lsn FROM holdfast_positions"); !strings.HasPrefix(got, "t") {
			return fmt.Errorf("its position gives %q", got)
		}
		return nil
	})
	if faults := j.query("SELECT fault FROM faults ORDER BY n LIMIT 3"); faults != "" {
		j.t.Fatal(faults)
	}
}

func (j *sqlJob) finish() {
	j.t.Helper()
	j.stop()
	j.check()
	if missing := j.query("SELECT tick - (SELECT max(tick) FROM observed) FROM clock"); missing != "0" {
		j.t.Errorf("the SQL job has reached the end of the log, but lacks %s transactions", missing)
	}
	j.t.Log(j.query("SELECT format('the SQL job: %s commits compared, over %s transactions', count(*), max(tick)) FROM observed"))
}
