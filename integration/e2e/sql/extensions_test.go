//go:build full

package sql

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// delegatingView is a view over the table t (id, s, x), in which x has a type and a value that follows from id and s.
type delegatingView struct{ name, extension, column, value, query string }

var delegatingViews = []delegatingView{
	{"PostGIS", "postgis", "geometry(Point, 4326)", "ST_SetSRID(ST_MakePoint(id % 1000 / 50.0, abs(hashtext(s) % 60000) / 1000.0), 4326)",
		"SELECT id, ST_AsText(ST_Transform(x, 3857)), coalesce(x, ST_Centroid(x)) FROM t WHERE ST_DWithin(x::geography, ST_Point(10, 50), 2e6)"},
	{"pgvector", "vector", "vector(3)", "ARRAY[hashtext(s), hashtext(s || 1), hashtext(s || 2)]", "SELECT id, x FROM t ORDER BY x <-> '[3,50,2]' LIMIT 10"},
	{"tsvector", "plpgsql", "text", "s || ' cats'", "SELECT id, setweight(to_tsvector('english', s), 'A') || to_tsvector(x) AS words FROM t"},
	{"PLpgSQL", "plpgsql", "text", "left(s, 8)", "SELECT id % 10 AS k, sum(digits(x)) FROM t GROUP BY 1"},
	{"min", "plpgsql", "text", "s", "SELECT min(x) FROM t"},
}

const digitsFunction = `CREATE FUNCTION digits(s text) RETURNS int LANGUAGE plpgsql AS $$ DECLARE n int := 0; BEGIN
	FOR i IN 1..length(s) LOOP n := n + (substr(s, i, 1) ~ '\d')::int; END LOOP; RETURN n; END $$`

// start fills the table, and has one node maintain the view. It fails the test if the server lacks the extension.
func (v delegatingView) start(t testing.TB, rows int) *rig {
	r := newRigWith(t, harness.Options{Size: 1}, "autovacuum=off")
	if len(r.db.Query(t, "SELECT 1 FROM pg_available_extensions WHERE name = '"+v.extension+"'")) == 0 {
		t.Fatalf("the server lacks the extension %s; run the test with scripts/postgres-newest.sh --extensions", v.extension)
	}
	r.db.UseLocale(postgrestest.English)
	r.db.Query(t, fmt.Sprintf(`RESET ROLE; CREATE EXTENSION IF NOT EXISTS %s; SET ROLE app; %s; CREATE TABLE t (id int PRIMARY KEY, s text, x %s);
		INSERT INTO t SELECT id, s, %s FROM generate_series(1, %d) id, md5(id::text) s; ANALYZE t`, v.extension, digitsFunction, v.column, v.value, rows))
	r.submit("v", "CREATE MATERIALIZED VIEW v WITH (mode = 'incremental') AS "+v.query, "-p", "1")
	r.expect("the first reading", "SELECT EXISTS (TABLE v)")
	return r
}

// change changes 100 rows that are spread over the table. Each round takes other rows.
func (v delegatingView) change(r *rig, rows, round int) {
	_, err := r.session.query(r.t.Context(), fmt.Sprintf(`UPDATE t SET (s, x) = (SELECT s, %s FROM md5(t.s) s)
		WHERE id = ANY (ARRAY(SELECT generate_series(1 + %d, %d, %[3]d / 100)))`, v.value, round, rows))
	require.NoError(r.t, err)
}

func TestExtensions_AreIncremental(t *testing.T) {
	unions := delegatingViews[0]
	unions.name, unions.query = "ST_Union", "SELECT id % 5 AS k, ST_Envelope(ST_Union(x)), ST_NPoints(ST_Collect(ST_Union(x, ST_SnapToGrid(x, 1)))) FROM t GROUP BY 1"
	for _, v := range append([]delegatingView{unions}, delegatingViews...) {
		t.Run(v.name, func(t *testing.T) {
			r := v.start(t, 200)
			v.change(r, 200, 0)
			r.expect("an update", sameRows("v", v.query))
			r.db.Query(t, "DELETE FROM t WHERE id % 3 = 0")
			r.expect("a delete", sameRows("v", v.query))
		})
	}
}

// costs returns the milliseconds of processor time that the node and the database of two rigs take for each step, in several rounds.
// Steps are further apart than checkpoints, so no cost is spread over several. Nothing polls meanwhile, since that would cost more.
func costs(rigs [2]*rig, rounds int, step func()) (all [2][]float64) {
	const steps, pause = 3, 333 * time.Millisecond
	measure := func(i int, work func()) {
		r := rigs[i]
		all[i] = append(all[i], 1000*processorTime(r.t, []int{r.cluster.Pid(0), r.db.Pid()}, work).Seconds()/steps)
	}
	round := func() {
		for range steps {
			step()
			<-time.After(pause)
		}
	}
	for range rounds {
		measure(0, func() { measure(1, round) })
	}
	return all
}

// BenchmarkDelegation changes tables of two sizes at the same time, so that other load on the machine affects both alike.
func BenchmarkDelegation(b *testing.B) {
	const few, many, warmUp, rounds = 10_000, 100_000, 2, 13
	for _, v := range delegatingViews {
		b.Run(v.name, func(b *testing.B) {
			large := v.start(b, many)
			rigs := [2]*rig{v.start(b, few), large}
			changes := 0
			busy := costs(rigs, warmUp+rounds, func() {
				v.change(rigs[0], few, changes)
				v.change(rigs[1], many, changes)
				changes++
			})
			idle := costs(rigs, 3, func() {})
			var ratios []float64
			for i := warmUp; i < warmUp+rounds; i++ {
				ratios = append(ratios, busy[1][i]/busy[0][i])
			}
			b.ReportMetric(quantile(ratios, 0.25), "ratio-p25")
			b.ReportMetric(quantile(ratios, 0.5), "ratio")
			b.ReportMetric(quantile(ratios, 0.75), "ratio-p75")
			for i, size := range []string{"small", "large"} {
				b.ReportMetric(quantile(busy[i][warmUp:], 0.5), size+"-ms")
				b.ReportMetric(quantile(idle[i], 0.5), size+"-idle-ms")
				rigs[i].expect("all changes", sameRows("v", v.query))
			}
		})
	}
}
