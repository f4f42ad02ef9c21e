//go:build full

package sql

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
)

// The first view has a lookup, so it would get another result if it were computed again.
func TestGraft_AChangedScriptKeepsItsOtherViews(t *testing.T) {
	t.Parallel()
	k := kafka.Shared(t)
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s", ledger)
	clicks := k.Topic("clicks", 2)
	script := fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');
		CREATE FOREIGN TABLE clicks (entry int) SERVER bus OPTIONS (topic '%s');
		CREATE MATERIALIZED VIEW paid AS SELECT sum(cents) FROM clicks JOIN lookup(entries) ON id = entry;`, k.Bootstrap, clicks)
	const ratio, clicked = "CREATE MATERIALIZED VIEW ratio AS SELECT sum(100 / %s) FROM entries;", "CREATE MATERIALIZED VIEW clicked AS SELECT count(*) FROM clicks;"
	produce(t, k, clicks, `{"entry":5}`, `{"entry":6}`)
	r.submit("ledger", script+fmt.Sprintf(ratio, "cents"))
	r.await("the first result", "SELECT sum = 11 FROM paid")
	r.run("UPDATE entries SET cents = 0 WHERE id = 5")
	r.awaitState("paid", "failed", "division by zero")

	r.submit("ledger", script+clicked+fmt.Sprintf(ratio, "nullif(cents, 0)"))
	produce(t, k, clicks, `{"entry":7}`)
	r.await("all three views", "SELECT (p.sum, count, r.sum) = (18, 3, (SELECT sum(100 / nullif(cents, 0)) FROM entries)) FROM paid p, clicked, ratio r")
	r.awaitState("ratio", "current", "")

	r.cluster.Restart(0)
	r.submit("ledger", script+clicked)
	r.awaitState("ratio", "stopped", "no longer maintains")
	produce(t, k, clicks, `{"entry":8}`)
	r.await("the remaining views", "SELECT (sum, count) = (26, 4) FROM paid, clicked")
	r.returns("1", "SELECT count(*) FROM pg_replication_slots")
}

func TestGraft_AScriptCanAskForIndependentViews(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s", ledger)
	const total, notes = "SELECT sum(cents) FROM entries", "SELECT id, length(note) FROM entries"
	const script = `SET "sql.independent-views" = true; CREATE MATERIALIZED VIEW total AS ` + total + "; CREATE MATERIALIZED VIEW notes AS " + notes
	r.submit("ledger", script)
	r.awaitState("notes", "current", "")
	othersGoOn := func(state, cause string) {
		t.Helper()
		r.run("DELETE FROM entries WHERE id = (SELECT max(id) FROM entries)")
		r.awaitState("notes", state, cause)
		r.await("the healthy view", equal("SELECT sum FROM total", total))
		r.awaitState("total", "current", "")
	}
	recovers := func() {
		t.Helper()
		r.await("the other view", equal("TABLE notes", notes))
		r.awaitState("notes", "current", "")
	}

	unlock := r.begin("LOCK notes")
	othersGoOn("delayed", "locked")
	unlock()
	recovers()

	r.run("ALTER TABLE entries DROP note")
	othersGoOn("failed", "note")
	r.run("ALTER TABLE entries ADD note text DEFAULT 'back'")
	recovers()

	r.run("DROP TABLE notes")
	othersGoOn("failed", "dropped")
	r.submit("ledger", script)
	recovers()
	r.cluster.CommandLine().Must("sql", "verify", "ledger")
}
