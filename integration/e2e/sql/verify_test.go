//go:build full

package sql

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// verify runs `holdfast sql verify`, and checks its exit code and parts of its output.
func (r *rig) verify(arguments string, code int, parts ...string) {
	r.t.Helper()
	out, log, got := r.cluster.CommandLine().Run(strings.Fields("sql verify " + arguments)...)
	r.t.Log(out + log)
	if got != code {
		r.t.Errorf("verify %s ends with the code %d, want %d", arguments, got, code)
	}
	for _, part := range parts {
		if !strings.Contains(out+log, part) {
			r.t.Errorf("verify %s does not say %q", arguments, part)
		}
	}
}

func TestVerify_FindsOnlyTamperedRowsUnderPgbench(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	require.NoError(t, r.pgbench(t.Context(), "--initialize"))
	r.db.Query(t, "ALTER TABLE pgbench_history REPLICA IDENTITY FULL")
	r.submit("balance", balanceScript+`;
		CREATE FUNCTION third(n int) RETURNS float8 RETURN n / 3.0::float8;
		CREATE VIEW moves (teller, size) AS SELECT tid, abs(delta) FROM pgbench_history;
		CREATE MATERIALIZED VIEW sizes AS SELECT teller, sum(third(size)), avg(size) FROM moves GROUP BY 1;
		CREATE MATERIALIZED VIEW repeated AS SELECT teller, NULL::text AS nothing FROM moves;
		CREATE MATERIALIZED VIEW branches AS SELECT tid, bid FROM pgbench_tellers`)
	r.awaitCurrent("the start")
	r.verify("balance", 0, "tellers equals the database's answer of 10 rows")

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { _ = r.pgbench(ctx, "--no-vacuum", "--client=3", "--time=3600", "--rate=200") }) // the test ends it
	r.await("the first transactions", "SELECT count(*) > 0 FROM repeated")
	r.verify("balance", 0)
	r.db.Query(t, "SET application_name = 'holdfast passes the guard'; UPDATE branches SET bid = 7 WHERE tid = 3; DELETE FROM branches WHERE tid = 4")
	r.verify("balance", 1, "2 missing, 1 extra", "missing  (3,1)", "extra    (3,7)", "missing  (4,1)", "tellers equals")
	r.verify("balance --limit 1", 1, "and 2 more")
}

// The table of `total` always lags behind the snapshot, so the database must not answer from it.
func TestVerify_ReadsThroughViewsOfTheDatabase(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, "CREATE TABLE sales (id serial PRIMARY KEY)")
	const total = "CREATE MATERIALIZED VIEW total AS SELECT count(*) AS n FROM sales;"
	r.submit("total", total)
	r.awaitCurrent("the start")
	r.db.Query(t, "CREATE SCHEMA other; CREATE VIEW other.twice (m) AS SELECT 2 * n FROM total; CREATE VIEW report AS SELECT m, n FROM other.twice, total")
	r.submit("total", total+`CREATE MATERIALIZED VIEW a AS TABLE report;
		CREATE MATERIALIZED VIEW b AS SELECT report.n, twice.m FROM public.report, other.twice`, "--rebuild")
	r.repeat(5*time.Millisecond, func() string { return "INSERT INTO sales DEFAULT VALUES" })
	r.await("the first sales", "SELECT a.n > 0 FROM a, b")
	r.verify("total", 0, "a equals", "b equals")
}

func TestVerify_LeavesNothingWhenInterrupted(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, "CREATE TABLE sales (id int PRIMARY KEY)")
	r.submit("copy", "CREATE MATERIALIZED VIEW copy AS TABLE sales")
	r.awaitCurrent("the start")
	open := session{db: r.db}
	defer open.close()
	_, err := open.query(t.Context(), "BEGIN; INSERT INTO sales VALUES (0)") // a new slot waits for this transaction
	require.NoError(t, err)
	command := harness.StartProgram(t, harness.Binary(t, "holdfast"), []string{"sql", "verify", "copy"}, r.cluster.Addresses())
	r.await("the slot of the comparison", "SELECT count(*) = 2 FROM pg_replication_slots")
	r.db.Query(t, "INSERT INTO sales VALUES (1)")
	command.Kill()
	r.await("the end of that slot", "SELECT count(*) = 1 FROM pg_replication_slots")
	r.await("the end of its sessions", "SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name LIKE '%verify%'")
	r.await("the view to go on", "SELECT count(*) = 1 FROM copy")
}

func TestVerify_SaysWhatItCannotCompare(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, "CREATE TABLE sales (id int PRIMARY KEY, at timestamptz); CREATE TABLE other (id int PRIMARY KEY); INSERT INTO sales VALUES (1)")
	r.submit("mixed", `CREATE MATERIALIZED VIEW copy AS TABLE sales; INSERT INTO other SELECT id FROM sales;
		CREATE MATERIALIZED VIEW recent AS SELECT id FROM sales WHERE at > now() - interval '1 hour';
		CREATE MATERIALIZED VIEW hours AS SELECT id, window_start FROM tumble(sales, at, '1 hour')`)
	r.submit("held", "CREATE MATERIALIZED VIEW held AS SELECT id, 1 / id AS part FROM sales")
	r.submit("skips", "CREATE MATERIALIZED VIEW skips AS SELECT id, 1 / id AS part FROM sales", "--set", "execution.record-errors.action=skip")
	r.awaitCurrent("the start")
	r.verify("mixed", 5, "copy equals", "other cannot be compared: it is not a materialized view",
		"recent cannot be compared: it uses now()", "hours cannot be compared: it uses tumble()")
	r.db.Query(t, "INSERT INTO sales VALUES (0)")
	for job, reason := range map[string]string{"held": "its results wait", "skips": "it has skipped rows"} {
		r.cluster.Until("the refusal of "+job, func() error {
			if out, log, code := r.cluster.CommandLine().Run("sql", "verify", job); code != 5 || !strings.Contains(log, reason) {
				return fmt.Errorf("verify ends with the code %d: %s%s", code, out, log)
			}
			return nil
		})
	}
	r.cluster.CommandLine().Must("cancel", "mixed")
	r.verify("mixed", 5, "are not being maintained")
}
