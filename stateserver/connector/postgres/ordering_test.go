//go:build full

package postgres_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/testseed"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

var seed = flag.Uint64("seed", testseed.First(), "the seed of the random changes")

var skipping = publish.Policy{Action: holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP, Share: 1}

// schema is a table TBL with the columns id, ref and n, and whatever else its rows have an effect on.
type schema struct {
	sql string
	// content selects what is compared.
	content string
	appends bool
	// deferred is set if rows may refer to later ones.
	deferred bool
}

const (
	allRows = "SELECT id, ref, n FROM TBL ORDER BY id, ref, n"
	// Rows that fail use up numbers too, so only the order of the numbers counts.
	byNumber = "SELECT id, ref, n FROM TBL ORDER BY number"
	logged   = `; CREATE TABLE TBL_log (number serial, line text);
		CREATE FUNCTION TBL_log() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
			INSERT INTO TBL_log (line) SELECT concat_ws(' ', tg_op, old, new, count(*), sum(n)) FROM TBL; RETURN coalesce(new, old); END$$;`
	withLog = allRows + "; SELECT line FROM TBL_log ORDER BY number"
)

func tableWith(columns string) string {
	return "CREATE TABLE TBL (n int DEFAULT 1 CHECK (n >= 0), " + columns + ")"
}

var schemas = map[string]schema{
	"Plain":     {sql: tableWith("id int PRIMARY KEY, ref int"), content: allRows},
	"Unique":    {sql: tableWith("id int PRIMARY KEY, ref int UNIQUE"), content: allRows},
	"Tree":      {sql: tableWith("id int PRIMARY KEY, ref int REFERENCES TBL"), content: allRows},
	"Cascade":   {sql: tableWith("id int PRIMARY KEY, ref int REFERENCES TBL ON DELETE CASCADE"), content: allRows},
	"SetNull":   {sql: tableWith("id int PRIMARY KEY, ref int REFERENCES TBL ON DELETE SET NULL"), content: allRows},
	"Deferred":  {sql: tableWith("id int PRIMARY KEY, ref int REFERENCES TBL DEFERRABLE INITIALLY DEFERRED"), content: allRows, deferred: true},
	"Identity":  {sql: tableWith("id int PRIMARY KEY, ref int, number int GENERATED ALWAYS AS IDENTITY"), content: byNumber},
	"Numbering": {sql: tableWith("id int, ref int DEFAULT 0, number serial"), content: byNumber, appends: true},
	"OnUpdate": {
		sql: tableWith("id int PRIMARY KEY, ref int UNIQUE") + `; INSERT INTO TBL (id, ref) SELECT i, i FROM generate_series(0, 7) i;
			CREATE TABLE TBL_child (id int, ref int REFERENCES TBL (ref) ON UPDATE CASCADE ON DELETE RESTRICT); INSERT INTO TBL_child SELECT id, ref FROM TBL`,
		content: allRows + "; TABLE TBL_child ORDER BY id",
	},
	"BeforeTrigger": {
		sql:     tableWith("id int PRIMARY KEY, ref int") + logged + "CREATE TRIGGER t BEFORE UPDATE OR DELETE ON TBL FOR EACH ROW EXECUTE FUNCTION TBL_log()",
		content: withLog,
	},
	"AfterTrigger": {
		sql:     tableWith("id int, ref int") + logged + "CREATE TRIGGER t AFTER INSERT ON TBL FOR EACH ROW EXECUTE FUNCTION TBL_log()",
		content: withLog, appends: true,
	},
	"TriggerOfAPartition": {
		sql: tableWith("id int PRIMARY KEY, ref int") + ` PARTITION BY RANGE (id); CREATE TABLE TBL_low PARTITION OF TBL FOR VALUES FROM (0) TO (6);
			CREATE TABLE TBL_rest PARTITION OF TBL DEFAULT` + logged + "CREATE TRIGGER t AFTER INSERT OR UPDATE OR DELETE ON TBL_low FOR EACH ROW EXECUTE FUNCTION TBL_log()",
		content: withLog,
	},
}

// modification is a record, and the statements that have its effect. bad is set if nothing can make it valid.
type modification struct {
	record, sql string
	bad         bool
}

func (s schema) write(id int, fields map[string]string) modification {
	m := modification{record: fmt.Sprintf(`{"id":%d`, id)}
	names, values, sets := "id", fmt.Sprint(id), []string{}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		m.record += fmt.Sprintf(",%q:%s", name, fields[name])
		names, values, sets = names+","+name, values+","+fields[name], append(sets, name+"="+fields[name])
	}
	m.record += "}"
	m.sql = fmt.Sprintf("INSERT INTO TBL (%s) VALUES (%s);", names, values)
	switch {
	case s.appends:
	case len(sets) == 0:
		m.sql = fmt.Sprintf("PERFORM FROM TBL WHERE id = %d; IF NOT FOUND THEN %s END IF;", id, m.sql)
	default:
		m.sql = fmt.Sprintf("UPDATE TBL SET %s WHERE id = %d; IF NOT FOUND THEN %s END IF;", strings.Join(sets, ","), id, m.sql)
	}
	return m
}

// randomCommit returns changes of few keys. Rows with the same columns tend to follow each other, so that they can be combined.
func (s schema) randomCommit(random *rand.Rand, withBadRows bool) (all []modification) {
	const keys = 12
	kind := 0
	for i := range 60 {
		if random.IntN(2) == 0 {
			kind = random.IntN(7)
		}
		id, fields := random.IntN(keys), map[string]string{}
		if kind != 1 && kind != 2 {
			fields["ref"] = []string{"null", fmt.Sprint(random.IntN(keys + 4))}[min(random.IntN(5), 1)]
			if s.deferred {
				fields["ref"] = fmt.Sprint(random.IntN(keys))
			}
		}
		if kind != 2 && kind != 3 {
			fields["n"] = fmt.Sprint(random.IntN(100))
		}
		m := s.write(id, fields)
		switch {
		case withBadRows && random.IntN(20) == 0:
			fields = map[string]string{"n": "-1"}
			if s.deferred {
				fields = map[string]string{"ref": "999"}
			}
			m = s.write(100+i, fields)
			m.bad = true
		case kind == 0 && !s.appends:
			m = modification{record: fmt.Sprintf(`-{"id":%d}`, id), sql: fmt.Sprintf("DELETE FROM TBL WHERE id = %d;", id)}
		}
		all = append(all, m)
	}
	for id := 0; id < keys && s.deferred; id++ { // all references are valid in the end
		all = append(all, s.write(id, nil))
	}
	return all
}

// K20, K21: the sink gives the tables that single statements give, and rejects exactly the bad rows. Rows that fail only because of the rows
// before them are left out, since the sink may accept those.
func (d database) equalsOneByOne(t *testing.T, name string, s schema) {
	got, want := strings.NewReplacer("TBL", "got_"+name), strings.NewReplacer("TBL", "want_"+name)
	d.Query(t, got.Replace(s.sql)+";"+want.Replace(s.sql))
	sink := d.sink("got_"+name, "key", map[bool]string{false: "id"}[s.appends])
	sink.Policy = skipping
	sink.Publish(t)
	random, bad := rand.New(rand.NewPCG(*seed, 0)), uint64(0)
	for commit := range 6 {
		changes, script := s.randomCommit(random, commit%3 == 2), "CREATE TEMP TABLE failed (i int); DO $do$BEGIN "
		for i, m := range changes {
			if !m.bad {
				script += fmt.Sprintf("BEGIN %s EXCEPTION WHEN integrity_constraint_violation THEN INSERT INTO failed VALUES (%d); END;\n", m.sql, i)
			}
		}
		failed := d.Query(t, want.Replace(script)+"END$do$; TABLE failed")
		var records []string
		for i, m := range changes {
			if !slices.Contains(failed, fmt.Sprint(i)) {
				records = append(records, m.record)
			}
			if m.bad {
				bad++
			}
		}
		sink.Write(t, records...)
		d.expect(t, got.Replace(s.content), d.Query(t, want.Replace(s.content))...)
		if n := sink.Rejected.Load(); n != bad || t.Failed() {
			t.Fatalf("seed %d, commit %d: %d rows are rejected, want %d; the rows were %s", *seed, commit, n, bad, records)
		}
	}
}

func TestOrder(t *testing.T) {
	d := start(t)
	for name, s := range schemas {
		t.Run("EqualsOneByOne/"+name, func(t *testing.T) { d.equalsOneByOne(t, strings.ToLower(name), s) })
	}
	t.Run("GivenIdentity", d.givenIdentity)
	t.Run("ChildWaitsForItsParent", d.childWaits)
	t.Run("CombinedOnRequest", d.combinedOnRequest)
}

func (d database) givenIdentity(t *testing.T) {
	d.Query(t, "CREATE TABLE copied (code text PRIMARY KEY, number int GENERATED ALWAYS AS IDENTITY, n int)")
	sink := d.sink("copied", "key", "code")
	sink.Publish(t)
	sink.Write(t, `{"code":"a","number":5,"n":1}`)
	sink.Write(t, `{"code":"a","number":5,"n":2}`, `{"code":"a","number":5}`)
	sink.Complete(t, publishtest.Rows(`{"code":"a","number":6,"n":3}`))
	sink.AwaitProblem(t, "GENERATED ALWAYS")
	d.expect(t, "TABLE copied", "a|5|2")
}

// K22: a row is rejected for a missing parent only after the parent's sink has written the same checkpoint.
func (d database) childWaits(t *testing.T) {
	d.Query(t, `CREATE TABLE orders (id int PRIMARY KEY); CREATE TABLE unrelated (id int);
		CREATE TABLE lines (id int REFERENCES orders); CREATE TABLE notes (id int REFERENCES orders DEFERRABLE INITIALLY DEFERRED)`)
	parent, unrelated := d.sink("orders", "key", "id"), d.sink("unrelated")
	parent.Complete(t, publishtest.Rows(`{"id":1}`))
	unrelated.Complete(t, publishtest.Rows(`{"id":1}`))
	children := []publishtest.Connected{d.sink("lines"), d.sink("notes")}
	for _, child := range children {
		child.Policy, child.Others = skipping, []publishtest.Connected{unrelated, parent}
		child.Complete(t, publishtest.Rows(`{"id":1}`, `{"id":2}`))
		child.Publish(t)
	}
	for _, child := range children {
		child.AwaitProblem(t, `same checkpoint to the table "orders"`)
	}
	parent.Publish(t)
	for _, child := range children {
		child.AwaitPublished(t, 1)
	}
	d.expect(t, "TABLE lines; TABLE notes", "1", "1")
}

func (d database) combinedOnRequest(t *testing.T) {
	d.Query(t, strings.ReplaceAll(schemas["BeforeTrigger"].sql, "TBL", "combined"))
	sink := d.sink("combined", "key", "id", "keep-order", "false")
	sink.Publish(t)
	sink.Write(t, `{"id":1,"n":1}`, `{"id":1,"n":2}`)
	d.expect(t, "SELECT n FROM combined; SELECT count(*) FROM combined_log", "2", "0")
}
