//go:build full

package sql

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// The function never ends for an empty name.
const (
	delegatedSchema = `CREATE TABLE people (id int PRIMARY KEY, name text COLLATE "en-x-icu");
		INSERT INTO people SELECT i, initcap(md5(i::text)) FROM generate_series(1, 300) i;
		CREATE FUNCTION padded(s text) RETURNS text LANGUAGE plpgsql AS 'BEGIN WHILE length(s) < 40 LOOP s := s || s; END LOOP; RETURN s; END'`
	correctedFunction = `CREATE OR REPLACE FUNCTION padded(s text) RETURNS text LANGUAGE plpgsql AS 'BEGIN s := rpad(s, 40); RETURN s; END'`
)

func TestDelegated_ViewsSurviveKills(t *testing.T) {
	t.Parallel()
	o := newOracle(t, delegatedSchema, []string{
		"SELECT id, to_tsvector(name) AS words FROM people WHERE padded(left(name, 9)) < 'B'",
		"SELECT id % 2 AS k, min(name), string_agg(name, '' ORDER BY name) FROM people GROUP BY 1",
	})
	o.await("the first result", o.maintain("people", []int{0, 1}, "--set", "sql.mode=incremental", "-p", "2"))
	stop := o.repeat(100*time.Millisecond, func() string {
		return stepped("UPDATE people SET name = md5(name) WHERE id IN (SELECT id FROM people ORDER BY name LIMIT 5)")
	})
	kills := o.kills()
	for _, f := range []fault{kills[0], kills[len(kills)-1]} {
		f.cause()
		o.check(f.name)
	}
	stop()
	o.finish()
}

func TestDelegated_ASlowFunctionIsNamedAndCanBeReplaced(t *testing.T) {
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, delegatedSchema)
	r.submit("slow", `SET "sql.delegate.timeout" = '300 ms'; CREATE MATERIALIZED VIEW slow AS SELECT id, padded(name) FROM people`, "--set", "sql.mode=incremental")
	r.await("the first result", "SELECT count(*) = 300 FROM slow")
	r.db.Query(t, "INSERT INTO people VALUES (0, '')")
	r.awaitState("slow", "delayed", "statement timeout; trying padded")
	r.db.Query(t, correctedFunction)
	r.await("the results of the corrected function", "SELECT count(*) = 301 FROM slow WHERE length(padded) = 40")
}
