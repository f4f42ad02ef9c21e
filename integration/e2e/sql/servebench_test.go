//go:build full

package sql

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

var servedViews = flag.Int("sql.views", 12, "how many views are served under pgbench")

// bankQueries take a number. The first fails while a divisor is 0.
var bankQueries = []string{
	"SELECT tid, tbalance / n + %d AS share FROM pgbench_tellers, divisors",
	"SELECT aid %% (7 + %d) AS bucket, sum(abalance), count(*) FROM pgbench_accounts GROUP BY 1",
	"SELECT tid, sum(delta), max(mtime) FROM pgbench_history WHERE delta > %d GROUP BY 1",
	"SELECT aid, abalance FROM pgbench_accounts WHERE abalance > 4000 + %d",
	"SELECT tid, bbalance - tbalance + %d AS rest FROM pgbench_tellers JOIN pgbench_branches USING (bid)",
	"SELECT aid, abalance FROM pgbench_accounts WHERE abalance <> 0 ORDER BY abalance DESC, aid LIMIT 5 + %d",
	"SELECT tid, to_tsvector('simple', (tbalance + %d)::text) FROM pgbench_tellers",
}

const bankInvariant = `DO $$ BEGIN ASSERT (SELECT total FROM accounts) = (SELECT total FROM branches), 'two healthy views disagree'; END $$`

// bank is a served database under pgbench.
type bank struct {
	*rig
	views served
	// `connections` has how many Holdfast had at each look, and `seconds` how long each probe took to reach a healthy view.
	connections, seconds []float64
	stop                 func()
}

func newBank(t testing.TB, nodes int) *bank {
	b := &bank{rig: newRigWith(t, harness.Options{Size: nodes})}
	require.NoError(t, b.pgbench(t.Context(), "--initialize"))
	b.run("CREATE TABLE divisors (n int PRIMARY KEY); INSERT INTO divisors VALUES (1); CREATE TABLE probes (id serial PRIMARY KEY)")
	b.serve()
	b.views = served{
		"accounts": "SELECT sum(abalance) AS total FROM pgbench_accounts",
		"branches": "SELECT sum(bbalance) AS total FROM pgbench_branches",
		"probed":   "SELECT count(*) FROM probes",
		"recursed": "WITH RECURSIVE n (i) AS (SELECT max(tbalance) % 9 FROM pgbench_tellers UNION SELECT i - 1 FROM n WHERE i > 0) TABLE n",
	}
	b.declare(b.views)
	b.readOwnWrites(b.views)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = b.pgbench(ctx, "--no-vacuum", "--time=3600", "--rate=100") }) // it is killed
	running.Go(func() { b.observe(ctx) })
	b.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(b.stop)
	return b
}

func (b *bank) observe(ctx context.Context) {
	const look = bankInvariant + `; INSERT INTO probes DEFAULT VALUES;
		SELECT concat((TABLE probed), ' ', (SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'holdfast%'))`
	s := session{db: b.db}
	defer s.close()
	var sent []time.Time
	for ticks := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-ticks {
		sent = append(sent, time.Now())
		text, err := s.query(context.WithoutCancel(ctx), look)
		var counted, connections int
		if _, unread := fmt.Sscan(text, &counted, &connections); unread != nil {
			b.t.Error(err)
			return
		}
		b.connections = append(b.connections, float64(connections))
		for len(b.seconds) < counted {
			b.seconds = append(b.seconds, time.Since(sent[len(b.seconds)]).Seconds())
		}
	}
}

// migrate creates views one by one, until there are `count`. Of each ten, one is changed and one dropped, and one breaks others for a while.
func (b *bank) migrate(count int, after func(step int)) {
	for i := 0; len(b.views) < count; i++ {
		name := fmt.Sprint("v", i)
		b.views[name] = fmt.Sprintf(bankQueries[i%len(bankQueries)], i)
		b.declare(served{name: b.views[name]})
		b.run("SELECT holdfast.wait('%s', '3 min')", name)
		switch i % 10 {
		case 1:
			b.run("UPDATE divisors SET n = 0")
			b.awaitView("v0", "failed", "division by zero")
			b.run("SELECT holdfast.wait('accounts', '3 min')")
			b.run("UPDATE divisors SET n = 1")
		case 3:
			b.views[name] = fmt.Sprintf(bankQueries[i%len(bankQueries)], i+1)
			b.run("SELECT holdfast.create_view('%s', $$%s$$, replace => true)", name, b.views[name])
		case 5:
			b.run("SELECT holdfast.drop_view('%s')", name)
			delete(b.views, name)
		}
		after(i)
	}
	b.stop()
	b.await("the end of pgbench", "SELECT NOT EXISTS (SELECT FROM pg_stat_activity WHERE application_name = 'pgbench')")
	for name, query := range b.views {
		b.await(name, equal("TABLE "+name, query))
	}
	b.returns("1", "SELECT count(*) FROM pg_replication_slots")
}

func TestServe_ViewsComeAndGoUnderPgbenchThroughKills(t *testing.T) {
	t.Parallel()
	b := newBank(t, 3)
	b.migrate(*servedViews, func(step int) {
		if step%20 == 3 {
			b.cluster.Restart(b.cluster.Leader().Index)
		}
	})
	if usual := quantile(b.connections, 0.5); usual > 6 {
		t.Errorf("the job keeps %.0f connections", usual)
	}
	t.Logf("%d reads, and at most %.0f connections", len(b.connections), slices.Max(b.connections))
}

// BenchmarkServe measures one node while views are created, and then while nothing happens.
func BenchmarkServe(t *testing.B) {
	const idleTime = 2 * time.Minute
	b := newBank(t, 1)
	b.migrate(*servedViews, func(int) {})
	t.ReportMetric(quantile(b.seconds, 0.5), "s-median")
	t.ReportMetric(quantile(b.seconds, 0.99), "s-p99")
	t.ReportMetric(quantile(b.seconds, 1), "s-max")
	t.ReportMetric(quantile(b.connections, 0.5), "connections-median")
	t.ReportMetric(quantile(b.connections, 1), "connections-max")

	// Autovacuum would otherwise clean up after the load meanwhile, and then after ANALYZE. Statistics take ten seconds to arrive.
	for _, statement := range []string{"VACUUM ANALYZE", "VACUUM ANALYZE", "VACUUM"} {
		<-time.After(11 * time.Second)
		b.db.Query(t, "RESET ROLE; "+statement)
	}
	b.db.Query(t, "RESET ROLE; CHECKPOINT")
	used := processorTime(t, []int{b.cluster.Pid(0), b.db.Pid()}, func() { <-time.After(idleTime) })
	t.ReportMetric(100*used.Seconds()/idleTime.Seconds(), "idle-percent")
}

// BenchmarkServeLog measures the WAL of idle views from one checkpoint of PostgreSQL to the next. It first lets autovacuum finish.
func BenchmarkServeLog(t *testing.B) {
	const settleTime, checkpointTime = 4 * time.Minute, 5 * time.Minute
	b := newBank(t, 1)
	b.stop()
	var migration strings.Builder
	for i := len(b.views); i < *servedViews; i++ {
		fmt.Fprintf(&migration, "SELECT holdfast.create_view('v%d', $$%s$$);", i, fmt.Sprintf(bankQueries[i%len(bankQueries)], i))
	}
	b.run("%s", migration.String())
	b.await("all views", "SELECT bool_and(state = 'current') FROM holdfast.views")
	<-time.After(settleTime)
	b.db.Query(t, "RESET ROLE; CHECKPOINT") // the first change of each page after it is logged whole
	from := b.run("SELECT pg_current_wal_insert_lsn()")
	<-time.After(checkpointTime)
	written, err := strconv.ParseFloat(b.run("SELECT pg_current_wal_insert_lsn() - '%s'", from), 64)
	require.NoError(t, err)
	t.ReportMetric(written/1e6/checkpointTime.Hours(), "idle-MB-hourly")
}
