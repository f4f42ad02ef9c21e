//go:build full

package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const stackedTables = `CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)`

func newStackedRig(t *testing.T) *rig {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, stackedTables)
	return r
}

// expectOwnWrite follows the manual's recipe for reading a write to `t` from the view of the job `top`.
func (r *rig) expectOwnWrite(meanwhile func(end string)) {
	r.t.Helper()
	want := r.db.Query(r.t, "UPDATE t SET n = n + 1 RETURNING n")[0]
	end := r.db.Query(r.t, "SELECT pg_current_wal_lsn()")[0]
	meanwhile(end)
	r.await("the position of top", fmt.Sprintf("SELECT bool_and(lsn >= '%s') FROM holdfast_positions WHERE job = 'top'", end))
	if got := r.db.Query(r.t, "SELECT n FROM top")[0]; got != want {
		r.t.Fatalf("the position has passed the write of %s, but the view has %s", want, got)
	}
}

// expectPositionToWait locks the table `base` until the job `top` has read the log beyond a write.
func (r *rig) expectPositionToWait() {
	r.t.Helper()
	holder := session{db: r.db}
	defer holder.close()
	_, err := holder.query(r.t.Context(), "BEGIN; LOCK base IN SHARE MODE")
	require.NoError(r.t, err)
	r.expectOwnWrite(func(end string) {
		r.await("top to read the write", fmt.Sprintf("SELECT read_lsn >= '%s' FROM holdfast_positions WHERE job = 'top'", end))
		if r.db.Query(r.t, fmt.Sprintf("SELECT lsn < '%s' FROM holdfast_positions WHERE job = 'top'", end))[0] != "t" {
			r.t.Error("the position of top has passed a write that base lacks")
		}
		holder.close()
	})
}

// serverAt declares the schema `far`, which has the tables of a database.
func serverAt(url string) string {
	return fmt.Sprintf(`CREATE SERVER other FOREIGN DATA WRAPPER postgres OPTIONS (url '%s', password '${env:HOLDFAST_SECRET_PG}');
		IMPORT FOREIGN SCHEMA public FROM SERVER other INTO far;`, url)
}

func TestStacked_PositionWaitsForUpstream(t *testing.T) {
	r := newStackedRig(t)
	// This is the table of release 0.4.0.
	r.db.Query(t, "CREATE TABLE holdfast_positions (job text, source text, lsn pg_lsn, committed_at timestamptz NOT NULL, PRIMARY KEY (job, source))")
	r.submit("base", serverAt(strings.Replace(r.db.URL(), "127.0.0.1", "localhost", 1))+"CREATE MATERIALIZED VIEW base AS TABLE far.t")
	r.awaitCurrent("the first job")
	r.submit("top", "CREATE MATERIALIZED VIEW top AS TABLE base")
	for range 3 {
		r.expectOwnWrite(func(string) {})
	}
	r.expectPositionToWait()
	r.cluster.CommandLine().Must("sql", "verify", "top")
	r.cluster.CommandLine().Must("sql", "--remove", "--name", "base")
	r.jobs = []string{"top"}
	r.awaitCurrent("the removal of the upstream job")
}

func TestStacked_CyclesAndOtherServersDoNotStall(t *testing.T) {
	r := newStackedRig(t)
	other := postgrestest.StartLogical(t)
	other.Query(t, stackedTables)
	r.db.Query(t, "CREATE TABLE back (id int PRIMARY KEY, n int); CREATE TABLE filler AS SELECT generate_series(1, 50000)") // this log is ahead of the other
	r.submit("imported", serverAt(other.URL())+"CREATE MATERIALIZED VIEW imported AS TABLE far.t")
	r.submit("base", "CREATE MATERIALIZED VIEW base AS TABLE t; CREATE MATERIALIZED VIEW echo AS TABLE back")
	r.await("both jobs", "SELECT count(*) = 2 FROM holdfast_positions")
	r.submit("top", "CREATE MATERIALIZED VIEW top AS TABLE base; INSERT INTO back TABLE imported")
	r.await("the cycle", "SELECT string_agg(job || follows::text, ' ' ORDER BY job) = 'base{top} top{base,imported}' FROM holdfast_positions")
	r.expectPositionToWait()
	r.jobs = r.jobs[1:]
	r.awaitCurrent("a write")
}

func TestStacked_PositionWaitsForServedViews(t *testing.T) {
	r := newStackedRig(t)
	r.cluster.CommandLine().Must("sql", "serve", "--database", r.db.URL(), "--password", "${env:HOLDFAST_SECRET_PG}",
		"--set", "execution.checkpointing.dir="+r.cluster.CheckpointDir("serve"))
	r.db.Query(t, "SELECT holdfast.create_view('base', 'TABLE t'); SELECT holdfast.create_view('middle', 'TABLE base', mode => 'recomputed')")
	r.db.Query(t, "SELECT holdfast.wait('middle')")
	r.submit("top", "CREATE MATERIALIZED VIEW top AS TABLE middle")
	r.repeat(0, func() string { return "SELECT holdfast.wait('middle')" }) // an idle served job would move only once a minute
	r.expectOwnWrite(func(string) {})
	r.expectPositionToWait()
}
