//go:build full

package pgdeclare

import "strings"

const letters = `CREATE TABLE letters (reader name); ALTER TABLE letters ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON letters USING (reader = current_user);
	CREATE FUNCTION me() RETURNS name SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN RETURN SESSION_USER; END'; GRANT SELECT ON letters TO alice;`

func (r *rig) expectProblem(want string, names ...string) {
	r.t.Helper()
	for _, name := range names {
		v := r.view(name)
		if !strings.HasPrefix(v.Problem, want) || want == "" && v.Problem != "" {
			r.t.Errorf("%s: got the problem %q, want %q", name, v.Problem, want)
		}
		if err := CheckLogin(r.t.Context(), r.job.pg, v.ID, v.Owner); (err != nil) != (want != "") {
			r.t.Errorf("%s: the check of a run gives %v, want %q", name, err, want)
		}
	}
}

// D11
func logins(r *rig) {
	r.addOverloads()
	r.must(letters + `CREATE VIEW by_login AS SELECT * FROM orders WHERE country = session_user; GRANT SELECT ON by_login TO alice;
		SELECT holdfast.create_view('jobs_own', 'TABLE by_login')`)
	r.as("alice").must(`CREATE FUNCTION unread() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM letters); END';
		CREATE FUNCTION peek() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM by_login';
		SELECT holdfast.create_view(name, query) FROM (VALUES ('direct', 'TABLE letters'), ('hidden', 'SELECT unread()'), ('stacked', 'TABLE direct'),
			('dynamic', $$SELECT query_to_xml('TABLE letters', true, true, '')$$), ('viewing', 'TABLE by_login'), ('calling', 'SELECT me()'),
			('peeking', 'SELECT peek()'), ('unrelated', 'SELECT id, session_user AS who FROM orders'),
			('monitor', 'SELECT count(*) FROM pg_stat_activity')) views (name, query)`)
	r.expectProblem("", "direct", "hidden", "stacked", "unrelated", "jobs_own", "monitor")
	r.expectProblem("the view public.by_login depends on session_user", "viewing", "peeking")
	r.expectProblem("the function public.me() depends on session_user", "calling", "dynamic")
	r.must("REVOKE ALL ON FUNCTION me FROM PUBLIC")
	r.expectProblem("the view public.by_login depends on session_user", "dynamic")
	r.must("REVOKE ALL ON by_login FROM alice")
	r.expectProblem("", "dynamic")
	for _, login := range []string{"session_user", `"session_user"()`, "me()"} {
		r.must("ALTER POLICY own ON letters USING (reader = " + login + ")")
		r.expectProblem("the policy own on public.letters depends on session_user", "direct", "hidden", "stacked", "dynamic")
		r.expectProblem("", "unrelated")
	}
}

// D11. The oracle is the policy itself: it shows a login's row to that login, whatever role the login takes.
func indirectLogins(r *rig) {
	const function = "CREATE FUNCTION f() RETURNS name STABLE LANGUAGE "
	r.must(letters + "INSERT INTO letters VALUES ('alice'), ('app'); CREATE TYPE token AS ENUM ('a')")
	r.admin.must("ALTER ROLE app IN DATABASE indirectlogins SET shop.clerk = app; ALTER ROLE alice IN DATABASE indirectlogins SET shop.clerk = alice")
	r.as("alice").must("SELECT holdfast.create_view('mine', 'TABLE letters')")
	const ofToken = "CREATE FUNCTION g(token) RETURNS name LANGUAGE sql AS 'SELECT session_user';"
	for _, c := range []struct{ setUp, reader string }{
		{function + "sql AS 'SELECT me()'", "f()"},
		{function + "sql AS 'SELECT me()'; CREATE FUNCTION g() RETURNS name LANGUAGE plpgsql AS $$BEGIN RETURN public.\"f\"(); END$$", "g()"},
		{function + "sql RETURN me()", "f()"},
		{"CREATE VIEW who AS SELECT session_user AS name;" + function + "sql AS 'TABLE who'; GRANT SELECT ON who TO alice", "f()"},
		{"CREATE FUNCTION g(who name = session_user) RETURNS name LANGUAGE sql AS 'SELECT who';" + function + "sql AS 'SELECT g()'", "f()"},
		{ofToken + "CREATE OPERATOR ~~~ (RIGHTARG = token, FUNCTION = g);" + function + "sql AS $$SELECT ~~~ 'a'::token$$", "f()"},
		{ofToken + "CREATE CAST (token AS name) WITH FUNCTION g;" + function + "sql AS $$SELECT 'a'::token::name$$", "f()"},
		{"CREATE FUNCTION g(name, int) RETURNS name LANGUAGE sql AS 'SELECT me()'; CREATE AGGREGATE f(int) (SFUNC = g, STYPE = name)", "(SELECT f(1))"},
		{function + "plpgsql AS $$DECLARE n name; BEGIN EXECUTE 'SELECT session_' || 'user' INTO n; RETURN n; END$$", "f()"},
		{function + "sql AS $$SELECT current_setting('session_authorization')::name$$", "f()"},
		{function + "sql AS 'SELECT usename FROM pg_stat_activity WHERE pid = pg_backend_pid()'", "f()"},
		{"", "(SELECT min(usename::text) FROM pg_stat_activity WHERE usename = 'app')"},
		{"", "current_setting('Session_Authorization')"},
		{"", "current_setting('shop.clerk')"},
	} {
		app := r.as("app")
		app.must("BEGIN;" + c.setUp + "; ALTER POLICY own ON letters USING (reader = " + c.reader + ")")
		r.expectIn(c.setUp+c.reader, app.must("SELECT holdfast.list() -> 0 ->> 'problem'"), "the policy own on public.letters")
		app.expect("SET LOCAL ROLE alice; TABLE letters", "app")
		app.must("ROLLBACK")
	}
	r.must(function + "sql AS 'SELECT current_user'; CREATE FUNCTION g(is_superuser bool) RETURNS name LANGUAGE sql AS 'SELECT f() WHERE NOT is_superuser';" +
		"ALTER POLICY own ON letters USING (reader = g(current_setting('shop.open', true) IS NOT NULL))")
	r.expectProblem("", "mine")
	r.must("CREATE OR REPLACE FUNCTION f() RETURNS name LANGUAGE sql AS 'SELECT me()'")
	r.expectProblem("the policy own on public.letters depends on session_user", "mine")
}
