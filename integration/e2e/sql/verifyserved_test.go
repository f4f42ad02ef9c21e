//go:build full

package sql

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// tamper changes the table of a view as the job does, so that nothing notices.
func (r *rig) tamper(view, change string) {
	r.t.Helper()
	r.run("SELECT set_config('holdfast.writing', '%s'::regclass::oid || '/1', true); UPDATE %[1]s SET %s", view, change)
}

func (r *rig) awaitServed() {
	r.t.Helper()
	r.await("all views to be current", "SELECT bool_and(state = 'current') FROM holdfast.views")
}

// Q131, D7: `mine` fails for any other role than alice.
func TestVerify_UsesTheOwnerAndTheSettingsOfEachView(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, "RESET ROLE; CREATE ROLE alice ROLE app")
	r.run("%s", ledger)
	r.serve("--set", "sql.recompute.share=1")
	r.run(`GRANT CREATE ON SCHEMA holdfast, public TO alice; GRANT SELECT ON entries TO alice;
		CREATE TABLE secrets (id int PRIMARY KEY); INSERT INTO secrets VALUES (1), (2); GRANT SELECT ON secrets TO alice;
		ALTER TABLE secrets ENABLE ROW LEVEL SECURITY; CREATE POLICY one ON secrets USING (id = 1)`)
	r.run(`SET LOCAL IntervalStyle = iso_8601; SET LOCAL TIME ZONE UTC;
		SELECT holdfast.create_view('rails', 'SELECT id, at::date, cents FROM entries'),
			holdfast.create_view('spans', 'SELECT (id * interval ''1 hour'')::text AS span FROM entries')`)
	r.run(`SET LOCAL ROLE alice; SET LOCAL TIME ZONE 'America/Lima';
		CREATE FUNCTION mine(n int) RETURNS int LANGUAGE plpgsql AS $$BEGIN ASSERT current_user = 'alice', 'it ran as ' || current_user; RETURN n; END$$;
		SELECT holdfast.create_view('hers', 'SELECT account, at::date AS day, sum(cents) AS cents FROM entries GROUP BY 1, 2'),
			holdfast.create_view('stacked', 'SELECT day, sum(hers.cents), count(*) FROM hers JOIN entries USING (account) GROUP BY 1'),
			holdfast.create_view('policed', 'SELECT mine(id) AS id FROM secrets')`)
	r.declare(served{"recent": "SELECT count(*) FROM entries WHERE at > now() - interval '100 years'"})
	r.awaitServed()
	stop := r.repeat(5*time.Millisecond, func() string { return "UPDATE entries SET cents = cents + 1 WHERE id = 1" })
	r.verify("serve-shop", 0, "rails equals", "spans equals", "hers equals", "stacked equals", "policed equals the database's answer of 1 row", "recent equals")
	stop()
	r.tamper("hers", "cents = -1 WHERE account = 3")
	r.tamper("policed", "id = 2")
	r.tamper("recent", "count = 7")
	r.verify("serve-shop", 1, "hers differs", "extra    (3,2026-03-01,-1)", "policed differs", "recent differs", "extra    (7)", "rails equals")
}

// Q131
func TestVerify_TellsOpenDifferencesFromWrongRows(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s", ledger)
	r.serve("--set", "sql.recompute.share=1")
	recomputed := func(views served) {
		for name, query := range views {
			r.run("SELECT holdfast.create_view('%s', $$%s$$, mode => 'recomputed'), holdfast.set_lag('%[1]s', '1 hour')", name, query)
		}
		r.awaitServed()
	}
	recomputed(served{
		"stamped": "SELECT account, sum(cents) AS cents, now() AS at, gen_random_uuid() AS id FROM entries GROUP BY 1",
		"hourly":  "SELECT sum(cents) AS cents FROM entries",
		"listed":  "SELECT string_agg(id::text, ',') AS ids FROM entries WHERE id IN (11, 12)",
		"summed":  "SELECT sum(cents::float8) AS cents FROM entries WHERE id = 100",
	})
	r.run("DELETE FROM entries WHERE id = 1")
	r.tamper("listed", "ids = '12,11'")
	r.tamper("summed", "cents = 100.000002")
	r.verify("serve-shop", 0, "stamped equals", "left out: at, id", "hourly equals", "it was behind", "whose order was not compared", "7 digits")

	recomputed(served{
		"tied":    "SELECT id FROM entries WHERE id IN (7, 14) ORDER BY account LIMIT 1",
		"ordered": "SELECT array_agg(id ORDER BY account) AS ids FROM entries WHERE id IN (7, 14)",
		"sample":  "SELECT id FROM entries WHERE random() < 0.5",
	})
	r.run(`SELECT holdfast.create_view('manual', 'SELECT count(*) FROM entries'), holdfast.set_lag('manual', 'on demand');
		SELECT holdfast.create_view('broken', 'SELECT 1 / (id - 2) AS n FROM entries', with_data => false); DELETE FROM entries WHERE id = 3`)
	r.awaitView("broken", "failed", "division by zero")
	r.tamper("tied", "id = 21 - id")
	r.tamper("ordered", "ids = ARRAY[ids[2], ids[1]]")
	var doubts []string
	for name, why := range map[string]string{
		"tied": "the query depends on an order", "ordered": "only the order within lists", "sample": "its rows depend on chance",
		"manual": "it is refreshed only on demand", "broken": "its state is failed",
	} {
		doubts = append(doubts, fmt.Sprintf("%s cannot be compared: %s", name, why))
	}
	r.verify("serve-shop", 5, doubts...)

	r.run("SELECT holdfast.drop_view(name) FROM holdfast.views WHERE name NOT IN ('stamped', 'hourly', 'listed', 'summed')")
	r.tamper("listed", "ids = '21,11'")
	r.tamper("summed", "cents = 100.01")
	r.tamper("hourly", "cents = 0")
	r.verify("serve-shop", 1, "listed differs", `extra    ("21,11")`, "summed differs", "hourly differs", "stamped equals")
}

// Q131
func TestVerify_DecidesViewsThatNumberTheirRowsInNoOrder(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s", ledger)
	r.serve("--set", "sql.recompute.share=1")
	const query = "SELECT row_number() OVER () AS n, id, cents FROM entries WHERE id IN (7, 14)"
	r.run("SELECT holdfast.create_view('numbered', $$%s$$), holdfast.create_view('rerun', $$%[1]s$$, mode => 'recomputed')", query)
	r.awaitServed()
	r.tamper("rerun", "n = 3 - n")
	r.verify("serve-shop", 0, "numbered equals", "rerun equals", "which row has which number was not compared: n")
	r.run("SELECT holdfast.drop_view('rerun')")
	r.tamper("numbered", "n = 3 - n")
	r.verify("serve-shop", 0, "numbered equals")
	r.tamper("numbered", "n = 1")
	r.verify("serve-shop", 1, "numbered differs", "note: only the numbers")
	r.tamper("numbered", "cents = -1 WHERE id = 7")
	r.verify("serve-shop", 1, "numbered differs", "1 missing, 1 extra")
}

// Q131: release 0.5.0 has exited with 1 here, and a monitor may ignore the code 5.
func TestVerify_FailsForAnIncrementalViewThatMayHaveTies(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s", ledger)
	r.serve()
	r.declare(served{"largest": "SELECT id, cents FROM entries ORDER BY cents DESC LIMIT 3"})
	r.awaitServed()
	r.tamper("largest", "cents = -1 WHERE id = 100")
	r.verify("serve-shop", 1, "largest differs", "extra    (100,-1)", "note: the query depends on an order")
}
