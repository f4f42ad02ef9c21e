//go:build full

package sqlcheck_test

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcompute"
)

func startDelegated(t *testing.T) *database {
	d := startComputing(t, english)
	d.reset(strings.Join(statements(t, "delegated/schema.sql"), ";\n"), "p", "q")
	return d
}

// Each query also runs as the database prints it.
func TestDelegated_EqualsPostgreSQL(t *testing.T) {
	d := startDelegated(t)
	var all []*comparison
	for i, query := range statements(t, "delegated/queries.sql") {
		d.run(fmt.Sprintf("CREATE VIEW v%d AS %s", i, query))
		for _, text := range []string{query, fmt.Sprint("TABLE v", i)} {
			c := d.compare(uint64(len(all)), asView(text), query)
			if c.job != nil && c.delegates() == strings.Contains(query, "-- on the nodes") {
				t.Errorf("%s: delegates is %t, want the opposite:\n%s", query, c.delegates(), plan.Explain(c.plan))
			}
			all = append(all, c)
		}
	}
	d.follow("queries.sql", all, statements(t, "delegated/changes.sql"))
	for _, c := range all {
		if fails := strings.Contains(c.queries[0], "-- fails"); c.job != nil && (c.filled == 0 || fails != (c.held > 0)) {
			t.Errorf("%s: %d answers had rows and %d an error, want rows, and errors only if the comment says so", c.queries[0], c.filled, c.held)
		}
	}
}

// Each case is a part of the refusal, as a comment, and then a query, or the body of the immutable function f(x int).
func TestDelegated_Refusals(t *testing.T) {
	d := startDelegated(t)
	for _, c := range statements(t, "delegated/refusals.sql") {
		want, query, _ := strings.Cut(strings.TrimPrefix(c, "-- "), "\n")
		if !strings.HasPrefix(query, "SELECT") {
			d.run("CREATE OR REPLACE FUNCTION f(x int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ " + query + " $$")
			maps.DeleteFunc(d.computer.names, func(key string, _ func() ([]catalog.Object, string, error)) bool { return strings.Contains(key, `"f"`) })
			query = "SELECT f(id) FROM p"
		}
		if _, err := d.compile(asView(query)); !errors.As(err, new(*refusal.Error)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v, want a refusal with the text of the comment", c, err)
		}
	}
	for name, doubtful := range map[string]bool{"steps": false, "counted": true} {
		oid, err := strconv.Atoi(string(d.run("SELECT '" + name + "'::regproc::oid").Rows[0][0]))
		require.NoError(t, err)
		v, err := d.catalog.Database.(*pgcatalog.Database).InspectFunction(t.Context(), uint32(oid))
		if err != nil || (v.Doubt != "") != doubtful || !doubtful && !slices.Contains(v.Calls, "function gross(numeric)") {
			t.Errorf("%s has the doubt %q and the calls %q (%v)", name, v.Doubt, v.Calls, err)
		}
	}
	d.reset(strings.Join(statements(t, "schema.sql"), ";"))
	d.checkMistakes(t)
}

func TestDelegated_EverythingOnRequest(t *testing.T) {
	d := startDelegated(t)
	var all []*comparison
	for _, query := range []string{"SELECT id + 1 AS x FROM p", "SELECT id FROM p WHERE id > 2", "SELECT sum(id) FROM p", "SELECT max(id) FROM p", "SELECT id FROM p ORDER BY id LIMIT 2"} {
		for _, everything := range []bool{false, true} {
			d.computer.everything = everything
			c := d.compare(0, asView(query), query)
			if c.delegates() != everything {
				t.Errorf("%s: delegates is %t, want %t", query, c.delegates(), everything)
			}
			all = append(all, c)
		}
	}
	d.follow("everything", all, statements(t, "delegated/changes.sql"))
}

// For each seed, one of the two databases gets all that it can compute.
func TestDelegated_Generated(t *testing.T) {
	for place, name := range []string{"libc", "icu"} {
		t.Run(name, func(t *testing.T) {
			d := startComputing(t, []string{english, icu}[place])
			var queries, delegating int
			for i := range max(1, *queryCount/10/queriesPerSchema) {
				d.computer.everything = (*firstSeed+i)%2 == uint64(place)
				for _, c := range d.runSeed(*firstSeed+i, true, true) {
					queries++
					if c.delegates() {
						delegating++
					}
				}
			}
			t.Logf("%d of %d queries delegate, and %d others were refused", delegating, queries, d.computer.skipped)
			if delegating < queries/10 || d.computer.skipped > queries/2 {
				t.Error("want at least a tenth to delegate, and few to be refused")
			}
		})
	}
}

// Q65: large partitions, with many ties, lose their first rows again and again.
func TestDelegated_FrontsOfLargeGroups(t *testing.T) {
	const insert = "INSERT INTO t SELECT i, i %% 2, translate(left(md5(i::text), 3), '01234', 'ABÉé-') FROM generate_series(%d, %d) i"
	d := startComputing(t, english)
	d.reset("CREATE TABLE t (id int PRIMARY KEY, k int, s text);"+fmt.Sprintf(insert, 1, 1500), "t")
	var all []*comparison
	for i, query := range []string{
		"SELECT min(s), count(*) FROM t",
		"SELECT k, max(s) FROM t GROUP BY k",
		"SELECT id FROM t ORDER BY s, id OFFSET 3 LIMIT 10",
		"SELECT DISTINCT ON (k) id FROM t ORDER BY k, s, id",
		"SELECT id FROM t ORDER BY left(s, 1) FETCH FIRST 5 ROWS WITH TIES",
		"SELECT * FROM (SELECT id, dense_rank() OVER (PARTITION BY k ORDER BY left(s, 2)) AS r FROM t) x WHERE r <= 3",
		"SELECT id, k, to_tsvector(s) FROM t",
	} {
		all = append(all, d.compare(uint64(i), asView(query), query))
	}
	d.follow("the first reading", all, nil)
	d.computer.sent = 0
	d.follow("an insert", all, []string{"INSERT INTO t VALUES (0, 0, '-')"})
	if d.computer.sent > 1000 {
		t.Errorf("an insert has sent %d rows for all views, want only their fronts", d.computer.sent)
	}
	d.computer.sent = 0
	d.follow("a delete", all, []string{"DELETE FROM t WHERE id = 0"})
	if d.computer.sent > 0 {
		t.Errorf("a delete has sent %d rows, want none", d.computer.sent)
	}
	var changes []string
	for i, rows := range []int{40, 40, 60, 200, 10, 300, 2000} {
		changes = append(changes, fmt.Sprintf("DELETE FROM t WHERE id IN ((SELECT id FROM t ORDER BY s LIMIT %d) UNION (SELECT id FROM t ORDER BY s DESC LIMIT %[1]d));", rows)+
			fmt.Sprintf(insert, 2000+50*i, 2049+50*i))
	}
	d.follow("deletes", all, changes)
}

// Q63: only the errors of the data become answers.
func TestDelegated_FailedBatches(t *testing.T) {
	d := startDelegated(t)
	pool := pgcompute.NewPool(t.Context(), &connector.Env{}, 200*time.Millisecond)
	batchOf := func(sql string) *catalog.Batch {
		return &catalog.Batch{
			Operator: &planv1.Delegate{Database: &planv1.Connector{Properties: d.properties}}, Rows: [][][]byte{{[]byte("1")}, {[]byte("0")}, {nil}},
			Call: &planv1.DelegatedCall{Sql: sql, Parameters: []*planv1.Type{{Kind: planv1.Kind_KIND_INT4}}},
		}
	}
	for _, c := range []struct {
		pool      *pgcompute.Pool
		sql, want string
	}{
		{pool, "pg_sleep(3600)", "statement timeout"},
		{d.computer.pool, "writes(1)", "read-only transaction"},
		{d.computer.pool, "missing(1)", "does not exist"},
		{d.computer.pool, "pg_terminate_backend(pg_backend_pid())", ""},
	} {
		b := batchOf(c.sql)
		if err := c.pool.Compute(t.Context(), b); !errors.Is(err, catalog.ErrUnanswered) || !strings.Contains(err.Error(), c.want) || len(b.Answers) > 0 {
			t.Errorf("%s: got %v and %d answers, want no answer because of %q", c.sql, err, len(b.Answers), c.want)
		}
	}
	b := batchOf(`6 / "$1"`)
	if err := d.compute(b); err != nil || fmt.Sprint(b.Answers) != "[{[54] <nil>} {[] division by zero} {[] <nil>}]" {
		t.Errorf("got %v (%v), want 6, an error and NULL", b.Answers, err)
	}

	c := d.compare(0, asView("SELECT steps(id) FROM p"))
	d.run("CREATE OR REPLACE FUNCTION gross(net numeric) RETURNS numeric LANGUAGE sql AS 'SELECT net'")
	if err := cmp.Or(c.feed(d.changes()), c.check()); !strings.Contains(fmt.Sprint(err), "function gross has changed") {
		t.Errorf("got %v, want no answers from a replaced function", err)
	}
}

// Q66: the plan's settings count, and not those that a new session has.
func TestDelegated_KeepsItsSettings(t *testing.T) {
	const zone, query = "SET TIME ZONE 'Asia/Tokyo';", "SELECT to_tsvector(s), steps(id), stamp(id), current_setting('TIMEZONE') FROM p"
	d := startDelegated(t)
	c := d.compare(0, zone+asView(query), query)
	d.run(zone + "ALTER ROLE app SET default_text_search_config = simple; ALTER ROLE app SET search_path = ''")
	d.follow("settings", []*comparison{c}, nil)
	if explained := plan.Explain(c.plan); !strings.Contains(explained, "in the database: to_tsvector(p.s), steps(p.id)") {
		t.Errorf("EXPLAIN does not show what is delegated:\n%s", explained)
	}
}
