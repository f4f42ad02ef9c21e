//go:build full

package sqlcheck_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
)

const measurements = `CREATE TABLE m (id int PRIMARY KEY, s text, x float8, span interval, day date);
	CREATE FUNCTION third(x float8) RETURNS float8 LANGUAGE plpgsql AS 'BEGIN x := x / 3; RETURN x; END';
	CREATE FUNCTION scaled(x float8) RETURNS float8 RETURN x * '0.12345678901234567'::float8;
	CREATE FUNCTION twice(i interval) RETURNS interval LANGUAGE plpgsql AS 'BEGIN i := i + i; RETURN i; END'`

// Rule Q130. The planner's session has the settings. The test's own session has none, so PostgreSQL prints the expected values exactly,
// and computes them in a function that has the settings.
func TestSettings_MatterOnlyWhereTheyChangeAValue(t *testing.T) {
	d := startComputing(t, english)
	for _, c := range []struct{ name, value, column string }{
		{"IntervalStyle", "iso_8601", "span"}, {"IntervalStyle", "sql_standard", "span"}, {"IntervalStyle", "postgres_verbose", "span"},
		{"extra_float_digits", "0", "x"}, {"DateStyle", "German", "day"},
	} {
		d.reset(measurements, "m")
		d.planUnder(c.name + " = " + c.value)
		var all []*comparison
		for i, query := range []string{
			"SELECT min(s), string_agg(s, ',' ORDER BY s), corr(x, id) FILTER (WHERE id < 3) FROM m",
			"SELECT id, to_tsvector('simple', s), third(x), scaled(x), twice(span), point(x, id), daterange(day, day + id) FROM m",
			"SELECT id, x::text AS a, span::text AS b, day::text AS c, twice(span) || s AS d, to_jsonb(third(x)) FROM m",
		} {
			d.run(fmt.Sprintf("CREATE VIEW v%d AS %s; CREATE FUNCTION expected%[1]d() RETURNS SETOF v%[1]d LANGUAGE plpgsql SET %[3]s = %[4]s "+
				"AS 'BEGIN RETURN QUERY TABLE v%[1]d; END'", i, query, c.name, c.value))
			all = append(all, d.compare(uint64(i), asView(query), fmt.Sprintf("SELECT * FROM expected%d()", i)))
		}
		d.follow(c.value, all, []string{
			`INSERT INTO m VALUES (1, 'b', 1 / 7.0, '-1 mon +3 days 04:00:00.5', '2026-03-04'), (2, 'A', 0.1 + 1e-16, '-1 day -2 hours', '0044-03-15 BC'),
				(3, NULL, NULL, NULL, NULL), (4, 'a', 1e300 / 3, '1 year -1 second', '2026-12-31')`,
			"UPDATE m SET x = x / 11, span = -span WHERE id > 1", "DELETE FROM m WHERE id = 2",
		})
		for _, query := range []string{
			"SELECT to_jsonb(m)::text || m::text AS whole FROM m",
			fmt.Sprintf("SELECT a.id FROM m a LEFT JOIN m b ON a.id = b.id AND coalesce(a.%s, b.%[1]s)::text = a.s", c.column),
		} {
			if got := strings.Join(d.reasons(query), "\n"); !strings.Contains(got, c.name) {
				t.Errorf("%s\nhas the reasons %q, want the setting %s", query, got, c.name)
			}
		}
	}
}

// planUnder gives the planner a new session with one setting.
func (d *database) planUnder(setting string) {
	d.run("ALTER ROLE app SET " + setting)
	opened, err := pgcatalog.Open(d.t.Context(), d.properties, &connector.Env{})
	require.NoError(d.t, err)
	d.t.Cleanup(opened.Close)
	d.run("ALTER ROLE app RESET ALL")
	d.catalog.Database = opened
	d.computer.Computer = opened
}
