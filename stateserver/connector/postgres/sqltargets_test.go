//go:build full

package postgres_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

func TestSQLTargets(t *testing.T) {
	t.Parallel()
	d := start(t)
	for name, run := range map[string]func(*testing.T){
		"Differences": d.differences, "Cascade": d.cascade, "Guard": d.guard, "Doubts": d.doubts, "Policies": d.policies, "Owners": d.owners,
	} {
		t.Run(name, run)
	}
	t.Run("Omitted", d.omitted)
	t.Run("ReportDuringClaim", d.reportDuringClaim)
	t.Run("Crash", d.crash)
}

// K27
func (d database) differences(t *testing.T) {
	view := d.view(t, "diff", "k int PRIMARY KEY, n numeric, j json")
	d.openGate(t, view).Write(t, release(1, "C0", "I0 1|1|{}", "I0 2|2.0|NULL", "I0 3|3|NULL")...)
	d.Query(t, "CREATE TABLE before AS SELECT xmin AS version FROM diff LIMIT 1; CREATE UNIQUE INDEX ON diff (n)")
	d.openGate(t, view).Write(t, release(2, "C0", "I0 1|1|{}", "I0 2|2.00|NULL", "I0 4|4|NULL")...)
	const rows = "SELECT k, n, diff.xmin = version FROM diff, before ORDER BY 1"
	d.expect(t, rows, "1|1|t", "2|2.00|f", "4|4|f")
	d.Query(t, "REVOKE TEMPORARY ON DATABASE shop FROM PUBLIC, app")
	d.openGate(t, view).Write(t, append(release(3, "C0", "I0 1|1|{}", "I0 2|4|NULL", "I0 4|2|NULL"), release(4, "U0 5|5|NULL")...)...)
	d.expect(t, rows+"; SELECT relname FROM pg_class WHERE relname LIKE '%staging%'", "1|1|t", "2|4|f", "4|2|f", "5|5|f")
	d.Query(t, "GRANT TEMPORARY ON DATABASE shop TO app")
}

// K27
func (d database) cascade(t *testing.T) {
	d.openGate(t, d.view(t, "teams", "k int PRIMARY KEY, place int")).Write(t, release(1, "C0", "I0 1|1", "I0 2|2")...)
	d.Query(t, "CREATE TABLE notes (k int REFERENCES teams ON DELETE CASCADE); INSERT INTO notes VALUES (1), (2); ALTER TABLE teams ADD UNIQUE (place)")
	sink := d.openGate(t, d.view(t, "teams", "k int PRIMARY KEY, place bigint, added int"))
	sink.Write(t, release(2, "C0", "I0 1|1|0", "I0 2|2|0")...)
	sink.Complete(t, publishtest.Rows(release(3, "U0 1|2|0", "U0 2|1|0")...))
	expectStop(t, sink, "DEFERRABLE")
	d.Query(t, "ALTER TABLE teams DROP CONSTRAINT teams_place_key, ADD UNIQUE (place) DEFERRABLE")
	sink.AwaitPublished(t, 2)
	d.expect(t, "SELECT * FROM teams JOIN notes USING (k) ORDER BY 1", "1|2|0", "2|1|0")
}

// K28
func (d database) guard(t *testing.T) {
	sink := d.openGate(t, d.view(t, "guarded", "k int PRIMARY KEY"))
	sink.Write(t, release(1, "C0", "I0 1")...)
	for _, write := range []string{"TRUNCATE guarded", "DELETE FROM guarded", "RESET ROLE; SET session_replication_role = replica; UPDATE guarded SET k = 2"} {
		d.expect(t, "DO $$ BEGIN "+write+"; EXCEPTION WHEN wrong_object_type THEN END $$; TABLE guarded", "1")
	}
	d.Query(t, "VACUUM FULL guarded; ALTER TABLE guarded RENAME TO moved")
	sink.Write(t, release(2, "I0 2")...)
	d.expect(t, "SELECT count(*) FROM moved; "+doubtOf("moved"), "2", "NULL")
}

func doubtOf(table string) string {
	return "SELECT doubt FROM holdfast_targets WHERE relation = '" + table + "'::regclass"
}

// K29
func (d database) doubts(t *testing.T) {
	d.Query(t, "CREATE FUNCTION zero() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.v = 0; RETURN NEW; END'")
	for want, harm := range map[string]string{
		"truncated": "TRUNCATE copy", "another session": "DELETE FROM copy WHERE k = 1", `column "v"`: "ALTER TABLE copy DROP v, ADD v int",
		"a trigger": "CREATE TRIGGER zero BEFORE INSERT ON copy FOR EACH ROW EXECUTE FUNCTION zero()",
	} {
		d.Query(t, "DROP TABLE IF EXISTS copy; CREATE TABLE copy (k int PRIMARY KEY, v int)")
		sink, n := d.openGate(t, d.target(t, "copy")), 0
		write := func() {
			n++
			sink.Write(t, release(n, "U0 1|1", "U0 2|2")...)
		}
		await.Until(t, await.Patience(), "the statistics to count the job's own writes", func() bool {
			write()
			return d.Query(t, "SELECT pg_stat_get_tuples_updated('copy'::regclass) > 0")[0] == "t"
		})
		write()
		d.expect(t, doubtOf("copy"), "NULL")
		d.Query(t, harm)
		await.Until(t, await.Patience(), "a doubt with "+want, func() bool {
			write()
			return strings.Contains(d.Query(t, doubtOf("copy"))[0], want)
		})
	}
}

// K29
func (d database) policies(t *testing.T) {
	view := d.view(t, "policed", "k int PRIMARY KEY")
	sink := d.openGate(t, view)
	sink.Write(t, release(1, "C0", "I0 1", "I0 2")...)
	d.Query(t, "ALTER TABLE policed ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY visible ON policed USING (k > 1)")
	sink.Write(t, append(release(2, "D0 2", "I0 3"), release(3, "D0 3")...)...)
	sink.Complete(t, publishtest.Rows(release(4, "D0 1")...))
	expectStop(t, sink, "row security")
	d.openGate(t, view).Write(t, release(9, "C0", "I0 4")...)
	d.expect(t, "SELECT row_security_active('policed'); RESET ROLE; TABLE policed", "t", "4")
}

// K29
func (d database) crash(t *testing.T) {
	d.Query(t, "CREATE UNLOGGED TABLE keyed (k int PRIMARY KEY); CREATE UNLOGGED TABLE appended (k int); CREATE UNLOGGED TABLE emptied (k int PRIMARY KEY)")
	sink := d.openGate(t, d.target(t, "keyed"), d.target(t, "appended"), d.target(t, "emptied"))
	sink.Write(t, release(1, "I0 1", "I1 1", "I2 1")...)
	sink.Write(t, release(2, "D2 1")...)
	d.Kill()
	d.Restart()
	sink.Write(t, release(3, "I0 2")...)
	d.expect(t, "SELECT relation::regclass FROM holdfast_targets WHERE doubt LIKE '%crash%' ORDER BY name", "appended", "keyed")
}

// K31
func (d database) owners(t *testing.T) {
	results := []*planv1.Result{d.view(t, "contested", "k int")}
	attend := func(r *postgres.Registry) *postgres.RivalError {
		found, err := r.Attend(t.Context(), func() bool { return true })
		require.NoError(t, errors.Join(err, r.Report(t.Context(), "failed", "it's $1", nil)))
		return found.Rival
	}
	first := d.registry(t, postgres.Owner{Cluster: "a", Job: "job", Results: results})
	pooled, err := postgres.OpenRegistry(t.Context(), d.sink("t", "url", d.StartPgBouncer()).Spec.Properties, d.env, postgres.Owner{Cluster: "b", Job: "job", Results: results})
	require.NoError(t, err)
	defer pooled.Close()
	if attend(first) != nil || attend(pooled) == nil {
		t.Fatal("the first job must own the view, and the second must wait")
	}
	d.expect(t, "SELECT state, error FROM holdfast_status", "failed|it's $1")
	first.Close()
	await.Until(t, await.Patience(), "the view to be stopped", func() bool { return d.Query(t, "SELECT state FROM holdfast_status")[0] == "stopped" })
	if rival := attend(pooled); rival != nil {
		t.Fatalf("a stopped job keeps its view: %v", rival)
	}
	d.expect(t, "SELECT state FROM holdfast_status", "failed")
}

// K31: the node that has submitted a rebuild may die before it releases the views that the new script omits.
func (d database) omitted(t *testing.T) {
	results := []*planv1.Result{d.view(t, "kept", "k int"), d.view(t, "omitted", "k int")}
	for _, script := range [][]*planv1.Result{results, results[:1]} {
		r := d.registry(t, postgres.Owner{Cluster: "a", Job: "shrinks", Results: script})
		_, err := r.Attend(t.Context(), func() bool { return true })
		require.NoError(t, errors.Join(err, r.Report(t.Context(), "current", "", nil)))
	}
	d.expect(t, "SELECT name, state FROM holdfast_status WHERE job = 'shrinks' ORDER BY 1", "kept|current", "omitted|stopped")
}

// A report that waited for one row while it held another could deadlock with the user's command.
func (d database) reportDuringClaim(t *testing.T) {
	owner := postgres.Owner{Cluster: "a", Job: "reported", Results: []*planv1.Result{d.view(t, "reported", "k int PRIMARY KEY")}}
	leader, command := d.registry(t, owner), d.registry(t, owner)
	_, err := leader.Attend(t.Context(), func() bool { return true })
	require.NoError(t, err)
	require.NoError(t, command.BeginClaim(t.Context(), false))
	require.NoError(t, leader.Report(t.Context(), "current", "", nil))
	_, err = command.Commit(t.Context())
	require.NoError(t, err)
	require.NoError(t, leader.Report(t.Context(), "current", "", nil))
	d.expect(t, "SELECT state FROM holdfast_status WHERE job = 'reported'", "current")
}
