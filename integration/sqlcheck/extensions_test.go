package sqlcheck_test

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// delegatingView is a view over the table t (id, s, x), in which x has a type and a value that follows from id and s.
type delegatingView struct{ name, extension, column, value, query string }

var delegatingViews = []delegatingView{
	{"PostGIS", "postgis", "geometry(Point, 4326)", "ST_SetSRID(ST_MakePoint(id / 1000.0, ascii(s) / 2.0), 4326)",
		"SELECT id, ST_AsText(ST_Buffer(x, 1, 1)), ST_Transform(x, 3857), coalesce(x, ST_Centroid(x)) FROM t WHERE ST_DWithin(x::geography, ST_Point(10, 50), 9e6)"},
	{"pgvector", "vector", "vector(3)", "ARRAY[id, ascii(s), 1]", "SELECT id, x <=> '[1,2,3]' AS distance FROM t WHERE x <-> '[3,50,2]' > 20"},
	{"to_tsvector", "plpgsql", "text", "s || ' cats'", "SELECT id, setweight(to_tsvector('english', s), 'A') || to_tsvector(x) AS words FROM t"},
	{"PLpgSQL", "plpgsql", "text", "s", "SELECT id % 10 AS k, sum(digits(x)) FROM t GROUP BY 1"},
	{"min", "plpgsql", "text", "s", "SELECT min(x) FROM t"},
}

const digitsFunction = `CREATE FUNCTION digits(s text) RETURNS int LANGUAGE plpgsql AS $$ DECLARE n int := 0; BEGIN
	FOR i IN 1..length(s) LOOP n := n + (substr(s, i, 1) ~ '\d')::int; END LOOP; RETURN n; END $$`

// start fills the table, and compares the view's first result. It skips the test if the server lacks the extension.
func (v delegatingView) start(t testing.TB, d database, rows int) *comparison {
	d.t = t
	if len(d.run("SELECT FROM pg_available_extensions WHERE name = '"+v.extension+"'").Rows) == 0 {
		t.Skipf("the server lacks the extension %s; HOLDFAST_TEST_POSTGRES can name another server", v.extension)
	}
	d.reset(fmt.Sprintf(`CREATE EXTENSION IF NOT EXISTS %s; %s; CREATE TABLE t (id int PRIMARY KEY, s text, x %s);
		INSERT INTO t SELECT id, s, %s FROM generate_series(1, %d) id, md5(id::text) s`, v.extension, digitsFunction, v.column, v.value, rows), "t")
	c := d.compare(1, asView(v.query), v.query)
	d.follow(v.name, []*comparison{c}, nil)
	if c.job == nil || !c.delegates() || c.filled == 0 {
		t.Fatal("want a view that delegates, and has rows")
	}
	return c
}

// change returns a change of the 100 rows after an id.
func (v delegatingView) change(after int) string {
	return fmt.Sprintf("UPDATE t SET (s, x) = (SELECT s, %s FROM md5(t.s) s) WHERE id > %d AND id <= %[2]d + 100", v.value, after)
}

func TestDelegated_Extensions(t *testing.T) {
	d := startComputing(t, english)
	for _, v := range delegatingViews {
		t.Run(v.name, func(t *testing.T) {
			c := v.start(t, *d, 200)
			c.follow(v.name, []*comparison{c}, []string{v.change(0), "DELETE FROM t WHERE id % 3 = 0"})
		})
	}
}

// BenchmarkDelegated_ChangeOf100Rows measures the operators and the database's answers, with state in memory.
func BenchmarkDelegated_ChangeOf100Rows(b *testing.B) {
	d := startComputing(b, english)
	for _, v := range delegatingViews {
		for _, rows := range []int{2_000, 20_000} {
			b.Run(fmt.Sprintf("%s/rows=%d", v.name, rows), func(b *testing.B) {
				c := v.start(b, *d, rows)
				c.computer.sent = 0
				c.job.Accesses = 0
				for i := 0; b.Loop(); i += 100 {
					b.StopTimer()
					c.run(v.change(i % rows))
					changes := c.changes()
					b.StartTimer()
					require.NoError(b, c.feed(changes))
					_, err := c.job.Checkpoint()
					require.NoError(b, err)
				}
				b.ReportMetric(float64(c.computer.sent)/float64(b.N), "sent/op")
				b.ReportMetric(float64(c.job.Accesses)/float64(b.N), "accesses/op")
				require.NoError(b, c.check())
			})
		}
	}
}
