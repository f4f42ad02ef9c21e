package sql

import (
	"errors"
	"flag"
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
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

var largeOrders = flag.Int("sql.orders", 150_000, "the orders of TestLargeView and BenchmarkLargeView")

// largeViews join each order with its customer.
var largeViews = []struct{ name, key, columns, query string }{
	{"total", "country", "country, n, cents", "SELECT c.country, count(*) AS n, sum(o.cents) AS cents " + joinedOrders + " GROUP BY c.country"},
	{"wide", "id", "id, customer, cents, at, name, country", "SELECT o.id, c.id AS customer, o.cents, o.at, c.name, c.country " + joinedOrders},
}

const (
	joinedOrders = "FROM orders o JOIN customers c ON c.id = o.customer_id"
	updateTenth  = "UPDATE orders SET cents = cents + 10 WHERE cents % 10 = 0"
)

// fillOrders creates orders with random keys, and a tenth as many customers.
func (r *rig) fillOrders() {
	r.must(fmt.Sprintf(`CREATE TABLE customers AS
			SELECT md5(i::text)::uuid AS id, 'Customer ' || i AS name, 'C' || i %% 50 AS country FROM generate_series(1, %[2]d) i;
		CREATE TABLE orders AS SELECT md5(i::text)::uuid AS id, md5((1 + abs(hashint4(i) %% %[2]d))::text)::uuid AS customer_id, i %% 9973 AS cents,
			timestamptz '2026-01-01 00:00+00' + i * interval '1 s' AS at, md5(i::text) AS note FROM generate_series(1, %[1]d) i;
		ALTER TABLE customers ADD PRIMARY KEY (id); ALTER TABLE orders ADD PRIMARY KEY (id); CREATE INDEX ON orders (customer_id)`,
		*largeOrders, *largeOrders/10))
	r.must("VACUUM ANALYZE")
}

func sameDigest(a, b string) string {
	return fmt.Sprintf("SELECT (SELECT sum(hashtext(x::text)) FROM (%s) x) = (SELECT sum(hashtext(x::text)) FROM (%s) x)", a, b)
}

// Q43 to Q46. The working copy is far smaller than the state.
func TestLargeView_IsBuiltThroughAKillAndARescale(t *testing.T) {
	r := newRig(t)
	r.fillOrders()
	script := `SET "state.working-copy.size" = '8 mb';`
	for _, v := range largeViews {
		script += fmt.Sprintf("CREATE MATERIALIZED VIEW %s AS %s;", v.name, v.query)
	}
	stop := r.repeat(20*time.Millisecond, func() string {
		return fmt.Sprintf(`UPDATE orders SET cents = cents + 1 WHERE id = (SELECT md5((random() * %d)::int::text)::uuid);
			DELETE FROM orders WHERE id = (SELECT md5((random() * %[1]d)::int::text)::uuid)`, *largeOrders)
	})
	r.submit("large", script, "-p", "2")
	r.cluster.WaitJob("large", "rows in the join's queue", func(d *holdfastv1.JobDescription) error {
		if !slices.ContainsFunc(d.GetTotals(), func(o *holdfastv1.OperatorTotals) bool { return o.OperatorUid == "join-1" && o.RecordsIn > 20_000 }) {
			return errors.New("the join has few rows")
		}
		return nil
	})
	r.killNode(sourceNode)
	r.rescale(3)
	r.awaitCurrent("the snapshot")
	stop()
	r.must(updateTenth)
	r.awaitCurrent("the update")
	for _, v := range largeViews {
		if r.must(sameDigest(v.query, fmt.Sprintf("SELECT %s FROM %s", v.columns, v.name))) != "t" {
			t.Errorf("%s differs from its query", v.name)
		}
	}
}

// BenchmarkLargeView measures what a view of large tables costs on one node, beside a materialized view and, if the server has it, pg_ivm.
// Each system gets a new database. CPU includes the database.
func BenchmarkLargeView(b *testing.B) {
	for _, v := range largeViews {
		for _, system := range []string{"refresh", "pg_ivm", "holdfast"} {
			b.Run(v.name+"/"+system, func(b *testing.B) {
				r := newRigWith(b, harness.Options{Size: 1, Flags: []string{"--state-cache-size", "512 mb"}},
					"fsync=on", "shared_buffers=2GB", "work_mem=64MB", "max_wal_size=8GB", "autovacuum=off")
				if system == "pg_ivm" && r.must("SELECT name FROM pg_available_extensions WHERE name = 'pg_ivm'") == "" {
					b.Skip("the server lacks pg_ivm")
				}
				r.fillOrders()
				r.timeStep(b, "first", func() { r.createLargeView(system, v.query, v.key) })
				r.timeWriters(b)
				r.timeStep(b, "tenth", func() { r.must(updateTenth) })
				if system == "holdfast" {
					b.ReportMetric(float64(machine.PeakMemory(r.cluster.Pid(0))>>20), "peak-MiB")
					b.ReportMetric(float64(diskBytes(r.cluster.Dir())>>20), "disk-MiB")
				}
				if system != "refresh" && r.must(sameDigest(v.query, "SELECT "+v.columns+" FROM result")) != "t" {
					b.Error("the view differs from its query")
				}
			})
		}
	}
}

// createLargeView includes one later change.
func (r *rig) createLargeView(system, query, key string) {
	switch system {
	case "refresh":
		r.must(fmt.Sprintf("CREATE MATERIALIZED VIEW result AS %s; CREATE UNIQUE INDEX ON result (%s)", query, key))
	case "pg_ivm":
		r.must("CREATE EXTENSION pg_ivm; SELECT pgivm.create_immv('result', '" + query + "')")
	default:
		r.submit("result", "CREATE MATERIALIZED VIEW result AS "+query, defaults...)
		r.awaitCurrent("the snapshot")
	}
	r.must("UPDATE orders SET cents = cents + 1 WHERE id = md5('1')::uuid")
}

// timeStep reports the CPU time until the view has the changes of `work`, and how long after `work` that is.
func (r *rig) timeStep(b *testing.B, name string, work func()) {
	var wrote time.Time
	spent := processorTime(b, []int{r.db.Pid(), r.cluster.Pid(0)}, func() {
		work()
		wrote = time.Now()
		r.awaitCurrent(name)
	})
	b.ReportMetric(spent.Seconds(), name+"-cpu-s")
	b.ReportMetric(time.Since(wrote).Seconds(), name+"-lag-s")
}

// timeWriters lets four sessions update single orders as fast as they can.
func (r *rig) timeWriters(b *testing.B) {
	const writers, each = 4, 5000
	script := filepath.Join(b.TempDir(), "write.sql")
	update := fmt.Appendf(nil, "\\set o random(1, %d)\nUPDATE orders SET cents = cents + 1 WHERE id = md5((:o)::text)::uuid;\n", *largeOrders)
	require.NoError(b, os.WriteFile(script, update, 0o600))
	r.timeStep(b, "writes", func() {
		began := time.Now()
		require.NoError(b, r.pgbench(b.Context(), "-n", "-c", fmt.Sprint(writers), "-t", fmt.Sprint(each), "-f", script))
		b.ReportMetric(writers*each/time.Since(began).Seconds(), "writes/s")
	})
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
