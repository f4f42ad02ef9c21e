//go:build full

package postgres_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

func TestErrors(t *testing.T) {
	d := start(t)
	for name, run := range map[string]func(*testing.T){
		"AnyCodeRejectsOneRow": d.anyCode, "BrokenTriggerIsNoBadRow": d.brokenTrigger, "TimeoutShrinksStatements": d.timeouts, "Misfits": d.misfits,
	} {
		t.Run(name, run)
	}
}

func (d database) anyCode(t *testing.T) {
	d.Query(t, `CREATE EXTENSION hstore; CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
		IF new.code IS NOT NULL THEN RAISE 'private' USING ERRCODE = new.code; END IF; RETURN new; END$$`)
	bad := []string{`"h":"private"`, `"v":"'private"`, `"r":"private_table"`, `"p":"private ("`, `"code":"U0001"`, `"code":"42501"`, `"code":"XX000"`, `"code":"53000"`}
	d.bothWays(t, "h hstore, v tsvector, r regclass, p jsonpath, code text", func(sink publishtest.Connected, table string) {
		d.Query(t, "CREATE TRIGGER refuse BEFORE INSERT ON "+table+" FOR EACH ROW EXECUTE FUNCTION refuse()")
		var values []string
		for i, field := range bad {
			values = append(values, fmt.Sprintf(`{"id":%d,%s}`, -1-i, field), fmt.Sprintf(`{"id":%d}`, i))
		}
		sink.Write(t, values...)
		d.expect(t, "SELECT count(*), min(id) FROM "+table, fmt.Sprint(len(bad), "|0"))
		d.expect(t, "SELECT count(*) FROM holdfast_rejected WHERE reason NOT LIKE '%private%' AND sink = '"+sink.ID+"'", fmt.Sprint(len(bad)))
	})
}

// K9: nothing is set aside, and the problem quotes no value.
func (d database) brokenTrigger(t *testing.T) {
	d.Query(t, `CREATE TABLE routed (name text); CREATE FUNCTION route() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
		EXECUTE format('INSERT INTO %I DEFAULT VALUES', new.name); RETURN new; END$$;
		CREATE TRIGGER route BEFORE INSERT ON routed FOR EACH ROW EXECUTE FUNCTION route()`)
	sink := d.sink("routed")
	sink.Policy = skipping
	sink.Publish(t)
	sink.Complete(t, publishtest.Rows(`{"name":"private"}`, `{"name":"private"}`))
	sink.AwaitProblem(t, "42P01")
	if all := fmt.Sprint(sink.Problems()); strings.Contains(all, "private") {
		t.Errorf("a problem has the value: %s", all)
	}
	d.Query(t, "CREATE TABLE private ()")
	sink.AwaitPublished(t, 1)
	d.expect(t, "SELECT count(*) FROM routed", "2")
}

// K23. The check cancels any statement at its eleventh row, as statement_timeout does, but at no particular time.
func (d database) timeouts(t *testing.T) {
	d.Query(t, `CREATE FUNCTION impatient() RETURNS bool LANGUAGE plpgsql AS $$DECLARE
		seen text := current_setting('test.seen', true); now text := statement_timestamp() || ' '; BEGIN
		seen := set_config('test.seen', CASE WHEN starts_with(seen, now) THEN seen ELSE now END || 'x', true);
		IF seen LIKE '%xxxxxxxxxxx' THEN PERFORM pg_cancel_backend(pg_backend_pid()), pg_sleep(60); END IF; RETURN true; END$$`)
	d.bothWays(t, "CHECK (impatient())", func(sink publishtest.Connected, table string) {
		var values []string
		for id := range 50 {
			values = append(values, fmt.Sprintf(`{"id":%d}`, id))
		}
		sink.Write(t, values...)
		d.expect(t, "SELECT count(*) FROM "+table, "50")
	})
	if !strings.Contains(d.Log(), "canceling statement") {
		t.Error("no statement was canceled")
	}
}

func (d database) misfits(t *testing.T) {
	d.Query(t, "CREATE TABLE computed (n int, twice int GENERATED ALWAYS AS (2 * n) STORED); CREATE VIEW shown AS SELECT DISTINCT * FROM computed")
	for table, want := range map[string]string{"shown": "is a view"} {
		sink := d.sink(table)
		sink.Publish(t)
		sink.Complete(t, publishtest.Rows(`{"n":1,"twice":2}`))
		sink.AwaitProblem(t, want)
	}
}
