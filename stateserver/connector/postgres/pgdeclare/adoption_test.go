//go:build full

package pgdeclare

import (
	"strings"

	"github.com/holdfast-io/holdfast/internal/require"
)

func (r *rig) expectDump(want string, flags ...string) {
	r.t.Helper()
	got := r.dump(flags...)
	for line := range strings.Lines(want + "(end)") {
		if !strings.HasPrefix(got+"(end)", line) {
			r.t.Fatalf("the dump has %.200q in place of %q", got, line)
		}
		got = strings.TrimPrefix(got, line)
	}
}

// D9
func adopting(r *rig) {
	r.addOverloads()
	r.admin.must(`CREATE EXTENSION citext; SET ROLE app;
		CREATE MATERIALIZED VIEW totals (land, cents) WITH (fillfactor = 80, toast.autovacuum_enabled = off) AS
			SELECT country COLLATE "C", sum(cents) FROM orders WHERE country::citext IS DISTINCT FROM 'FR'::citext GROUP BY 1;
		CREATE UNIQUE INDEX by_land ON totals (land); CREATE INDEX by_double ON totals ((cents * 2)) WHERE cents > 0;
		ALTER INDEX by_double ALTER 1 SET STATISTICS 7; CREATE STATISTICS pairs ON land, cents FROM totals;
		ALTER MATERIALIZED VIEW totals CLUSTER ON by_land, ALTER land SET STORAGE MAIN, ALTER land SET STATISTICS 5, ALTER land SET (n_distinct = 3);
		COMMENT ON MATERIALIZED VIEW totals IS 'it''s'; COMMENT ON COLUMN totals.land IS 'a'; COMMENT ON INDEX by_land IS 'b';
		GRANT SELECT ON totals TO alice WITH GRANT OPTION; SET ROLE alice; GRANT SELECT (land) ON totals TO PUBLIC;
		CREATE VIEW plain WITH (security_barrier) AS TABLE totals;
		CREATE MATERIALIZED VIEW top AS SELECT p.land, to_json(t) FROM plain p, totals t WITH NO DATA;
		SET ROLE app; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO bob; RESET ROLE`)
	flags := []string{"--schema-only", "--exclude-schema=holdfast"}
	before, bob := r.dump(flags...), r.as("bob")
	for _, caller := range []session{r.session, r.admin} {
		caller.refuses("SELECT holdfast.adopt_view('totals')", "cascade => true")
		frozen := r.must("UPDATE orders SET cents = cents + 1; TABLE totals")
		caller.expect("SELECT holdfast.adopt_view('totals', cascade => true); TABLE plain", frozen)
		r.expect("SELECT name, owner, state FROM holdfast.views ORDER BY 1", "top|alice|stopped totals|app|stopped")
		bob.refuses("TABLE totals", "permission denied")
		bob.refuses("TABLE "+r.view("totals").Definition, "permission denied")
		require.NoError(r.t, r.write(r.view("totals"), "-"+frozen, "+it|1"))
		r.expect("SELECT holdfast.refresh_view('top'); SELECT land FROM top", "it")
		caller.expect("SELECT holdfast.restore_view('totals', cascade => true); SELECT land FROM top", "de")
		r.expect("TABLE holdfast.links", "")
		r.expectDump(before, flags...)
	}
}

// D9
func adoptionRefusals(r *rig) {
	const adopt, restore = "; SELECT holdfast.adopt_view('m');", "; SELECT holdfast.restore_view('m');"
	r.must("CREATE MATERIALIZED VIEW m AS SELECT 1 / cents AS n FROM orders; GRANT ALL ON m TO bob")
	bob := r.as("bob")
	bob.refuses(adopt, "must be owner")
	r.refuses("CREATE FUNCTION f() RETURNS SETOF m LANGUAGE sql AS 'TABLE m'"+adopt, "function public.f() depends on type public.m")
	r.refuses("REVOKE INSERT ON m FROM app"+adopt, "GRANT ALL ON public.m TO app")
	r.must(adopt)
	r.refuses("ALTER TABLE m ENABLE ROW LEVEL SECURITY"+restore, "row security")
	r.refuses("ALTER TABLE m ADD CHECK (n > 0)"+restore, "m_n_check")
	r.refuses("CREATE MATERIALIZED VIEW above AS TABLE m"+restore, "cascade => true")
	r.expect("BEGIN; CREATE MATERIALIZED VIEW above AS TABLE m; SELECT holdfast.restore_view('m', true); SELECT count(*) FROM above", "3")
	r.must("ROLLBACK")
	r.refuses("UPDATE orders SET cents = 0"+restore, "with_data => false")

	v := r.view("m")
	bob.refuses("SELECT set_config('holdfast.writing', 'm'::regclass::oid || '/1', true); DELETE FROM m", "cannot change")
	bob.must("CREATE FUNCTION spy() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'; CREATE TRIGGER spy AFTER INSERT ON m EXECUTE FUNCTION spy()")
	r.expectIn("a grantee's trigger", r.write(v, "+1"), "REVOKE TRIGGER")
	r.refuses("SELECT holdfast.refresh_view('m')", "REVOKE TRIGGER")
	r.refuses("SELECT holdfast.create_view('m', 'SELECT 1 AS other', false, true)", "REVOKE TRIGGER")
}
