//go:build full

package pgdeclare

import (
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/require"
)

// onlyAlice is code that fails unless alice runs it.
const onlyAlice = `CREATE FUNCTION mine(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$
	BEGIN ASSERT current_user = 'alice', 'it ran as ' || current_user; RETURN n; END $$;
	CREATE DOMAIN checked AS int CHECK (public.mine(VALUE) > 0);`

// D6
func callers(r *rig) {
	alice, bob := r.as("alice"), r.as("bob")
	alice.must(onlyAlice + `CREATE MATERIALIZED VIEW m AS SELECT mine(id)::checked AS n, '{1}'::checked[] AS list FROM orders;
		CREATE INDEX ON m ((n + mine(1))); CREATE VIEW plain AS SELECT n, '{2}'::checked[] FROM m`)
	r.admin.expect(`SELECT holdfast.adopt_view('m'); SELECT holdfast.refresh_view('m');
		SELECT holdfast.create_view('m', 'SELECT mine(1)::checked AS n, 2::checked AS other', replace => true); SELECT current_user`, "postgres")
	require.NoError(r.t, r.write(r.view("m"), "-1|2", "+3|4"))
	for _, call := range []string{"refresh_view('m')", "drop_view('m')", "restore_view('m')", "create_view('m', 'SELECT 1', replace => true)"} {
		bob.refuses("SELECT holdfast."+call, "must be owner")
	}
	bob.refuses("SELECT holdfast.run_as('alice', 'SELECT 1', '{}')", "42501")
	bob.refuses(createProxy("alice", "() RETURNS void", "BEGIN END"), "42501")
	r.admin.must("SELECT holdfast.restore_view('m')")

	alice.must(`SELECT holdfast.create_view('secrets', 'SELECT rolname FROM pg_authid', false);
		SELECT holdfast.create_view('escape', $$SELECT set_config('role', 'none', true)$$, false)`)
	r.admin.refuses("SELECT holdfast.refresh_view('secrets')", "permission denied")
	r.admin.refuses("SELECT holdfast.refresh_view('escape')", `cannot set parameter "role"`)
	bob.must(createRevenue)
	r.expectIn("a stranger's view", r.view("revenue").Problem, "GRANT bob TO app")
	r.must("REVOKE TEMPORARY ON DATABASE callers FROM PUBLIC")
	r.expectIn("no temporary objects", r.view("escape").Problem, "GRANT TEMPORARY")
}

// D8
func triggers(r *rig) {
	const define = "CREATE OR REPLACE FUNCTION act() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM mine(1); %s; RETURN NULL; END$$;"
	alice := r.as("alice")
	alice.must(onlyAlice + createRevenue + fmt.Sprintf(define, "NULL") + `CREATE TRIGGER act AFTER INSERT ON revenue EXECUTE FUNCTION act();
		CREATE TABLE log (n int); CREATE FUNCTION late() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM public.mine(1); RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER late AFTER INSERT ON log INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION late()`)
	v := r.view("revenue")
	const leftovers = `SELECT current_setting('search_path'), current_setting('work_mem'), (SELECT count(*) FROM pg_cursors),
		(SELECT count(*) FROM pg_prepared_statements), to_regclass('pg_temp.t'), to_regproc('pg_temp.holdfast_proxy')`
	clean := r.job.must(leftovers)
	for code, want := range map[string]string{
		"SET search_path = public; SET work_mem = '77MB'; SET LOCAL work_mem = DEFAULT": "<nil>",
		"EXECUTE 'DECLARE c CURSOR WITH HOLD FOR SELECT mine(id) FROM orders'":          "<nil>",
		"CREATE TEMP TABLE t (); PREPARE p AS SELECT 1":                                 "<nil>",
		"PREPARE p AS SELECT 1; RAISE 'failed'":                                         "failed",
		"RESET ROLE":                                                                    `cannot set parameter "role"`,
		"DELETE FROM holdfast.holdfast_progress":                                        "permission denied",
		"DELETE FROM revenue":                                                           "cannot change",
		"INSERT INTO log VALUES (1)":                                                    "deferrable trigger or constraint of public.log",
		"ALTER FUNCTION pg_temp.holdfast_proxy SECURITY INVOKER":                        "altered the job's session",
	} {
		alice.must(fmt.Sprintf(define, code))
		r.expectIn(code, r.write(v, "+it|1"), want)
		r.job.expect(leftovers, clean)
	}
	alice.must(fmt.Sprintf(define, "SET lock_timeout = 0"))
	table := r.open(v)[0]
	r.add(table, "+it|1")
	require.NoError(r.t, table.Close(r.t.Context()))
	r.job.expect("SHOW lock_timeout", "123ms")
}

// D3
func forgeries(r *rig) {
	r.must(createRevenue)
	before, alice := r.view("revenue"), r.as("alice")
	alice.must(`CREATE VIEW holdfast.a_00000000 AS SELECT 'x' AS country, 0.0 AS cents; SELECT holdfast.link('holdfast.a_00000000', 'revenue', '{}');
		CREATE VIEW holdfast.b_00000000 AS TABLE orders; SELECT holdfast.link('holdfast.b_00000000', 'orders', '{}');
		CREATE TABLE own (n int); SELECT holdfast.renew_guard('own'); CREATE VIEW holdfast.c_00000000 AS SELECT 1 AS n;
		CREATE TRIGGER use_holdfast_drop_view BEFORE INSERT ON holdfast.c_00000000 WHEN ('own'::regclass IS NULL) EXECUTE FUNCTION holdfast.guard('{\000');
		CREATE FUNCTION holdfast.list(int = 0) RETURNS json LANGUAGE sql AS 'SELECT NULL::json'`)
	r.expectIn("the named view", r.view("revenue"), fmt.Sprint(before))
	r.expectIn("bad options", r.view("own").Problem, "settings are damaged")
	r.expect("SELECT name FROM holdfast.views ORDER BY 1", "own revenue")
	r.expectDiverged(View{ID: "a_00000000", Token: before.Token}, "clear")
}

// D13
func plainTables(r *rig) {
	r.addOverloads()
	r.admin.must(`CREATE TABLE commands (); GRANT ALL ON commands TO PUBLIC;
		CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.commands DEFAULT VALUES; END';
		CREATE EVENT TRIGGER note ON ddl_command_end EXECUTE FUNCTION note()`)
	alice := r.as("alice")
	alice.must(onlyAlice + "CREATE TYPE mood AS ENUM ('a', 'b'); CREATE TYPE pair AS (n checked)")
	const number, cast = "1", "CREATE FUNCTION parse(text) RETURNS v LANGUAGE plpgsql AS 'BEGIN RAISE ''a cast ran''; END'; CREATE CAST (text AS v) WITH FUNCTION parse"
	for _, c := range []struct {
		expression, value, addition string
		isPlain                     bool
	}{
		{number, "1", "", true},
		{number, "1", "CREATE UNIQUE INDEX ON v (x)", true},
		{number, "1", "CREATE INDEX ON v (abs(n)) WHERE n > 0", true},
		{number, "1", cast, true},
		{number, "1", "CREATE UNIQUE INDEX ON v (x);" + cast, true},
		{"'{a}'::mood[]", "{a}", "", true},
		{"'{}'::json", "{}", "", true},
		{"1::checked", "1", "", false},
		{"'{1}'::checked[]", "{1}", "", false},
		{"'(1)'::pair", "(1)", "", false},
		{number, "1", "CREATE INDEX ON v (mine(n))", false},
		{number, "1", "CREATE INDEX ON v (n) WHERE n > mine(0)", false},
		{number, "1", "ALTER TABLE v ADD CHECK (current_user = 'alice')", false},
		{number, "1", "CREATE STATISTICS both_columns ON x, n FROM v", false},
		{number, "1", "CREATE TRIGGER idle BEFORE UPDATE ON v FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()", false},
	} {
		alice.must("SELECT holdfast.create_view('v', $$SELECT " + c.expression + " AS x, 1 AS n$$);" + c.addition)
		r.admin.must("TRUNCATE commands")
		v := r.view("v")
		require.NoError(r.t, r.write(v, "-"+c.value+"|1", "+"+c.value+"|2"))
		require.NoError(r.t, r.write(v, "clear", "+"+c.value+"|3"))
		if got, want := alice.must("SELECT n, NOT EXISTS (TABLE commands) FROM v"), fmt.Sprintf("3|%.1s", fmt.Sprint(c.isPlain)); got != want {
			r.t.Errorf("%v: got %s, want %s", c, got, want)
		}
		alice.must("SELECT holdfast.drop_view('v', cascade => true)")
	}

	alice.must(createRevenue)
	needsProxy := func(why string) {
		r.t.Helper()
		r.must("DELETE FROM commands")
		require.NoError(r.t, r.write(r.view("revenue"), "+it|1"))
		r.expectIn(why, r.must("SELECT EXISTS (TABLE commands)"), "t")
	}
	alice.must("BEGIN; LOCK revenue IN SHARE UPDATE EXCLUSIVE MODE")
	needsProxy("during a vacuum")
	alice.must("ROLLBACK")
	r.admin.must("ALTER SCHEMA public OWNER TO alice; GRANT CREATE ON DATABASE plaintables TO alice")
	needsProxy("in a schema that the owner can rename")
}

// D14
func untrustedRoles(r *rig) {
	alice := r.as("alice")
	alice.must("SELECT holdfast.create_view('old', 'TABLE orders'); CREATE MATERIALIZED VIEW m AS TABLE orders")
	r.must(createRevenue)
	findings, err := Neighbours(r.t.Context(), r.job.pg)
	require.NoError(r.t, err)
	_, cure, found := strings.Cut(findings[0], "unless you trust it, run: ")
	if !found || !strings.HasPrefix(findings[0], "alice may create functions") {
		r.t.Fatalf("got the findings %q", findings)
	}
	r.must(cure)
	alice.refuses("CREATE FUNCTION holdfast.adopt_view(name) RETURNS void LANGUAGE sql AS ''", "permission denied")

	alice.must("SELECT holdfast.create_view('own', 'SELECT 1 AS n')")
	first := r.view("own")
	r.must("SELECT holdfast.adopt_view('m'); SELECT holdfast.refresh_view('old'); SELECT holdfast.create_view('own', 'SELECT 2 AS n', replace => true)")
	alice.must("SELECT holdfast.create_view('old', 'SELECT * FROM orders WHERE id = 1', replace => true)")
	for _, name := range []string{"own", "m", "old"} {
		v := r.view(name)
		r.expect("SELECT relnamespace::regnamespace FROM pg_class WHERE oid = '"+v.Definition+"'::regclass", "holdfast_definitions")
		if v.Problem != "" || name == "own" && v.ID != first.ID {
			r.t.Errorf("got %+v", v)
		}
	}
	require.NoError(r.t, r.write(r.view("own"), "-2", "+3"))

	r.must("SELECT holdfast.create_view('given', 'SELECT 1 AS n')")
	r.admin.must("ALTER TABLE given OWNER TO alice")
	r.must("SELECT holdfast.create_view('given', 'SELECT 1 AS n', replace => true)")
	r.expect("SELECT count(*) FROM holdfast.links WHERE relation = 'given'::regclass", "1")
	alice.must("SELECT holdfast.refresh_view('given')")

	before := r.view("revenue")
	alice.must(fmt.Sprintf(`CREATE TABLE bait (LIKE orders); CREATE VIEW holdfast_definitions.%s AS TABLE orders;
		SELECT holdfast.link('holdfast_definitions.%[1]s', 'bait', '{}')`, before.ID))
	r.expect("SELECT relation::regclass FROM holdfast.links WHERE id = '"+before.ID+"'", "revenue")
	alice.must("SELECT holdfast.restore_view('m'); SELECT holdfast.drop_view('own')")
}
