//go:build full

package sql

import (
	"encoding/hex"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func TestNeighbours_AScriptStopsNoSubscriber(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s; CREATE SCHEMA reports", sales)
	r.db.Query(t, "RESET ROLE; CREATE PUBLICATION everything FOR ALL TABLES")
	r.db.Query(t, "RESET ROLE; SELECT pg_create_logical_replication_slot('replica', 'pgoutput')")
	r.refuses("the publication everything", r.command("totals", salesScript)...)
	r.refuses("the publication everything", "sql", "serve", "--database", r.db.URL(), "--password", "${env:HOLDFAST_SECRET_PG}")
	r.returns("sales", "SELECT string_agg(relname, ' ') FROM pg_stat_user_tables")

	r.submit("totals", salesScript, "--set", "holdfast.subscribers=ready")
	r.change("SELECT")
	r.submit("totals", salesScript)
	r.submit("totals", salesScript, "--rebuild")
	r.change("DELETE FROM sales WHERE id = 1")
	r.refuses("the publication everything", r.command("totals", strings.Replace(salesScript, "shop,", "shop, count(*),", 1), "--rebuild")...)

	r.db.Query(t, "RESET ROLE; DROP PUBLICATION everything; CREATE PUBLICATION reports FOR TABLES IN SCHEMA reports")
	const other = "CREATE MATERIALIZED VIEW reports.other AS TABLE sales"
	r.refuses("the publication reports", r.command("other", other)...)
	r.submit("other", "SET holdfast.subscribers = ready;"+other)
	r.submit("third", "CREATE MATERIALIZED VIEW third AS TABLE sales")
}

// expectHidden checks that a role finds no text in any of Holdfast's relations.
func (r *rig) expectHidden(role, text string) {
	r.t.Helper()
	const readable = "RESET ROLE; SELECT oid::regclass FROM pg_class WHERE (relname ~ '^holdfast' OR relnamespace = to_regnamespace('holdfast')) " +
		"AND relkind IN ('r', 'v') AND relname <> 'listing' AND has_table_privilege('%s', oid, 'SELECT')"
	for _, relation := range r.db.Query(r.t, fmt.Sprintf(readable, role)) {
		rows := r.db.Query(r.t, fmt.Sprintf("RESET ROLE; SET ROLE %s; SELECT t::text FROM %s t", role, relation))
		if all := strings.Join(rows, "\n"); strings.Contains(all, text) {
			r.t.Errorf("%s reads in %s: %s", role, relation, all)
		}
	}
}

func TestNeighbours_ADumpWorksAndErrorsShowNoHiddenValue(t *testing.T) {
	t.Parallel()
	const query = "SELECT sum(salary::int) FROM people"
	for status, start := range map[string]func(*rig){
		"holdfast_status": func(r *rig) {
			r.submit("costs", `SET "sql.independent-views" = true; CREATE MATERIALIZED VIEW costs AS `+query)
		},
		"holdfast.views": func(r *rig) {
			r.serve()
			r.declare(served{"costs": query})
		},
	} {
		t.Run(status, func(t *testing.T) {
			t.Parallel()
			r := newRigWith(t, harness.Options{Size: 1})
			r.db.Query(t, "RESET ROLE; CREATE USER reader; CREATE USER backup PASSWORD '"+postgrestest.Password+"'")
			r.run(`CREATE TABLE people (email text PRIMARY KEY, salary text); GRANT SELECT ON people TO backup;
				ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader;
				CREATE SCHEMA other; ALTER DEFAULT PRIVILEGES IN SCHEMA other GRANT SELECT ON TABLES TO backup`)
			start(r)
			r.await("the view", "SELECT count(*) = 1 FROM costs")
			r.run("INSERT INTO people VALUES ('hidden@example.com', '98,765')")
			r.await("the value for the job's role", "SELECT error ~ '98,765' FROM "+status)
			r.expectHidden("reader", "98,765")
			url := strings.Replace(r.db.URL(), "//app@", "//backup@", 1) + "?password=" + postgrestest.Password
			if out, err := exec.Command(r.db.Program("pg_dump"), url).CombinedOutput(); err != nil {
				t.Errorf("the dump fails: %.500s", out)
			}

			r.run("ALTER TABLE people ENABLE ROW LEVEL SECURITY; DELETE FROM people")
			r.await("the repair", "SELECT state = 'current' FROM "+status)
			r.run("INSERT INTO people VALUES ('hidden@example.com', '43,210')")
			r.await("the error without its value", "SELECT state = 'failed' AND error ~ 'the role backup may read' FROM "+status)
			r.expectHidden("backup", "43,210")
			r.expectHidden("backup", "hidden@")

			r.run("DELETE FROM people; REVOKE SELECT ON costs FROM backup")
			r.await("the repair", "SELECT state = 'current' FROM "+status)
			unlock := r.begin("LOCK costs IN SHARE MODE")
			r.run("INSERT INTO people VALUES ('hidden@example.com', '7654321')")
			r.awaitDescribed(r.jobs[0], "all views wait")
			r.expectHidden("backup", hex.EncodeToString([]byte("7654321")))
			unlock()
			r.await("the row", "SELECT sum = 7654321 FROM costs")
		})
	}
}

func TestNeighbours_AScriptStopsNoDump(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, "RESET ROLE; CREATE USER backup PASSWORD '"+postgrestest.Password+"'")
	r.run("%s; GRANT SELECT ON sales TO backup", sales)
	r.submit("totals", salesScript)
	r.change("SELECT")
	url := strings.Replace(r.db.URL(), "//app@", "//backup@", 1) + "?password=" + postgrestest.Password
	if out, err := exec.Command(r.db.Program("pg_dump"), url).CombinedOutput(); err != nil {
		t.Errorf("the dump fails: %.500s", out)
	}

	r.run("CREATE MATERIALIZED VIEW hidden AS SELECT 1 AS n")
	const other = "CREATE MATERIALIZED VIEW other AS TABLE sales"
	r.submit("totals", salesScript, "--rebuild")
	r.refuses("the role backup could no longer dump", r.command("other", other)...)
	r.submit("other", other, "--set", "holdfast.dumps=ready")
	r.await("the view without the grant", "SELECT NOT has_table_privilege('backup', 'other', 'SELECT')")
}

func TestNeighbours_ALockedPartitionDelaysNoOtherView(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run(`%s; CREATE TABLE events (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE early (id int PRIMARY KEY); INSERT INTO early VALUES (1);
		ALTER TABLE events ATTACH PARTITION early FOR VALUES FROM (0) TO (10)`, ledger)
	r.serve()
	other, counted := served{"total": "SELECT sum(cents) FROM entries"}, served{"counted": "SELECT count(*) FROM events"}
	r.declare(other)
	r.declare(counted)
	r.readOwnWrites(counted)
	unlock := r.begin("LOCK early")
	for range 5 {
		r.run("UPDATE entries SET cents = cents + 1 WHERE id = 1")
		r.readOwnWrites(other)
	}
	unlock()
	r.run("INSERT INTO events VALUES (2)")
	r.readOwnWrites(counted)
}

func TestNeighbours_ANewViewThatWaitsForALockDelaysNoOther(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s; %s; CREATE TABLE shops AS SELECT 1 AS id; ALTER TABLE shops ADD PRIMARY KEY (id)", ledger, sales)
	r.serve()
	other := served{"total": "SELECT sum(cents) FROM entries"}
	r.declare(other)
	proceeds := func() {
		t.Helper()
		r.run("UPDATE entries SET cents = cents + 1 WHERE id = 1")
		r.readOwnWrites(other)
	}
	proceeds()
	for _, c := range []struct{ lock, mode string }{{"SHARE UPDATE EXCLUSIVE", "incremental"}, {"SHARE", "recomputed"}, {"EXCLUSIVE", "incremental"}} {
		unlock := r.begin("LOCK sales IN " + c.lock + " MODE")
		holder := r.run("SELECT pid FROM pg_locks WHERE relation = 'sales'::regclass AND granted AND mode ~ 'Exclusive|^ShareLock'")
		r.run("SELECT holdfast.create_view('totals', $$%s$$, mode => '%s')", salesQuery, c.mode)
		r.awaitView("totals", "building", "process "+holder+" has locked public.sales")
		other["later"] = "TABLE shops"
		r.run("SELECT holdfast.create_view('later', 'TABLE shops', replace => true)")
		proceeds()
		unlock()
		r.run("UPDATE sales SET cents = cents + 1")
		r.readOwnWrites(served{"totals": salesQuery})

		unlock = r.begin("LOCK sales IN " + c.lock + " MODE")
		r.run("SELECT holdfast.drop_view('totals')")
		r.await("the job to drop the view", "SELECT NOT EXISTS (SELECT FROM holdfast.holdfast_progress WHERE name ~ '^totals')")
		proceeds()
		unlock()
		r.await("the table to leave the publication", "SELECT NOT EXISTS (SELECT FROM pg_publication_rel WHERE prrelid = 'sales'::regclass)")
	}

	// An older transaction keeps the reading from beginning, until the table is locked.
	end := r.begin("SELECT pg_current_xact_id()")
	r.run("SELECT holdfast.create_view('totals', $$%s$$)", salesQuery)
	r.awaitView("totals", "building", "must end first")
	unlock := r.begin("LOCK sales")
	end()
	r.awaitView("totals", "building", "has locked public.sales")
	proceeds()
	unlock()
	r.readOwnWrites(served{"totals": salesQuery})
}

func TestNeighbours_ARebuildWithoutKafkaIsRefused(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s", sales)
	r.submit("totals", salesScript)
	r.change("SELECT")
	script := fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');
		CREATE FOREIGN TABLE events (id int) SERVER bus OPTIONS (topic 'events');
		CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM events`, testport.Free(t, 1)[0])
	r.refuses("events cannot be read", r.command("totals", script, "--rebuild")...)
}

func TestNeighbours_ASelectLeavesNothingHoweverItEnds(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s", sales)
	const nothingLeft = "SELECT NOT EXISTS (" + leftovers + ")"
	u := terminal{t, r.db, t.TempDir()}
	watch := func() running {
		return u.spawn(r.cluster.ClientEnv(), r.command("watch", "SELECT id * 1001 FROM sales")...).prints("3003")
	}
	p := watch()
	r.db.Query(t, "RESET ROLE; SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots; INSERT INTO sales VALUES (4, 1, 1)")
	require.NoError(t, p.prints("4004").Signal(syscall.SIGHUP))
	<-p.Done()
	expectNothingLeft(t, r.db)

	watch().Kill()
	r.await("nothing to be left by a killed command", nothingLeft)
	watch()
	r.cluster.Kill(0)
	r.await("nothing to be left by a killed node", nothingLeft)
}

func TestNeighbours_AScriptReturnsTheReplicaIdentity(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("CREATE TABLE log (n int); CREATE TABLE own (n int); ALTER TABLE own REPLICA IDENTITY FULL")
	const identities = "SELECT string_agg(relreplident::text, '' ORDER BY relname) FROM pg_class WHERE relname IN ('log', 'own')"
	for _, name := range []string{"first", "second"} {
		r.submit(name, "CREATE MATERIALIZED VIEW "+name+" AS SELECT count(*) FROM log, own")
		r.await(name, "SELECT count(*) = 1 FROM "+name)
	}
	r.submit("first", "DROP MATERIALIZED VIEW first")
	r.returns("ff", identities)
	r.submit("second", "DROP MATERIALIZED VIEW second")
	r.returns("df", identities)
	expectNothingLeft(t, r.db)
}

func TestNeighbours_ServeDropsOnlyThePublicationsOfADump(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s", ledger)
	const dumped = "holdfast_serve_laptop_0123456789ab"
	r.run("CREATE PUBLICATION %s; CREATE PUBLICATION %[1]s_inserts; CREATE PUBLICATION own", dumped)
	r.submit("serve-stats", "CREATE MATERIALIZED VIEW total AS SELECT sum(cents) FROM entries")
	r.await("the script's view", "SELECT count(*) = 1 FROM total")
	r.serve()
	r.returns("holdfast_serve_stats own", "SELECT string_agg(regexp_replace(pubname, '_[0-9a-f]{12}$', ''), ' ' ORDER BY pubname) "+
		"FROM pg_publication WHERE pubname !~ 'serve_shop'")
}

func TestNeighbours_AViewNamesItsLockedInput(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s; %s", ledger, audit)
	r.serve()
	other, recomputed := served{"total": "SELECT sum(cents) FROM entries"}, served{"stamped": "SELECT count(*), now() > 'epoch' AS late FROM audit"}
	r.declare(other)
	r.run("SELECT holdfast.create_view('stamped', $$%s$$, mode => 'recomputed')", recomputed["stamped"])
	r.readOwnWrites(recomputed)
	unlock := r.begin("LOCK second")
	holder := r.run("SELECT pid FROM pg_locks WHERE relation = 'second'::regclass AND mode = 'AccessExclusiveLock'")
	r.awaitView("stamped", "delayed", "process "+holder+" has locked public.second")
	r.run("DELETE FROM entries WHERE id = 1")
	r.readOwnWrites(other)
	unlock()
	r.readOwnWrites(recomputed)
}

func TestNeighbours_ServeNamesAPooler(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	_, said, code := r.cluster.CommandLine().Run("sql", "serve", "--database", r.db.StartPgBouncer(), "--password", "${env:HOLDFAST_SECRET_PG}")
	if code == 0 || !strings.Contains(said, "connect to the database directly") {
		t.Errorf("got the exit code %d, and want a refusal that names the pooler in: %s", code, said)
	}
}
