//go:build full

package sql

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const (
	sales       = "CREATE TABLE sales (id int PRIMARY KEY, shop int NOT NULL, cents int); INSERT INTO sales VALUES (1, 1, 10), (2, 1, 20), (3, 2, 50)"
	salesQuery  = "SELECT shop, sum(100 / cents) AS n FROM sales GROUP BY 1"
	salesScript = "CREATE MATERIALIZED VIEW totals AS " + salesQuery
	leftovers   = "SELECT slot_name::text FROM pg_replication_slots UNION ALL SELECT pubname FROM pg_publication"
)

// equal returns a query that is true if two queries have the same rows.
func equal(a, b string) string {
	return fmt.Sprintf("SELECT NOT EXISTS (((%s) EXCEPT ALL (%s)) UNION ALL ((%[2]s) EXCEPT ALL (%[1]s)))", a, b)
}

// change runs statements, and waits until the view `totals` has them.
func (r *rig) change(statements string) {
	r.t.Helper()
	r.db.Query(r.t, statements)
	r.await("the view after "+statements, equal("TABLE totals", salesQuery))
}

func (r *rig) refuses(want string, args ...string) {
	r.t.Helper()
	if _, errs, code := r.cluster.CommandLine().Run(args...); code == 0 || !strings.Contains(errs, want) {
		r.t.Fatalf("holdfast %s ends with %d and %q, want a refusal with %q", args[0], code, errs, want)
	}
}

func expectNothingLeft(t *testing.T, db *postgrestest.Server) {
	t.Helper()
	if left := db.Query(t, leftovers); len(left) > 0 {
		t.Fatalf("the database still has %q", left)
	}
}

func TestLife_OfAView(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, sales+"; CREATE VIEW all_sales AS TABLE sales")
	script := strings.Replace(salesScript, "FROM sales", "FROM all_sales", 1)
	r.refuses(`did you mean "cents"`, r.command("totals", strings.Replace(script, "cents", "cent", 1))...)
	r.refuses("execution.checkpointing.interval", r.command("totals", script, "--set", "execution.checkpointing.intervall=1s")...)
	expectNothingLeft(t, r.db)
	r.submit("totals", script)
	r.change("SELECT")

	r.db.Query(t, "UPDATE sales SET cents = 0 WHERE id = 1")
	r.awaitDescribed("totals", "division by zero")
	if _, metrics, _ := r.cluster.HTTP(0, "/metrics"); !strings.Contains(metrics, `holdfast_stateserver_output_held{cause="error",job_name="totals"`) {
		t.Error("no metric shows the hold")
	}
	r.refuses("--rebuild", r.command("totals", script+" HAVING count(*) > 1")...)
	r.refuses("one subtask", "rescale", "totals", "gate-1", "-p", "2")
	if _, err := r.cluster.Submit(r.cluster.MustDescribe("totals").Spec, "other"); err == nil || !strings.Contains(err.Error(), "only the nodes can plan") {
		t.Errorf("a client's own plan gets %v", err)
	}

	// Planning again would now give another plan.
	r.db.Query(t, "ALTER TABLE sales ALTER cents SET NOT NULL")
	for i, parallelism := range []string{"2", "3"} {
		r.submit("totals", script, "-p", parallelism)
		r.awaitDescribed("totals", "aggregate-1 "+parallelism)
		r.change(fmt.Sprintf("UPDATE sales SET cents = %d WHERE id = 1", i+1))
	}

	old := r.cluster.Savepoint("totals", r.cluster.CheckpointDir("savepoints"))
	r.change("INSERT INTO sales VALUES (4, 3, 1)")
	newest := r.cluster.StopWithSavepoint("totals", r.cluster.CheckpointDir("savepoints"), false)
	r.submit("totals", script, "--from-savepoint", newest, "-p", "1", "--set", "state.backend.type=filesystem")
	r.change("DELETE FROM sales WHERE id = 3")

	require.NoError(t, r.cluster.Cancel("totals"))
	r.db.Query(t, "DELETE FROM sales WHERE id = 4")
	r.submit("totals", script, "--from-savepoint", old)
	r.change("SELECT")
	r.submit("totals", salesScript, "--rebuild")
	r.change("INSERT INTO sales VALUES (5, 4, 2)")

	r.submit("totals", "DROP MATERIALIZED VIEW totals")
	expectNothingLeft(t, r.db)
	r.await("the table to be gone", "SELECT to_regclass('totals') IS NULL")
}

func TestLife_AReplacedViewIsPlannedAgain(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	// The text of the constants depends on a session's settings.
	const views = `CREATE OR REPLACE VIEW inner_sales AS TABLE sales;
		CREATE OR REPLACE VIEW "All sales" AS SELECT *, interval '1 day' AS i, timestamptz '2026-01-02 03:04+05' AS t, 'a\b' AS s FROM inner_sales`
	r.db.Query(t, sales+"; "+views)
	script := strings.Replace(salesScript, "FROM sales", `FROM "All sales"`, 1)
	r.submit("totals", script)
	r.change(views + "; UPDATE sales SET cents = 5 WHERE id = 1")

	r.db.Query(t, `DROP VIEW "All sales"`)
	r.awaitDescribed("totals", "has no view")
	r.change(views + "; UPDATE sales SET cents = 4 WHERE id = 1")

	r.db.Query(t, "CREATE OR REPLACE VIEW inner_sales AS SELECT * FROM sales WHERE shop = 2")
	r.await("the rows of the new definition", equal("SELECT shop, n FROM totals", "VALUES (2, 2)"))
}

// terminal is a user who runs commands with --local.
type terminal struct {
	t   *testing.T
	db  *postgrestest.Server
	dir string
}

type running struct {
	*harness.Process
	t   *testing.T
	log string
}

func (u terminal) start(script string, flags ...string) running {
	args := append([]string{"sql", "--local", "--database", u.db.URL(), "-c", script}, flags...)
	return u.spawn([]string{"PGPASSFILE=pgpass", "XDG_CONFIG_HOME=" + u.dir}, args...)
}

func (u terminal) spawn(env []string, args ...string) running {
	log, err := os.CreateTemp(u.dir, "log")
	require.NoError(u.t, err)
	defer log.Close()
	p, err := harness.Spawn(harness.Command{Path: harness.Binary(u.t, "holdfast"), Args: args, Env: env, Dir: u.dir, Stdout: log, Stderr: log})
	require.NoError(u.t, err)
	u.t.Cleanup(p.Kill)
	return running{p, u.t, log.Name()}
}

func (p running) prints(want string) running {
	p.t.Helper()
	harness.Until(p.t, "the output "+want, func() error {
		if out, _ := os.ReadFile(p.log); !strings.Contains(string(out), want) {
			return errors.New(string(out))
		}
		return nil
	})
	return p
}

func (p running) interrupt() running {
	require.NoError(p.t, p.Signal(syscall.SIGINT))
	<-p.prints("interrupted").Done()
	return p
}

func TestLocal_ContinuesAndCleansUp(t *testing.T) {
	t.Parallel()
	harness.RequireEnv(t, harness.EnvBin)
	u := terminal{t, postgrestest.StartLogical(t), t.TempDir()}
	require.NoError(t, os.WriteFile(filepath.Join(u.dir, "pgpass"), []byte("*:*:*:app:"+postgrestest.Password), 0o600))
	u.db.Query(t, sales)
	u.start(salesScript).prints("the results are current").Kill()
	u.db.Query(t, "DELETE FROM sales WHERE id = 3")
	again := u.start(salesScript)
	await.Until(t, harness.Patience(), "the delete", func() bool { return u.db.Query(t, equal("TABLE totals", salesQuery))[0] == "t" })
	u.start(salesScript).prints("interrupt it first")
	again.interrupt().prints("replication slot")
	<-u.start("DROP MATERIALIZED VIEW totals").prints("dropped public.totals").Done()
	expectNothingLeft(t, u.db)

	u.start(salesQuery).prints("+    1 | 15").Kill()
	watching := u.start(salesQuery, "-o", "json").prints(`{"shop":1,"n":15,"_holdfast_weight":1}`)
	u.db.Query(t, "UPDATE sales SET cents = NULL")
	watching.prints(`{"shop":1,"n":15,"_holdfast_weight":-1}` + "\n" + `{"shop":1,"n":null,"_holdfast_weight":1}`).interrupt()
	expectNothingLeft(t, u.db)
	if left, _ := filepath.Glob(filepath.Join(u.dir, ".holdfast", "*", "*")); len(left) > 0 {
		t.Errorf("private nodes have left %q", left)
	}
}

func TestNoKey_TheTableGetsAnIdentity(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, strings.Replace(sales, "PRIMARY KEY", "", 1)+"; CREATE TABLE mute (n int); ALTER TABLE mute REPLICA IDENTITY NOTHING")
	r.refuses("has no primary key", r.command("bare", salesQuery)...)
	r.refuses("has no primary key", r.command("totals", "CREATE MATERIALIZED VIEW totals WITH (mode = 'incremental') AS SELECT * FROM sales, mute")...)
	r.cluster.CommandLine().Must(r.command("totals", "EXPLAIN "+salesScript)...)
	r.await("an open transaction", "BEGIN; SELECT true FROM sales")
	r.refuses("lock timeout", r.command("totals", salesScript)...)
	r.await("the table as it was", "COMMIT; SELECT relreplident = 'd' FROM pg_class WHERE relname = 'sales'")
	expectNothingLeft(t, r.db)

	if _, errs, code := r.cluster.CommandLine().Run(r.command("totals", salesScript)...); code != 0 || !strings.Contains(errs, "REPLICA IDENTITY FULL") {
		t.Fatalf("the submission ends with %d and %q, want a warning", code, errs)
	}
	r.change("INSERT INTO sales TABLE sales")
	r.change("UPDATE sales SET shop = 3 WHERE id = 2; DELETE FROM sales WHERE ctid = '(0,1)'")
}

func TestLife_AUserWhoOwnsNoTableNamesAPublication(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, "RESET ROLE; "+sales+"; GRANT SELECT ON sales TO app; CREATE PUBLICATION shared FOR TABLE sales")
	r.refuses("publication.name", r.command("totals", salesScript)...)

	server := fmt.Sprintf(`CREATE SERVER shop FOREIGN DATA WRAPPER postgres
		OPTIONS (url '%s', password '${env:HOLDFAST_SECRET_PG}', "publication.name" 'shared');
		IMPORT FOREIGN SCHEMA public FROM SERVER shop INTO shop;`, r.db.URL())
	r.cluster.CommandLine().Must(r.command("totals", server+strings.Replace(salesScript, "sales", "shop.sales", 1))...)
	r.change("RESET ROLE; INSERT INTO sales VALUES (4, 2, 25)")
	r.change("RESET ROLE; DELETE FROM sales WHERE id = 1")
}
