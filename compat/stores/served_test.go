//go:build full

package stores

import (
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// TestServed continues the views that a release served when it was killed. The tables change before the nodes start, and afterwards.
// Each view must equal PostgreSQL's answer to its query, and none may be rebuilt.
func TestServed(t *testing.T) {
	for _, store := range storesIn(t, "served", writeServed) {
		t.Run(releaseOf(store), func(t *testing.T) {
			unpack(t, store)
			s := served{db: startStoredDatabase(t), url: databaseURL}
			builds := check.List(t, root+"/builds.txt")
			for _, name := range s.names(t) {
				if len(s.wrongRows(t, name)) == 0 {
					t.Fatalf("the stored view %s is current, want it to lack changes", name)
				}
			}
			s.change(t)
			forward(t, database, s.db.Address)
			s.cluster = startUnpacked(t, withSlots...)
			s.expectContinued(t, builds)
			s.serve(t)
			s.expectContinued(t, builds)
			s.expectSchemaOfThisBuild(t)
			if len(s.db.Query(t, "SELECT 1 FROM pg_tables WHERE tablename = 'scripted'")) > 0 { // stores have it from 0.6.0 on
				s.expectScripted(t)
				s.script(t)
				s.change(t)
				s.expectScripted(t)
				moved := s
				moved.url += "?sslmode=disable" // today's planner would choose the natural key
				moved.script(t)
				s.change(t)
				s.expectScripted(t)
			}

			// This build's plan of a new view joins the release's plan, and shares its stored tables.
			s.db.Query(t, `CREATE VIEW expected.added AS SELECT country, min(cents) FROM orders o JOIN customers c ON c.id = o.customer GROUP BY 1;
				SELECT holdfast.create_view('added', pg_get_viewdef('expected.added'), with_data => false)`)
			s.expectContinued(t, builds)

			// A rebuild must replace every build, or the checks above could not notice one.
			s.serve(t, "--rebuild")
			poll(t, "a new build of each view", func() bool {
				return !slices.ContainsFunc(s.builds(t), func(line string) bool {
					return strings.HasPrefix(line, "view|") && (slices.Contains(builds, line) || strings.HasSuffix(line, "|NULL"))
				})
			}, func() string { return fmt.Sprint(s.builds(t)) })
			s.change(t)
			s.expectEqual(t)
		})
	}
}

// writeServed lets a release write its store, as compat/README.md describes.
func writeServed(t *testing.T, store string) {
	release, db := releasedCheckout(t), startDatabaseToStore(t)
	layOut(t)
	forward(t, database, db.Address)
	s := served{start(t, release+"/bin", root, append(withSlots, fixedAddresses)...), db, databaseURL}
	s.declare(t)
	db.Query(t, "CREATE FUNCTION lines() RETURNS TABLE (line text) LANGUAGE sql AS 'SELECT line FROM public.log'")
	s.script(t)
	poll(t, "the table of the script", func() bool { return len(db.Query(t, "SELECT 1 FROM pg_tables WHERE tablename = 'scripted'")) > 0 })
	s.expectScripted(t)
	builds := s.builds(t)
	t.Log(strings.Join(builds, "\n"))
	check.Write(t, root+"/builds.txt", builds)

	// The records of a locked view wait in holdfast_backlog.
	conn := s.connect(t)
	require.NoError(t, conn.Exec(t.Context(), "BEGIN; LOCK placed IN SHARE MODE").Close())
	s.change(t)
	awaitRows(t, db, "SELECT count(*) > 0 FROM holdfast.holdfast_backlog", []string{"t"})
	s.change(t)
	s.run(t, "cluster", "stop", "--hard", "--dir", s.dir)
	require.NoError(t, conn.Close(t.Context()))
	s.change(t)
	db.StopAndCopy(root + "/postgres")
	pack(t, store, "postgres", "builds.txt")
}

// served is a database under `holdfast sql serve`. For each served view, the schema `expected` has an ordinary view with its query.
type served struct {
	*cluster
	db *postgrestest.Server
	// url is where the nodes find the database.
	url string
}

func (s served) serve(t *testing.T, flags ...string) {
	t.Helper()
	s.run(t, append([]string{
		"sql", "serve", "--database", s.url, "--password", "${env:HOLDFAST_SECRET_PG}",
		"--set", "execution.checkpointing.dir=file://" + filepath.Dir(s.dir) + "/files/checkpoints",
	}, flags...)...)
}

// scriptedQuery has a natural key, and yet release 0.6.0 has given its table the column _holdfast_key.
const scriptedQuery = "SELECT line, count(*) FROM lines() WHERE line > '' GROUP BY 1"

// script submits a job of its own for scriptedQuery.
func (s served) script(t *testing.T) {
	t.Helper()
	s.run(t, "sql", "--name", "scripted", "--database", s.url, "--password", "${env:HOLDFAST_SECRET_PG}",
		"--set", "execution.checkpointing.dir=file://"+filepath.Dir(s.dir)+"/files/checkpoints", "-c", "CREATE MATERIALIZED VIEW scripted AS "+scriptedQuery)
}

func (s served) expectScripted(t *testing.T) {
	t.Helper()
	awaitRows(t, s.db, "SELECT line, count FROM scripted WHERE _holdfast_key IS NOT NULL", s.db.Query(t, scriptedQuery))
}

// declare serves the views of served/views.sql, and waits until they have followed some changes.
func (s served) declare(t *testing.T) {
	t.Helper()
	s.serve(t)
	s.db.Query(t, strings.Join(check.List(t, "served/views.sql"), "\n"))
	s.expectEqual(t)
	s.change(t)
	s.expectEqual(t)
	awaitRows(t, s.db, "SELECT name FROM holdfast.views WHERE mode <> 'incremental'", []string{"recomputed", "recursed"})
}

// change inserts, updates and deletes rows, so that the result of every view changes.
func (s served) change(t *testing.T) {
	t.Helper()
	s.db.Query(t, "CALL change()")
}

func (s served) connect(t *testing.T) *pgconn.PgConn {
	t.Helper()
	conn, err := pgconn.Connect(t.Context(), s.db.URL()+"?password="+url.QueryEscape(postgrestest.Password))
	require.NoError(t, err)
	return conn
}

func (s served) names(t *testing.T) []string {
	t.Helper()
	names := s.db.Query(t, "SELECT viewname FROM pg_views WHERE schemaname = 'expected' ORDER BY 1")
	if len(names) == 0 {
		t.Fatal("the schema expected has no views")
	}
	return names
}

func (s served) wrongRows(t *testing.T, name string) []string {
	t.Helper()
	return s.db.Query(t, fmt.Sprintf(`SELECT 'lacks', * FROM (TABLE expected.%s EXCEPT ALL TABLE public.%[1]s) wrong;
		SELECT 'should not have', * FROM (TABLE public.%[1]s EXCEPT ALL TABLE expected.%[1]s) wrong`, name))
}

// expectEqual checks that each view equals its query as soon as holdfast.wait has returned.
func (s served) expectEqual(t *testing.T) {
	t.Helper()
	awaitRows(t, s.db, "SELECT name, state, error FROM holdfast.views WHERE state <> 'current'", nil)
	names := s.names(t)
	// Each call may take until the next checkpoint, so all of them wait at once.
	var waits []*pgconn.MultiResultReader
	for _, name := range names {
		conn := s.connect(t)
		defer func() { _ = conn.Close(t.Context()) }()
		waits = append(waits, conn.Exec(t.Context(), fmt.Sprintf("SELECT holdfast.wait('%s', '%d ms')", name, 2*await.Patience().Milliseconds())))
	}
	for i, name := range names {
		if err := waits[i].Close(); err != nil {
			t.Fatalf("the view %s does not catch up: %v", name, err)
		}
		if wrong := s.wrongRows(t, name); len(wrong) > 0 {
			t.Fatalf("the view %s differs from its query: %q", name, wrong)
		}
	}
}

// builds lists what a rebuild replaces: the build of each view, and the replication slot.
func (s served) builds(t *testing.T) []string {
	t.Helper()
	return s.db.Query(t, `SELECT 'view', name, mode, build FROM holdfast.standings ORDER BY name;
		SELECT 'slot', slot_name FROM pg_replication_slots WHERE NOT temporary`)
}

// expectContinued changes the tables, and checks that the given builds apply the changes.
func (s served) expectContinued(t *testing.T, builds []string) {
	t.Helper()
	s.change(t)
	s.expectEqual(t)
	now := s.builds(t)
	if slices.ContainsFunc(builds, func(line string) bool { return !slices.Contains(now, line) }) {
		t.Fatalf("views were rebuilt, want the builds of the release to continue:%s", difference(builds, now))
	}
}

// expectSchemaOfThisBuild compares the schema holdfast with a new installation.
func (s served) expectSchemaOfThisBuild(t *testing.T) {
	t.Helper()
	const objects = `SELECT oid::regprocedure, md5(pg_get_functiondef(oid)) FROM pg_proc WHERE pronamespace = 'holdfast'::regnamespace;
		SELECT viewname, md5(definition) FROM pg_views WHERE schemaname = 'holdfast';
		SELECT table_name, column_name, udt_name, is_nullable FROM information_schema.columns WHERE table_schema = 'holdfast'`
	fresh := postgrestest.Start(t)
	fresh.Query(t, s.run(t, "sql", "schema"))
	migrated := s.db.Query(t, objects)
	for _, object := range fresh.Query(t, objects) {
		if !slices.Contains(migrated, object) {
			t.Errorf("the upgraded schema lacks %s of a new installation; a change of pgdeclare/sql needs a higher version in pgdeclare/schema.go", object)
		}
	}
}
