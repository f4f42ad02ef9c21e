//go:build full

package sql

import (
	"flag"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/machine"
	"github.com/holdfast-io/holdfast/internal/require"
)

var largeRounds = flag.Int("sql.large-rounds", 1, "the rounds of BenchmarkLargeView")

// largeShopViews are adopted in this order.
var largeShopViews = []largeView{
	{"revenue", "*", "SELECT c.country, sum(o.total) FROM orders o JOIN customers c ON c.id = o.customer_id GROUP BY 1"},
	{"customer_stats", "*", `SELECT c.id, c.name, count(o.id), sum(o.total), max(o.at)
		FROM customers c LEFT JOIN orders o ON o.customer_id = c.id GROUP BY c.id`},
	{"last_order", "*", "SELECT DISTINCT ON (customer_id) customer_id, id, status, at FROM orders ORDER BY customer_id, at DESC, id"},
	{"search", "*", `SELECT p.id, to_tsvector('english', p.title) AS words, (SELECT sum(quantity) FROM items i WHERE i.product_id = p.id) AS sold
		FROM products p`},
	{"recent", "*", "SELECT i.product_id, sum(i.quantity) FROM items i JOIN orders o ON o.id = i.order_id WHERE o.at > current_date - 30 GROUP BY 1"},
	{"daily", "*", `SELECT o.at::date AS day, p.category, sum(i.quantity * i.price), count(DISTINCT o.customer_id)
		FROM items i JOIN orders o ON o.id = i.order_id JOIN products p ON p.id = i.product_id GROUP BY 1, 2`},
	{"open_orders", "*", `SELECT o.id, jsonb_agg(jsonb_build_object('title', p.title, 'quantity', i.quantity) ORDER BY i.id)
		FROM orders o JOIN items i ON i.order_id = o.id JOIN products p ON p.id = i.product_id WHERE o.status = 'open' GROUP BY 1`},
	{"leaders", "*", `SELECT * FROM (SELECT customer_id, sum(total), rank() OVER (ORDER BY sum(total) DESC) FROM orders GROUP BY 1) r
		WHERE rank <= 100`},
}

// BenchmarkLargeView measures what the ordinary events of a served database cost, and how stale they leave an unrelated view. Each round
// has a new database. docs/reference/performance.md defines the figures.
func BenchmarkLargeView(b *testing.B) {
	for round := range *largeRounds {
		b.Run(fmt.Sprint("round", round+1), timeLargeShop)
	}
}

func timeLargeShop(b *testing.B) {
	s := newLargeShop(b, *largeOrders)
	reportFigure(b, float64(*largeOrders), "orders")
	reportBytes(b, s.databaseBytes(), "database")
	s.start()
	defer s.kill()
	s.timeRefresh(b)
	reportBytes(b, s.estimatedDisk(), "estimate")
	stop := s.servePulse()
	defer stop()
	s.awaitViews()

	s.timeAdoption(b)
	<-time.After(10 * time.Second)
	reportBytes(b, diskBytes(s.dir), "disk")
	s.timeEvent(func() {
		require.NoError(b, s.pgbench(b.Context(), "--no-vacuum", "--client=2", "--rate=100", "--time=15",
			fmt.Sprint("--define=orders=", *largeOrders), "--file=testdata/largeshop_order.sql"))
	}).report(b, "writes")
	s.timeEvent(func() {
		s.must("ALTER TABLE orders ADD COLUMN source text")
		s.must("UPDATE orders SET source = 'web'")
	}).report(b, "backfill")
	s.timeEvent(func() {
		s.must("UPDATE items SET quantity = quantity + 1 WHERE price < 5")
	}).report(b, "tenth")
	s.timeEvent(func() {
		s.kill()
		s.start()
	}).report(b, "restart")
	s.timeEvent(func() {
		s.kill()
		s.loseDirectory()
		s.start()
	}).report(b, "rebuild")
	reportBytes(b, s.peakMemory(), "peak")

	s.returns("", "SELECT string_agg(name, ' ') FROM holdfast.views WHERE mode IS DISTINCT FROM 'incremental'")
	for _, v := range largeShopViews {
		s.checkDigest(v)
	}
}

// timeRefresh creates the materialized views.
func (s *largeShop) timeRefresh(b *testing.B) {
	began := time.Now()
	var all time.Duration
	for _, v := range largeShopViews {
		spent := processorTime(b, []int{s.db.Pid()}, func() { s.must(scriptOf(v)) })
		reportFigure(b, spent.Seconds(), "refresh-"+v.name+"-cpu-s")
		all += spent
	}
	reportFigure(b, all.Seconds(), "refresh-cpu-s")
	reportFigure(b, time.Since(began).Seconds(), "refresh-s")
}

func (s *largeShop) timeAdoption(b *testing.B) {
	var all eventCost
	for _, v := range largeShopViews {
		one := s.timeEvent(func() {
			s.run("SELECT holdfast.adopt_view('%s')", v.name)
			s.views++
		})
		one.report(b, "adopt-"+v.name)
		all.add(one)
	}
	all.report(b, "adopt")
}

// eventCost is in seconds.
type eventCost struct {
	// `work` is the time of the event's own statements, and `lag` the time from their end until every view has them.
	work, lag float64
	// `age` is the greatest age of the unrelated view.
	age float64
	// `cpu` is the CPU time of Holdfast and the database together, and `database` is the database's part.
	cpu, database float64
}

func (s *largeShop) timeEvent(work func()) (c eventCost) {
	s.takeAge()
	first, before := s.command.Process, s.commandTime()
	c.database = processorTime(s.t, []int{s.db.Pid()}, func() {
		began := time.Now()
		work()
		c.work = time.Since(began).Seconds()
		s.awaitViews()
		c.lag = time.Since(began).Seconds() - c.work
	}).Seconds()
	if s.command.Process != first { // the event has started a new command
		before = 0
	}
	c.cpu = c.database + (s.commandTime() - before).Seconds()
	c.age = s.takeAge()
	return c
}

// commandTime returns the CPU time of the running command and its node so far.
func (s *largeShop) commandTime() time.Duration {
	spent, err := machine.ProcessorTime(s.command.Pid())
	require.NoError(s.t, err)
	return spent
}

func (c *eventCost) add(next eventCost) {
	c.work += next.work
	c.lag += next.lag
	c.age = max(c.age, next.age)
	c.cpu += next.cpu
	c.database += next.database
}

func (c eventCost) report(b *testing.B, event string) {
	b.Helper()
	b.Logf("%s: work %.1f s, lag %.1f s, age %.1f s, CPU %.1f s, of which the database %.1f s", event, c.work, c.lag, c.age, c.cpu, c.database)
	b.ReportMetric(c.work, event+"-work-s")
	b.ReportMetric(c.lag, event+"-lag-s")
	b.ReportMetric(c.age, event+"-age-s")
	b.ReportMetric(c.cpu, event+"-cpu-s")
	b.ReportMetric(c.database, event+"-database-s")
}

// reportFigure also logs a metric, because the result of a round is printed only at its end.
func reportFigure(b *testing.B, value float64, unit string) {
	b.Helper()
	b.Logf("%s: %.1f", unit, value)
	b.ReportMetric(value, unit)
}

func reportBytes(b *testing.B, size int64, name string) {
	b.Helper()
	reportFigure(b, float64(size)/(1<<20), name+"-MiB")
}

// diskBytes returns the space that a directory takes, with hard links counted once. It ignores the files that a running node removes meanwhile.
func diskBytes(dir string) (total int64) {
	const blockSize = 512
	seen := map[uint64]bool{}
	_ = filepath.Walk(dir, func(_ string, file fs.FileInfo, err error) error {
		if err == nil {
			stat := file.Sys().(*syscall.Stat_t)
			if !seen[stat.Ino] {
				total += stat.Blocks * blockSize
			}
			seen[stat.Ino] = true
		}
		return nil
	})
	return total
}
