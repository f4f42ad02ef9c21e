//go:build full

package connectors

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// long reports whether the tests of the PostgreSQL source run at their full size, as in `make test-postgres`.
func long() bool { return os.Getenv("HOLDFAST_TEST_POSTGRES_LONG") != "" }

// toast is an expression for a text that is stored out of line.
const toast = "(SELECT string_agg(md5(random()::text || g), '') FROM generate_series(1, 100) g)"

const accountTables = `CREATE SEQUENCE ids; CREATE TABLE accounts (id bigint PRIMARY KEY DEFAULT nextval('ids'), n int NOT NULL DEFAULT 0, notes text);
	CREATE TABLE typed (LIKE accounts INCLUDING INDEXES); CREATE TABLE untyped (LIKE typed INCLUDING ALL); CREATE TABLE log (op text, key jsonb, n int);`

// followRig returns a rig for the Go job of job/follow.go.
func followRig(t *testing.T, c *harness.Cluster, shape string, env ...string) *rig {
	command := harness.Command{Path: harness.Binary(t, harness.ConnectorsOperator), Env: append(env, "FOLLOW="+shape)}
	r := &rig{t: t, shop: &shop{}, command: command, cluster: c, db: postgrestest.StartLogical(t)}
	t.Cleanup(func() {
		if t.Failed() {
			out, _, _ := c.CommandLine().Run("describe", jobName)
			t.Log(out)
		}
	})
	return r
}

func (r *rig) number(sql string) int {
	n, err := strconv.Atoi(r.db.Query(r.t, sql)[0])
	require.NoError(r.t, err)
	return n
}

// awaitCopy waits until EXCEPT finds no difference between the table accounts and a copy.
func (r *rig) awaitCopy(table string) {
	r.t.Helper()
	r.awaitSameRows("accounts", table)
}

func (r *rig) awaitSameRows(original, table string) {
	r.t.Helper()
	const text = "SELECT t::text FROM "
	difference := fmt.Sprintf("SELECT left(d::text, 200) FROM ((%s%s t EXCEPT %[1]s%[3]s t) UNION ALL (%[1]s%[3]s t EXCEPT %[1]s%[2]s t)) d LIMIT 5", text, original, table)
	r.cluster.Until("the table "+table+" to equal its original", func() error {
		if rows := r.db.Query(r.t, difference); len(rows) > 0 {
			return fmt.Errorf("only one of them has %q", rows)
		}
		return nil
	})
}

// pgbench runs a script until the returned function is called, and starts it again whenever the database was killed.
func (r *rig) pgbench(script string, rate int) (stop func()) {
	file := filepath.Join(r.t.TempDir(), "script.sql")
	require.NoError(r.t, os.WriteFile(file, []byte(script), 0o644))
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Hour)
	program := r.db.Program("pgbench")
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-tick {
			cmd := exec.CommandContext(ctx, program, "-n", "-c", "3", "-T", "3600", "-R", fmt.Sprint(rate), "-f", file, r.db.URL())
			cmd.Env = append(os.Environ(), "PGPASSWORD="+postgrestest.Password)
			_ = cmd.Run() // the tests check that it has written
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	r.t.Cleanup(stop)
	return stop
}

// churn updates, deletes, inserts, changes keys and large values, and rolls back. No key is used twice, and each update adds 1 to n.
const churn = `\set kind random(1, 10)
SELECT coalesce(min(id), 0) AS id FROM accounts WHERE id >= (SELECT (random() * last_value)::bigint FROM ids) \gset
BEGIN;
UPDATE accounts SET n = n + 1 WHERE id = :id;
\if :kind = 1
DELETE FROM accounts WHERE id = :id;
\elif :kind = 2
UPDATE accounts SET id = DEFAULT WHERE id = :id;
\elif :kind = 3
UPDATE accounts SET n = n + 1, notes = ` + toast + ` WHERE id = :id;
\elif :kind = 4
INSERT INTO accounts (notes) VALUES (` + toast + `);
\elif :kind = 5
SET LOCAL synchronous_commit = off;
\endif
\if :kind = 6
DELETE FROM accounts WHERE id = :id + 1;
ROLLBACK;
\else
COMMIT;
\endif
`

func TestFollow_CopiesThroughKills(t *testing.T) {
	seed, kills := harness.Seed(), harness.Kills()
	t.Logf("HOLDFAST_TEST_SEED=%d", seed)
	r, random := followRig(t, startCluster(t, 3), "log", "CHUNK_ROWS=10"), rand.New(rand.NewPCG(seed, 1))
	r.db.Query(t, accountTables+fmt.Sprintf("INSERT INTO accounts (notes) SELECT CASE WHEN i %% 4 = 0 THEN %s END FROM generate_series(1, %d) i", toast, 3000+250*kills))
	stop := r.pgbench(churn, 200)
	victims := []struct {
		name string
		kill func()
	}{
		{"a program", func() { r.killProgram(random.IntN(len(r.programs))) }},
		{"the node of the source", r.killReader},
		{"the publisher", func() { r.killPublisher("postgres") }},
		{"the leader", func() { r.cluster.Restart(r.cluster.Leader().Index) }},
		{"the database", func() { r.db.Kill(); r.db.Restart() }},
	}
	var turns, read []int
	for len(turns) < kills {
		turns = append(turns, random.Perm(len(victims))...)
	}
	r.result.table = "log"
	r.deploy()
	for i, turn := range turns[:kills] {
		changes := r.awaitRows(r.awaitRows(0) + 1)
		if i == kills/3 {
			r.rescale(3)
		}
		if i == (kills+1)/2 {
			r.awaitInserts()
		}
		if i == 2*kills/3 {
			r.deploy()
		}
		read = append(read, r.number("SELECT count(*) FROM log WHERE op = 'r'"))
		t.Logf("kill %d, after %d changes, %d of them from the first reading: %s", i+1, changes, read[i], victims[turn].name)
		victims[turn].kill()
	}
	r.awaitInserts()
	stop()
	r.awaitCopy("untyped")
	r.awaitPublished()
	if all := r.number("SELECT count(*) FROM log WHERE op = 'r'"); read[0] == all {
		t.Error("no kill fell into the first reading")
	}
	t.Logf("changes: %s", r.db.Query(t, "SELECT op, count(*) FROM log GROUP BY op ORDER BY op"))
	if kinds := r.number("SELECT count(DISTINCT op) FROM log"); kinds != 4 {
		t.Errorf("the log has %d kinds of changes, want 4", kinds)
	}
	if bad := r.db.Query(t, `SELECT key, array_agg(op || coalesce(n::text, '') ORDER BY n) FROM log GROUP BY key
		HAVING count(*) FILTER (WHERE op IN ('r', 'c')) <> 1 OR count(*) FILTER (WHERE op = 'd') > 1
			OR count(n) <> count(DISTINCT n) OR count(n) <> max(n) - min(n) + 1 LIMIT 5`); len(bad) > 0 {
		t.Errorf("these rows have lost or doubled changes: %q", bad)
	}
}

// awaitInserts waits for further inserts in the log. New rows have the highest keys, so the first reading is then complete.
func (r *rig) awaitInserts() {
	const count = "SELECT count(*) FROM log WHERE op = 'c'"
	want := r.number(count) + 20
	r.cluster.Until("inserts after the first reading", func() error {
		if n := r.number(count); n < want {
			return fmt.Errorf("there are %d, and %d rows have been read", n, r.number("SELECT count(*) FROM log WHERE op = 'r'"))
		}
		return nil
	})
}

// killReader kills the node on which the source's split is read.
func (r *rig) killReader() {
	var node string
	r.cluster.WaitJob(jobName, "the source to run", func(d *holdfastv1.JobDescription) error {
		for _, s := range d.GetSubtasks() {
			if node = s.GetNodeId(); s.GetOperatorUid() == "untyped" && s.GetSplits() > 0 && node != "" {
				return nil
			}
		}
		return errors.New("no subtask has the split")
	})
	r.cluster.Restart(r.cluster.NodeIndex(node))
}

// bookings inserts an account and updates an older one. Each gets a line with its n in the same transaction.
const bookings = `BEGIN;
INSERT INTO accounts DEFAULT VALUES RETURNING id \gset
INSERT INTO lines (account, n) VALUES (:id, 0);
WITH a AS (UPDATE accounts SET n = n + 1 WHERE id = :id / 2 RETURNING id, n) INSERT INTO lines (account, n) TABLE a;
COMMIT;
`

// P10.
func TestFollow_JoinSeesTheTransactionOfEachRow(t *testing.T) {
	r := followRig(t, startCluster(t, 1), "join")
	r.db.Query(t, accountTables+"CREATE TABLE lines (id bigserial PRIMARY KEY, account bigint, n int); CREATE TABLE wide (LIKE lines INCLUDING INDEXES)")
	r.result.table = "wide"
	stop := r.pgbench(bookings, 100)
	r.deploy()
	for _, disturb := range []func(){func() { r.killProgram(0) }, func() { r.rescale(3) }, r.killReader, stop} {
		r.awaitRows(r.awaitRows(0) + 200)
		disturb()
	}
	r.cluster.Until("each line to have its account", func() error {
		if rows := r.db.Query(t, "SELECT l, w FROM lines l LEFT JOIN wide w USING (id) WHERE w.n IS NULL OR w.n < l.n LIMIT 5"); len(rows) > 0 {
			return fmt.Errorf("these lines have found none, or an older one: %q", rows)
		}
		return nil
	})
}

func TestFollow_InEachLanguage(t *testing.T) {
	for language, command := range map[string]func(*testing.T) harness.Command{
		"Go": nil,
		"Python": func(t *testing.T) harness.Command {
			return python(t, filepath.Join(harness.ModuleRoot(t), "clients", "python", "tests", "oncluster", "follow.py"))
		},
		"Java":       func(t *testing.T) harness.Command { return java(t, "io.holdfast.conformance.Follow") },
		"TypeScript": func(t *testing.T) harness.Command { return typescript(t, "follow") },
	} {
		t.Run(language, func(t *testing.T) {
			r := followRig(t, startCluster(t, 1), "both")
			if command != nil {
				r.command = command(t)
			}
			r.db.Query(t, accountTables+"INSERT INTO accounts (notes) SELECT CASE WHEN i > 1 THEN "+toast+" END FROM generate_series(1, 5) i")
			r.db.Query(t, "CREATE TABLE low (LIKE typed INCLUDING ALL)")
			r.start()
			for _, sql := range []string{"", `UPDATE accounts SET n = 1 WHERE id < 3; DELETE FROM accounts WHERE id = 3; UPDATE accounts SET id = 9 WHERE id = 4;
				UPDATE accounts SET notes = NULL WHERE id = 5; INSERT INTO accounts (notes) VALUES ('new')`, "UPDATE accounts SET n = 0 WHERE id = 2"} {
				r.db.Query(t, sql)
				r.awaitCopy("typed")
				r.awaitCopy("untyped")
				r.awaitSameRows("(SELECT * FROM accounts WHERE n = 0)", "low")
			}
		})
	}
}

// Every type that the test with Debezium has arrives unchanged, in the first reading and in a change.
func TestFollow_KeepsEveryType(t *testing.T) {
	r := followRig(t, startCluster(t, 1), "copy")
	cases, err := os.ReadFile(filepath.Join(harness.ModuleRoot(t), "integration", "debezium", "testdata", "types.txt"))
	require.NoError(t, err)
	var columns, inserts []string
	for line := range strings.Lines(string(cases)) {
		if f := strings.Split(strings.TrimSuffix(line, "\n"), " | "); line[0] != '#' && len(f) > 2 {
			column := fmt.Sprint("c", len(columns))
			columns = append(columns, column+" "+f[0])
			for _, literal := range f[2:] {
				inserts = append(inserts, fmt.Sprintf("INSERT INTO accounts (%s) VALUES ($v$%s$v$);", column, literal))
			}
		}
	}
	r.db.Query(t, ownTypes+"CREATE TABLE accounts (id serial PRIMARY KEY, "+strings.Join(columns, ", ")+"); CREATE TABLE untyped (LIKE accounts INCLUDING INDEXES)")
	r.db.Query(t, strings.Join(inserts, ""))
	r.start()
	r.awaitCopy("untyped")
	r.db.Query(t, strings.Join(inserts, ""))
	r.awaitCopy("untyped")
}

const ownTypes = `CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN positive AS int CHECK (value > 0);`

func (r *rig) awaitDescription(want string) {
	r.t.Helper()
	r.cluster.Until("`holdfast describe` to show "+want, func() error {
		if out, _, _ := r.cluster.CommandLine().Run("describe", jobName); !strings.Contains(out, want) {
			return errors.New(out)
		}
		return nil
	})
}

// P4, P5 and P6, as a user meets them.
func TestFollow_LifeOfASlot(t *testing.T) {
	r := followRig(t, startCluster(t, 1), "copy")
	cli := r.cluster.CommandLine()
	r.db.Query(t, accountTables+"INSERT INTO accounts (n) VALUES (1)")
	r.deploy()
	r.awaitCopy("untyped")
	r.awaitDescription("untyped: lag ")
	r.deploy()
	r.db.Query(t, "INSERT INTO accounts (n) VALUES (2)")
	r.awaitCopy("untyped")

	r.db.Query(t, "ALTER TABLE accounts ALTER n TYPE int USING n + 10")
	r.cluster.WaitStatus(jobName, holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	r.awaitDescription("table_rewritten")
	r.awaitDescription(" of WAL")
	cli.Must("resume", jobName, "--accept-gap")
	r.awaitCopy("untyped")

	afterTakeOver := r.number("SELECT pg_current_wal_lsn() - '0/0'")
	r.db.Query(t, "INSERT INTO accounts (n) VALUES (3)")
	r.awaitCopy("untyped")
	await.Until(t, harness.Patience(), "the slot to pass the position of the take-over", func() bool {
		return r.number("SELECT min(confirmed_flush_lsn - '0/0') FROM pg_replication_slots") > afterTakeOver
	})
	if out, errs, _ := cli.Run("rollback", jobName, "--from-take-over"); !strings.Contains(out+errs, "suspended with a gap") {
		t.Errorf("going back to older state printed %q, want an announcement of the gap", out+errs)
	}
	r.release--
	r.start()
	r.awaitDescription("slot_ahead")

	cli.Must("cancel", jobName)
	if !slices.ContainsFunc(slices.Collect(maps.Keys(r.cluster.Metrics(0))), func(name string) bool { return strings.Contains(name, "source_slot_retained_bytes") }) {
		t.Error("the slot of a job whose state is kept has no metric")
	}
	cli.Must("cancel", jobName, "--purge")
	await.Until(t, harness.Patience(), "the slot and the publication to be dropped", func() bool {
		return r.number("SELECT (SELECT count(*) FROM pg_replication_slots) + (SELECT count(*) FROM pg_publication)") == 0
	})
}

func TestFollow_Refusals(t *testing.T) {
	r := followRig(t, startCluster(t, 1), "copy")
	r.db.Query(t, accountTables+"DROP TABLE accounts")
	for shape, want := range map[string]string{
		"copy": `has no table "accounts"`, "window": "would count the updates and deletes", "rebalance": "an older change of a row could overwrite",
		"sum": "would count each update",
	} {
		r.command.Env = []string{"FOLLOW=" + shape}
		r.release++
		program := r.start()
		if status := program.WaitExit(t); status == 0 || !strings.Contains(program.Log(), want) {
			t.Errorf("the job %s ended with the status %d and this output, want an error with %q:\n%s", shape, status, want, program.Log())
		}
	}
}

// P5: for five minutes, the followed table is quiet and another one is busy.
func TestFollow_RetainedLogStaysLevel(t *testing.T) {
	r := followRig(t, startCluster(t, 1), "copy")
	r.db.Query(t, accountTables+"INSERT INTO accounts (n) VALUES (1); CREATE TABLE busy (notes text)")
	r.start()
	r.awaitCopy("untyped")
	began := r.db.Query(t, "SELECT pg_current_wal_lsn()")[0]
	r.pgbench("INSERT INTO busy SELECT "+toast+" FROM generate_series(1, 10)", 30)
	var retained []int
	for tick := time.Tick(10 * time.Second); len(retained) < 30; <-tick {
		retained = append(retained, r.number("SELECT ((pg_current_wal_lsn() - restart_lsn) / 1048576)::int FROM pg_replication_slots"))
	}
	written := r.number("SELECT ((pg_current_wal_lsn() - '" + began + "') / 1048576)::int")
	t.Logf("%d MiB were written; the slot retained %v", written, retained)
	if written < 100 || slices.Max(retained) > written/4 {
		t.Error("the retained log has not stayed level")
	}
}

// P2: memory does not grow with a transaction.
func TestFollow_LargeTransactionOnASmallNode(t *testing.T) {
	rows := 200_000
	if long() {
		rows = 5_000_000
	}
	c := harness.Processes(t, harness.Options{Size: 1, DataLimit: 512 << 20, Env: []string{"HOLDFAST_SECRET_PG=" + postgrestest.Password}})
	r := followRig(t, c, "copy")
	r.db.Query(t, accountTables+"INSERT INTO accounts (n) VALUES (1)")
	r.start()
	r.awaitCopy("untyped")
	r.db.Query(t, fmt.Sprintf("INSERT INTO accounts (n, notes) SELECT i, md5(i::text) FROM generate_series(1, %d) i", rows))
	for last := 0; last <= rows; {
		before := last
		c.Until("the copy to grow", func() error {
			if last = r.number("SELECT max(id) FROM untyped"); last == before {
				return fmt.Errorf("it ends at %d", last)
			}
			return nil
		})
		c.WaitCheckpoint(jobName, c.Completed(jobName))
	}
	const digest = "SELECT count(*), sum(hashtext(t::text)) FROM %s t"
	if got, want := r.db.Query(t, fmt.Sprintf(digest, "untyped")), r.db.Query(t, fmt.Sprintf(digest, "accounts")); !slices.Equal(got, want) {
		t.Errorf("the copy has the count and digest %s, want %s", got, want)
	}
	c.Unharmed(jobName)
}
