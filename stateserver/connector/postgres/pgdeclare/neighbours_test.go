//go:build full

package pgdeclare

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// warnings runs statements as `app`, and returns the server's warnings.
func (r *rig) warnings(sql string) string {
	r.t.Helper()
	config, err := pgconn.ParseConfig(r.url("app"))
	require.NoError(r.t, err)
	var all []string
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if n.SeverityUnlocalized == "WARNING" {
			all = append(all, n.Message)
		}
	}
	pg, err := pgconn.ConnectConfig(r.t.Context(), config)
	require.NoError(r.t, err)
	defer pg.Close(context.Background())
	session{r.t, pg}.must(sql)
	return strings.Join(all, "\n")
}

// D10
func othersObjects(r *rig) {
	r.must(`DROP SCHEMA holdfast CASCADE; CREATE SCHEMA holdfast; CREATE TABLE holdfast.revenue (); GRANT SELECT ON holdfast.revenue TO bob;
		CREATE FUNCTION holdfast.closed() RETURNS int LANGUAGE sql AS 'SELECT 1'; REVOKE ALL ON FUNCTION holdfast.closed FROM PUBLIC`)
	require.NoError(r.t, Install(r.t.Context(), r.job.pg))
	bob := r.as("bob")
	bob.must("TABLE holdfast.revenue")
	bob.refuses("SELECT holdfast.closed()", "permission denied")

	r.admin.must(`DROP SCHEMA holdfast CASCADE; CREATE ROLE holdfast; CREATE TABLE holdfast_markers (); ALTER TABLE holdfast_markers OWNER TO holdfast`)
	const cure = "ALTER ROLE holdfast IN DATABASE othersobjects SET search_path = public"
	r.expectIn("a role of the same name", Install(r.t.Context(), r.job.pg), cure)
	r.admin.must(cure)
	require.NoError(r.t, Install(r.t.Context(), r.job.pg))
}

// D10
func dumpingRoles(r *rig) {
	r.must("DROP TABLE salaries")
	for _, setUp := range []string{
		"", "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO alice, bob",
		"DROP TABLE orders; ALTER DEFAULT PRIVILEGES REVOKE SELECT ON TABLES FROM alice, bob; ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO bob",
	} {
		r.must("DROP SCHEMA holdfast CASCADE; REVOKE ALL ON orders FROM alice;" + setUp)
		if got := r.warnings(Script()); got != "" {
			r.t.Errorf("%s: the installation says %q", setUp, got)
		}
		if out, err := exec.Command(r.server.Program("pg_dump"), r.url("bob")).CombinedOutput(); err != nil {
			r.t.Errorf("%s: the dump fails: %.300s", setUp, out)
		}
		r.as("alice").refuses("TABLE holdfast.holdfast_reports", "permission denied")
		r.as("bob").refuses("DELETE FROM holdfast.holdfast_reports", "permission denied")
	}
	r.must(`CREATE SCHEMA reports; GRANT USAGE ON SCHEMA reports TO alice, bob; CREATE TABLE numbers AS SELECT 1 AS n; GRANT SELECT ON numbers TO alice;
		SELECT holdfast.create_view('reports.created', 'TABLE numbers')`)
	r.as("bob").must("TABLE reports.created")
	r.as("alice").must("TABLE reports.created")
	r.must("CREATE TABLE reports.secrets AS SELECT 1 AS n; SELECT holdfast.create_view('reports.derived', 'TABLE reports.secrets')")
	r.as("bob").refuses("TABLE reports.derived", "permission denied")
}

// D10
func dumpsAndViews(r *rig) {
	dumps := func() {
		r.t.Helper()
		if out, err := exec.Command(r.server.Program("pg_dump"), r.url("bob")).CombinedOutput(); err != nil {
			r.t.Errorf("the dump fails: %.300s", out)
		}
	}
	const refusal, create = "the role bob could no longer dump", "SELECT holdfast.create_view('above', 'TABLE hidden')"
	r.must("DROP TABLE salaries; DROP SCHEMA holdfast CASCADE; REVOKE ALL ON orders FROM alice; " + Script())
	r.must(createRevenue)
	dumps()
	r.as("alice").refuses("TABLE revenue", "permission denied")
	r.must("CREATE MATERIALIZED VIEW hidden AS SELECT 'secret' AS word")
	r.refuses(create, refusal)
	r.refuses("SELECT holdfast.adopt_view('hidden')", refusal)
	dumps()
	r.expect("BEGIN; SET LOCAL holdfast.dumps = ready; "+create+"; SELECT has_table_privilege('bob', 'above', 'SELECT')", "f")
	r.must("ROLLBACK; GRANT SELECT ON hidden TO bob; SELECT holdfast.adopt_view('hidden'); " + create)
	dumps()
}

// D10
func effects(r *rig) {
	r.addOverloads()
	r.must(`CREATE MATERIALIZED VIEW "Ranking" AS SELECT id FROM orders UNION SELECT 7 ORDER BY 1;
		CREATE MATERIALIZED VIEW rank AS SELECT id, row_number() OVER (ORDER BY id) FROM (TABLE orders ORDER BY id LIMIT 2) first;
		CREATE FUNCTION fresh() RETURNS void LANGUAGE plpgsql AS 'BEGIN refresh materialized view concurrently public."Ranking"; END'`)
	if got := r.warnings("SELECT holdfast.adopt_view('rank')"); got != "" {
		r.t.Errorf("got %q for a view without effects", got)
	}
	r.admin.must("CREATE PUBLICATION warehouse FOR ALL TABLES")
	foreseen, err := Effects(r.t.Context(), r.job.pg, `public."Ranking"`)
	require.NoError(r.t, err)
	for _, want := range []string{"the routine public.fresh()", "ORDER BY"} {
		r.expectIn("the effects", foreseen, want)
	}
	if got := r.warnings(`SELECT holdfast.adopt_view('"Ranking"')`); got != strings.Join(foreseen, "\n") {
		r.t.Errorf("the adoption says %q, and the check %q", got, foreseen)
	}
	if got := r.warnings(createRevenue); got != "" {
		r.t.Errorf("got %q for a publication without a subscriber", got)
	}
	said := r.warnings("SELECT holdfast.create_view('documents', 'SELECT to_json(id) AS plain, to_jsonb(id) AS packed FROM orders')")
	if !strings.Contains(said, "cannot compare the column plain") || strings.Contains(said, "packed") {
		r.t.Errorf("got %q, want a warning about the json column alone", said)
	}
}

// D10
func obstacles(r *rig) {
	for _, dependent := range []string{
		"", "CREATE VIEW reader AS TABLE m", "CREATE FUNCTION whole() RETURNS SETOF m LANGUAGE sql AS 'TABLE m'", "CREATE TABLE copies (rows m[])",
		"CREATE POLICY listed ON orders USING (id IN (TABLE m))", "ALTER MATERIALIZED VIEW m DEPENDS ON EXTENSION plpgsql",
	} {
		r.must("BEGIN; CREATE MATERIALIZED VIEW m AS SELECT id FROM orders; CREATE INDEX ON m (id);" + dependent)
		foreseen, err := Obstacles(r.t.Context(), r.pg, "public.m")
		require.NoError(r.t, err)
		if _, err := r.query("SELECT holdfast.adopt_view('m')"); (err != nil) != (len(foreseen) > 0) {
			r.t.Errorf("%s: the adoption gives %v, and the check %q", dependent, err, foreseen)
		}
		r.must("ROLLBACK")
	}
}

func nullInDomain(r *rig) {
	const query = "SELECT id, code FROM orders LEFT JOIN parcels USING (id)"
	r.must(`CREATE DOMAIN code AS text NOT NULL; CREATE TABLE parcels (id int PRIMARY KEY, code code); INSERT INTO parcels VALUES (1, 'a');
		CREATE MATERIALIZED VIEW m AS ` + query)
	r.refuses("SELECT holdfast.adopt_view('m')", "the column code of public.m has a null")
	r.refuses("SELECT holdfast.create_view('v', '"+query+"')", "the column code of public.v has a null")
	r.must("INSERT INTO parcels VALUES (2, 'b'), (3, 'c'); REFRESH MATERIALIZED VIEW m")
	r.expectIn("without a null", r.warnings("SELECT holdfast.adopt_view('m')"), "the view fails if an outer join makes it null")
}

// D10
func TestInstall_StopsNoSubscriber(t *testing.T) {
	server := postgrestest.StartLogical(t)
	r, replica := newRig(t, server, "source", "template0"), newRig(t, server, "replica", "template0")
	r.admin.must("CREATE TABLE orders (id int PRIMARY KEY); CREATE PUBLICATION warehouse FOR ALL TABLES")
	r.admin.must("SELECT pg_create_logical_replication_slot('replica', 'pgoutput')")
	replica.admin.must("CREATE TABLE orders (id int PRIMARY KEY)")
	replica.admin.must(fmt.Sprintf("CREATE SUBSCRIPTION replica CONNECTION '%s' PUBLICATION warehouse WITH (create_slot = false)", r.url("postgres")))
	arrives := func(id int) {
		t.Helper()
		r.admin.must(fmt.Sprintf("INSERT INTO orders VALUES (%d)", id))
		replica.admin.must(fmt.Sprintf(`SET statement_timeout = '1min';
			DO $$BEGIN WHILE NOT EXISTS (SELECT FROM orders WHERE id = %d) OR NOT EXISTS (SELECT FROM pg_subscription_rel WHERE srsubstate = 'r') LOOP
				PERFORM pg_sleep(0.05);
			END LOOP; END$$`, id))
	}
	arrives(1)
	r.expectIn("with a subscriber", Install(t.Context(), r.job.pg), "the publication warehouse")
	r.expect("SELECT to_regnamespace('holdfast')", "")

	replica.must(Script())
	const confirm = "SET LOCAL holdfast.subscribers = ready;"
	r.must(confirm + Script())
	require.NoError(t, Install(t.Context(), r.job.pg))
	r.must("INSERT INTO holdfast.holdfast_markers VALUES ('sink', 1, 'marker')")
	arrives(2)

	for _, db := range []*rig{r, replica} {
		db.admin.must("GRANT SELECT ON orders TO app")
		db.must("CREATE MATERIALIZED VIEW m AS TABLE orders")
	}
	foreseen, err := Effects(t.Context(), r.job.pg, "public.m")
	require.NoError(t, err)
	r.expectIn("the check", foreseen, "the publication warehouse gets the table public.m")
	for i, change := range []string{
		"create_view('v', 'TABLE orders')", "create_view('v', 'SELECT id, 1 AS n FROM orders', replace => true)", "adopt_view('m')",
	} {
		r.refuses("SELECT holdfast."+change, "the publication warehouse")
		replica.must("SELECT holdfast." + change)
		r.must(confirm + "SELECT holdfast." + change)
		arrives(3 + i)
	}
	r.must("SELECT holdfast.create_view('v', 'SELECT id, 2 AS n FROM orders', replace => true); SELECT holdfast.refresh_view('m')")

	replica.admin.must("ALTER SUBSCRIPTION replica DISABLE")
	r.admin.must("DROP PUBLICATION warehouse; CREATE PUBLICATION warehouse FOR TABLES IN SCHEMA public")
	r.refuses("SELECT holdfast.create_view('w', 'TABLE orders')", "the publication warehouse")
	r.must("CREATE SCHEMA reports; SELECT holdfast.create_view('reports.w', 'TABLE orders')")
}
