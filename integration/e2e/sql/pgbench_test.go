//go:build full

package sql

import (
	"context"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const balanceScript = `CREATE MATERIALIZED VIEW balance AS SELECT a.total - b.total AS difference, a.total
FROM (SELECT sum(abalance) AS total FROM pgbench_accounts) a, (SELECT sum(bbalance) AS total FROM pgbench_branches) b;
CREATE MATERIALIZED VIEW tellers AS SELECT tid, tbalance - coalesce(sum(delta), 0) AS difference
FROM pgbench_tellers LEFT JOIN pgbench_history USING (tid) GROUP BY tid, tbalance`

// watchBalance notes the views at each commit, including the first.
const watchBalance = `CREATE TABLE seen (difference numeric, total numeric, tellers numeric);
CREATE TABLE holdfast_positions (job text, source text, lsn pg_lsn, committed_at timestamptz NOT NULL, PRIMARY KEY (job, source));
CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ` + seeBalance + `; RETURN NULL; END $$;
CREATE TRIGGER see AFTER INSERT OR UPDATE ON holdfast_positions FOR EACH ROW EXECUTE FUNCTION see()`

const seeBalance = "INSERT INTO seen SELECT (SELECT difference FROM balance), (SELECT total FROM balance), sum(abs(difference)) FROM tellers"

func (r *rig) pgbench(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, r.db.Program("pgbench"), append(args, r.db.URL())...)
	cmd.Env = append(os.Environ(), "PGPASSWORD="+postgrestest.Password)
	return cmd.Run()
}

func TestPgbench_DifferenceIsAlwaysZero(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	require.NoError(t, r.pgbench(t.Context(), "--initialize"))
	r.db.Query(t, watchBalance+"; ALTER TABLE pgbench_history REPLICA IDENTITY FULL")
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-tick {
			_ = r.pgbench(ctx, "--no-vacuum", "--client=3", "--time=3600", "--rate=150") // it ends when the database is killed
		}
	})
	r.submit("balance", balanceScript)
	r.awaitCurrent("the start")
	r.repeat(20*time.Millisecond, func() string { return seeBalance })
	const totals = "SELECT count(DISTINCT total) FROM seen"
	for _, f := range r.kills() {
		f.cause()
		r.awaitCurrent(f.name)
		r.await("further totals", "SELECT ("+totals+") > 1 + "+r.db.Query(t, totals)[0])
	}
	cancel()
	r.await("the last total", "SELECT total = (SELECT sum(abalance) FROM pgbench_accounts) FROM balance")
	if wrong := r.db.Query(t, "SELECT DISTINCT * FROM seen WHERE (difference, tellers) IS DISTINCT FROM (0, 0) LIMIT 5"); len(wrong) > 0 {
		t.Errorf("the views have shown these differences, totals and differences of tellers: %q", wrong)
	}
	t.Log("looks and different totals:", r.db.Query(t, "SELECT count(*), count(DISTINCT total) FROM seen"))
}
