package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const eventTables = `
CREATE FOREIGN TABLE e (id bigint, deviceId text, v float8, body text, at timestamptz, pos bigint OPTIONS (metadata 'offset'),
	proctime timestamp GENERATED ALWAYS AS (proctime()) STORED) SERVER bus OPTIONS (topic 'e', "event-time" 'at');
CREATE FOREIGN TABLE plain (id bigint, s text) SERVER bus OPTIONS (topic 'plain');
CREATE FOREIGN TABLE keyed (id bigint PRIMARY KEY, s text) SERVER bus OPTIONS (topic 'keyed');
CREATE FOREIGN TABLE folded (id bigint, deviceId text) SERVER bus OPTIONS (topic 'folded');
`

// Rule Q167.
func TestBoundsAsNumbers_AreKeysForWarnings(t *testing.T) {
	const minutes = "tumble(e, at, '60 s')"
	for _, c := range []struct {
		key, from string
		warns     bool
	}{
		{"id, extract(epoch FROM window_start) * 1000", minutes, false},
		{"id, 1000 * date_part('epoch', window_end)", minutes, false},
		{"id, extract(epoch FROM window_end)::bigint", "hop(e, at, '1 min', '1 hour')", false},
		{"id, extract(epoch FROM window_start)", "tumble(e, proctime, '1 min')", false},
		{"1, extract(epoch FROM window_start)", minutes, true},
		{"id, extract(minute FROM window_start)", minutes, true},
		{"id, extract(epoch FROM window_start) * 0.001", minutes, true},
		{"id, extract(epoch FROM window_start)::real", minutes, true},
		{"id, extract(epoch FROM window_start)", "tumble(e, at, '100 ms')", true},
	} {
		statement := `CREATE FOREIGN TABLE o (id bigint, bound bigint, s text, PRIMARY KEY (id, bound)) SERVER bus OPTIONS (topic 'o');
			INSERT INTO o SELECT ` + c.key + ", first_value(body) FROM " + c.from + " GROUP BY id, window_start, window_end"
		s, err := plan.Compile(t.Context(), plan.Request{Text: declarations + eventTables + statement})
		if err != nil {
			t.Errorf("%s: %v", statement, err)
		} else if strings.Contains(strings.Join(s.Warnings, "\n"), "several rows for one key") != c.warns {
			t.Errorf("the key %s of %s has the warnings %q, want one about repeated keys: %v", c.key, c.from, s.Warnings, c.warns)
		}
	}
}

// Each script has a part of its plan or of its warnings. None has a database.
func TestEvents_UsualSpellingsArePlanned(t *testing.T) {
	const (
		first   = "each key whose first row has passed"
		hour    = `SET "sql.state-ttl" = '3600000';`
		bounded = "bounded by a time to live of 1h"
	)
	numbered := func(order, test string) string {
		return " SELECT id, body FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id" + order + ") AS rn FROM e) t WHERE " + test
	}
	for _, c := range [][2]string{
		{"INSERT INTO plain" + numbered(" ORDER BY proctime", "rn = 1"), first},
		{"INSERT INTO plain" + numbered(" ORDER BY PROCTIME() ASC", "rn <= 1"), first},
		{"INSERT INTO plain" + numbered(" ORDER BY now()", "rn < 2"), first},
		{"INSERT INTO plain" + numbered(" ORDER BY pos", "rn = 1"), first},
		{"INSERT INTO plain" + numbered("", "rn = 1"), first},
		{"INSERT INTO keyed" + numbered(" ORDER BY proctime", "rn = 1"), first},
		{hour + "INSERT INTO keyed" + numbered(" ORDER BY proctime DESC", "rn = 1"), bounded},
		{hour + "INSERT INTO plain" + numbered(" ORDER BY at", "rn = 1"), bounded},
		{"INSERT INTO plain SELECT DISTINCT ON (id, at::date) id, body FROM e", first + "; bounded by event time"},
		{"INSERT INTO plain SELECT id, CURRENT_TIMESTAMP::text FROM e", "processing_time()"},
		{"INSERT INTO plain SELECT id, concat(current_date, localtimestamp, clock_timestamp()) FROM e", "processing_time()"},
		{"INSERT INTO plain SELECT id, (now() - at)::text FROM e", "processing_time()"},
		{"INSERT INTO plain SELECT count(*), now()::text FROM tumble(e, at, '1 min') GROUP BY window_start, window_end", "processing_time()"},
		{"INSERT INTO plain SELECT id, last_value(body) FROM tumble(e, at, '1 min') GROUP BY id, window_start", "bounded by event time"},
		{"INSERT INTO plain SELECT id, first_value(body ORDER BY at) FROM session(e, at, '1 min', id) GROUP BY id, window_start", "bounded by event time"},
		{"INSERT INTO keyed SELECT id, concat(count(*)) FROM e GROUP BY id ON CONFLICT (id) DO UPDATE SET s = EXCLUDED.s", "keyed (id)"},
		{"INSERT INTO keyed SELECT id, now()::text FROM e GROUP BY id HAVING count(*) > 1", "SET s = "},
		{hour + "INSERT INTO keyed SELECT extract(epoch FROM window_start), count(*)::text FROM tumble(e, proctime, '1 min') GROUP BY window_start", bounded},
		{hour + "INSERT INTO keyed SELECT 1, count(DISTINCT id)::text FROM e", "does not bound this state"},
		{"INSERT INTO plain SELECT JSON_VALUE(body, '$.a.b[0]' RETURNING bigint), JSON_QUERY(body, 'lax $.c')::text FROM e WHERE body IS JSON OBJECT", "json_value("},
		{"INSERT INTO plain SELECT 6371 * acos(sin(radians(v)) * cos(id)), atan2(v, 1)::text FROM e", "acos("},
		{"ALTER FOREIGN TABLE keyed OPTIONS (tombstones 'ignore'); TABLE keyed", "only to a topic without a PRIMARY KEY"},
		{"INSERT INTO folded SELECT id, deviceId FROM e", `writes deviceId as deviceid`},
		{"INSERT INTO keyed SELECT a.id, b.body FROM e a JOIN e b USING (id)", "the last write wins"},
	} {
		s, err := plan.Compile(t.Context(), plan.Request{Text: declarations + eventTables + c[0], Observe: checked(t)})
		if err != nil {
			t.Errorf("%s: %v", c[0], err)
		} else if said := plan.Explain(s.Plan) + strings.Join(s.Warnings, "\n"); !strings.Contains(said, c[1]) {
			t.Errorf("%s\ngives\n%s\nwant %q", c[0], said, c[1])
		}
	}
}

// planEvents plans a statement over eventTables.
func planEvents(t *testing.T, statement string) *planv1.Plan {
	t.Helper()
	s, err := plan.Compile(t.Context(), request(t, eventTables+statement))
	require.NoError(t, err)
	return s.Plan
}

// Rule Q174.
func TestTwins_GiveNoNaturalKey(t *testing.T) {
	const query = "SELECT window_start, count(*) FROM tumble(e, at, '1 h') WHERE at IS NOT NULL GROUP BY window_start, window_end"
	operators := planEvents(t, "CREATE MATERIALIZED VIEW v AS "+query).Operators
	if r := operators[len(operators)-1].GetGate().Results[0]; !r.Surrogate || !r.Unique {
		t.Errorf("got %v, want the hash of a key", r)
	}
}

// Rule Q174. These keys come from operators of time, and need no twins.
func TestTwins_LeaveTheNaturalKeysOfViews(t *testing.T) {
	for query, key := range map[string]string{
		"SELECT id FROM keyed WHERE s::timestamptz > now() - interval '1 s'":                                             "v (id)",
		"WITH k AS (SELECT id, s::timestamp AS at FROM keyed) SELECT id, window_start FROM hop(k, at, '1 min', '5 min')": "v (id, window_start)",
		"SELECT window_start, count(*) FROM hop(e, at, '1 min', '5 min') GROUP BY window_start":                          "v (window_start)",
		"SELECT id, window_end FROM session(e, at, '1 min', id) WHERE id > 0 GROUP BY id, window_start, window_end":      "v (id, window_end)",
	} {
		if said := plan.Explain(planEvents(t, "CREATE MATERIALIZED VIEW v AS "+query)); !strings.Contains(said, "key:     "+key+"\n") {
			t.Errorf("%s\ngives\n%s\nwant the key %s", query, said, key)
		}
	}
}

// Rule Q162.
func TestFirstCopy_IsNotChosenWhereAPlainTopServesTheTarget(t *testing.T) {
	for _, target := range []string{"INSERT INTO keyed ", "CREATE MATERIALIZED VIEW v AS ", ""} {
		p := planEvents(t, target+"SELECT DISTINCT ON (id) id, body FROM e")
		if slices.ContainsFunc(p.Operators, func(o *planv1.Operator) bool { return o.GetTop().GetFirstCopy() }) {
			t.Errorf("%q gives\n%s", target, plan.Explain(p))
		}
	}
}
