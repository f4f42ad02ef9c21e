package sql

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/machine"
	"github.com/holdfast-io/holdfast/internal/require"
)

// defaults undoes the settings with which the rig makes tests quick.
var defaults = []string{"-p", "1", "--set", "execution.checkpointing.interval=1 s"}

// fillShop creates orders, half of which belong to customer 0. Each other customer has five.
func (r *rig) fillShop(orders int) {
	r.db.Query(r.t, fmt.Sprintf(`CREATE TABLE customers (id int PRIMARY KEY, country int);
		CREATE TABLE orders (id int PRIMARY KEY, customer int, cents bigint);
		INSERT INTO customers SELECT i, i %% 50 FROM generate_series(0, %[1]d / 10) i;
		INSERT INTO orders SELECT i, i %% 2 * (1 + i / 10), i FROM generate_series(0, %[1]d - 1) i; ANALYZE`, orders))
	r.submit("revenue", "CREATE MATERIALIZED VIEW revenue AS "+revenueQuery, defaults...)
	r.awaitCurrent("the first reading")
}

const revenueQuery = `SELECT country, count(*) AS n, sum(cents) AS total, max(cents) AS most
	FROM orders JOIN customers ON customers.id = customer GROUP BY 1`

func (r *rig) nodes() (pids []int) {
	for i := range 3 {
		pids = append(pids, r.cluster.Pid(i))
	}
	return pids
}

// processorTime returns the time that processes spend while `work` runs, without that of a JVM's compiler.
func processorTime(t testing.TB, pids []int, work func()) time.Duration {
	read := func() time.Duration {
		all, err := machine.ProcessorTime(pids...)
		require.NoError(t, err)
		return all - machine.CompilerTime(pids...)
	}
	before := read()
	work()
	return read() - before
}

func quantile(values []float64, q float64) float64 {
	return slices.Sorted(slices.Values(values))[int(q*float64(len(values)-1))]
}

// BenchmarkLatency measures the time from sending an insert until a reader of the view has counted it.
func BenchmarkLatency(b *testing.B) {
	const orders, commits = 100_000, 1000
	r := newRigWith(b, harness.Options{})
	r.fillShop(orders)
	var sent []time.Time
	var seconds []float64
	for ticks := time.Tick(25 * time.Millisecond); len(seconds) < commits; <-ticks {
		if len(sent) < commits {
			sent = append(sent, time.Now())
			_, err := r.session.query(b.Context(), fmt.Sprintf("INSERT INTO orders VALUES (-%d, %[1]d, 1)", len(sent)))
			require.NoError(b, err)
		}
		text, err := r.session.query(b.Context(), "SELECT sum(n) FROM revenue")
		require.NoError(b, err)
		counted, err := strconv.Atoi(text)
		require.NoError(b, err)
		for len(seconds) < counted-orders {
			seconds = append(seconds, time.Since(sent[len(seconds)]).Seconds())
		}
		if time.Since(sent[len(sent)-1]) > time.Minute {
			b.Fatalf("the view has only %d of the commits", len(seconds))
		}
	}
	b.ReportMetric(quantile(seconds, 0.5), "s-median")
	b.ReportMetric(quantile(seconds, 0.99), "s-p99")
	b.ReportMetric(quantile(seconds, 1), "s-max")
}

// BenchmarkGrowth runs the same transactions by turns on tables of two sizes. Each changes 100 joined rows.
func BenchmarkGrowth(b *testing.B) {
	const transactions = 300
	sizes := []int{200_000, 2_000_000}
	var rigs []*rig
	for _, orders := range sizes {
		r := newRigWith(b, harness.Options{})
		r.fillShop(orders)
		rigs = append(rigs, r)
	}
	const anyOf = " WHERE id = ANY (ARRAY(SELECT %s FROM generate_series(1, %d)))"
	for _, kind := range []struct{ name, update string }{
		{"orders", "UPDATE orders SET cents = cents + 1" + fmt.Sprintf(anyOf, "1 + 2 * (random() * %d / 2)::int", 100)},
		{"hot-orders", "UPDATE orders SET cents = cents + 1" + fmt.Sprintf(anyOf, "2 * (random() * %d / 2)::int", 100)},
		{"customers", "UPDATE customers SET country = mod(country + 1, 50)" + fmt.Sprintf(anyOf, "1 + (random() * %d / 10)::int", 20)},
	} {
		var costs [2][]float64
		var ratios []float64
		for round := range 3 {
			for i, r := range rigs {
				spent := processorTime(b, r.nodes(), func() {
					for range transactions {
						_, err := r.session.query(b.Context(), fmt.Sprintf(kind.update, sizes[i]))
						require.NoError(b, err)
					}
					r.awaitCurrent(kind.name)
				})
				costs[i] = append(costs[i], 1000*spent.Seconds()/transactions)
			}
			ratios = append(ratios, costs[1][round]/costs[0][round])
		}
		b.ReportMetric(quantile(costs[0], 0.5), kind.name+"-small-ms")
		b.ReportMetric(quantile(costs[1], 0.5), kind.name+"-large-ms")
		b.ReportMetric(quantile(ratios, 0.5), kind.name+"-ratio")
	}
	for _, r := range rigs {
		r.await("the right result", equal("SELECT country, n, total, most FROM revenue", revenueQuery))
	}
}
