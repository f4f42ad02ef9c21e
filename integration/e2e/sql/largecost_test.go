//go:build full

package sql

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/machine"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const largeRounds = 3

var largeServer = []string{
	"wal_level=logical", "fsync=on", "shared_buffers=2GB", "work_mem=64MB", "max_wal_size=8GB", "autovacuum=off", "jit=off", "timezone=UTC",
}

// localNode is what `holdfast sql --local` starts.
var localNode = harness.Options{Size: 1, Flags: []string{"--state-cache-size", "512 mb"}}

// BenchmarkLargeView measures what views of large tables cost on one node, by turns with materialized views and, if the server has it, pg_ivm.
// Each turn gets a new copy of the database. CPU includes the database.
func BenchmarkLargeView(b *testing.B) {
	total, wide := largeViews[0], largeViews[1]
	b.Run("small", func(b *testing.B) { timeByTurns(b, *largeOrders/10, total) })
	b.Run("ten", func(b *testing.B) { timeByTurns(b, *largeOrders/10, tenViews()...) })
	b.Run("total", func(b *testing.B) { timeByTurns(b, *largeOrders, total) })
	b.Run("wide", func(b *testing.B) { timeByTurns(b, *largeOrders/2, wide) })
}

// tenViews returns `total`, and nine other groupings of the same join.
func tenViews() []largeView {
	views := []largeView{largeViews[0]}
	for i, key := range []string{
		"o.at::date", "date_trunc('month', o.at)", "extract(hour FROM o.at)", "o.cents / 100", "o.cents > 5000",
		"left(c.name, 11)", "length(c.name)", "lower(c.country)", "c.country = 'C1'",
	} {
		query := fmt.Sprintf("SELECT %s AS k, count(*) AS n, sum(o.cents) AS cents %s GROUP BY 1", key, joinedOrders)
		views = append(views, largeView{fmt.Sprint("total_", i), "k", "k, n, cents", query})
	}
	return views
}

// filledDatabase returns a stopped server with orders. It writes no WAL for them.
func filledDatabase(b *testing.B, orders int) (db *postgrestest.Server, hasPeer bool) {
	db = postgrestest.StartLogical(b, "wal_level=minimal", "max_wal_senders=0", "maintenance_work_mem=2GB")
	r := &rig{t: b, db: db, session: session{db: db}}
	r.fillOrders(orders)
	hasPeer = r.must("SELECT name FROM pg_available_extensions WHERE name = 'pg_ivm'") != ""
	r.session.close()
	db.ShutDown(b, func() {})
	return db, hasPeer
}

func timeByTurns(b *testing.B, orders int, views ...largeView) {
	filled, hasPeer := filledDatabase(b, orders)
	systems := []string{"refresh", "holdfast"}
	if hasPeer {
		systems = append(systems, "pg_ivm")
	}
	for round := range largeRounds {
		for _, system := range systems {
			b.Run(fmt.Sprintf("round%d/%s", round+1, system), func(b *testing.B) {
				r := newRigOn(b, localNode, postgrestest.StartCopy(b, filled.DataDir(), largeServer...))
				b.ReportMetric(float64(orders), "orders")
				r.timeTurn(b, system, orders, views)
			})
		}
	}
}

func (r *rig) timeTurn(b *testing.B, system string, orders int, views []largeView) {
	const writers, each = 4, 2500
	r.timeStep(b, "first", func() { r.createViews(system, views) })
	r.timeWriters(b, orders, writers, each)
	r.timeStep(b, "tenth", func() { r.must(updateTenth) })
	if system == "holdfast" {
		r.reportNode(b)
	}
	for i := 0; i < len(views) && system != "refresh"; i++ {
		r.checkDigest(views[i])
	}
}

// BenchmarkSmallNode builds `total` on a node of 1 GiB, kills that node halfway, and then writes 500 transactions a second for a minute.
func BenchmarkSmallNode(b *testing.B) {
	const rate, writers, seconds = 500, 4, 60
	orders := 5 * *largeOrders
	db, _ := filledDatabase(b, orders)
	db.Restart(slices.Concat(largeServer, []string{"max_wal_senders=10"})...)
	r := newRigOn(b, harness.Options{Size: 1, DataLimit: 1 << 30}, db)
	began := time.Now()
	r.submit("large", scriptOf(largeViews[0]), defaults...)
	r.awaitJoined(orders / 2)
	b.Logf("killed after %.0f s", time.Since(began).Seconds())
	r.killNode(sourceNode)
	r.awaitCurrent("the snapshot")
	b.ReportMetric(time.Since(began).Seconds(), "first-s")
	b.ReportMetric(float64(orders), "orders")
	r.timeWriters(b, orders, writers, rate*seconds/writers, "--rate", fmt.Sprint(rate))
	r.reportNode(b)
	r.checkDigest(largeViews[0])
}

// createViews includes one later change.
func (r *rig) createViews(system string, views []largeView) {
	if system == "holdfast" {
		r.submit("large", scriptOf(views...), defaults...)
		r.awaitCurrent("the snapshot")
	}
	for _, v := range views {
		switch system {
		case "refresh":
			r.must(fmt.Sprintf("%s CREATE UNIQUE INDEX ON %s (%s)", scriptOf(v), v.name, v.key))
		case "pg_ivm":
			r.db.Query(r.t, "RESET ROLE; CREATE EXTENSION IF NOT EXISTS pg_ivm")
			r.must(fmt.Sprintf("SELECT pgivm.create_immv('%s', $$%s$$)", v.name, v.query))
		}
	}
	r.must("UPDATE orders SET cents = cents + 1 WHERE id = md5('1')::uuid")
}

// timeStep reports the time and the CPU time until the views have the changes of `work`, and how long after `work` that is.
func (r *rig) timeStep(b *testing.B, name string, work func()) {
	began := time.Now()
	var wrote time.Time
	var database time.Duration
	node := processorTime(b, []int{r.cluster.Pid(0)}, func() {
		database = processorTime(b, []int{r.db.Pid()}, func() {
			work()
			wrote = time.Now()
			r.awaitCurrent(name)
		})
	})
	if len(r.jobs) == 0 {
		node = 0
	}
	b.ReportMetric((node + database).Seconds(), name+"-cpu-s")
	b.ReportMetric(database.Seconds(), name+"-database-s")
	b.ReportMetric(time.Since(began).Seconds(), name+"-s")
	b.ReportMetric(time.Since(wrote).Seconds(), name+"-lag-s")
}

// timeWriters lets sessions of pgbench update single orders.
func (r *rig) timeWriters(b *testing.B, orders, writers, each int, flags ...string) {
	script := filepath.Join(b.TempDir(), "write.sql")
	update := fmt.Appendf(nil, "\\set o random(1, %d)\nUPDATE orders SET cents = cents + 1 WHERE id = md5((:o)::text)::uuid;\n", orders)
	require.NoError(b, os.WriteFile(script, update, 0o600))
	r.timeStep(b, "writes", func() {
		began := time.Now()
		require.NoError(b, r.pgbench(b.Context(), append(flags, "-n", "-c", fmt.Sprint(writers), "-t", fmt.Sprint(each), "-f", script)...))
		b.ReportMetric(float64(writers*each)/time.Since(began).Seconds(), "writes/s")
	})
}

func (r *rig) reportNode(b *testing.B) {
	b.ReportMetric(float64(machine.PeakMemory(r.cluster.Pid(0))>>20), "peak-MiB")
	b.ReportMetric(float64(diskBytes(r.cluster.Dir())>>20), "disk-MiB")
}

// diskBytes ignores the files that a running node removes meanwhile.
func diskBytes(dir string) (total int64) {
	_ = filepath.Walk(dir, func(_ string, file fs.FileInfo, err error) error {
		if err == nil {
			total += file.Size()
		}
		return nil
	})
	return total
}
