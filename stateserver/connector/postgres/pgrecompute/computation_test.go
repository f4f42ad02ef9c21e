//go:build full

package pgrecompute

import (
	"errors"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func connect(t *testing.T, db *postgrestest.Server) *pgconn.PgConn {
	pg, err := pgconn.Connect(t.Context(), "postgres://postgres@"+db.Address+"/shop?sslmode=disable")
	require.NoError(t, err)
	t.Cleanup(func() { pgquery.HangUp(pg) })
	return pg
}

// Rule D7 of pgdeclare.
func TestComputation_RunsAsTheOwner(t *testing.T) {
	ctx, db := t.Context(), postgrestest.Start(t)
	db.Query(t, pgdeclare.Script()+`CREATE TABLE t AS SELECT 1 AS n;
		CREATE FUNCTION untidy() RETURNS text LANGUAGE plpgsql AS $$BEGIN
			EXECUTE 'DECLARE c CURSOR WITH HOLD FOR SELECT 1 / (n - 1) FROM t'; PREPARE p AS SELECT 1; RETURN current_user; END$$;
		CREATE VIEW definition AS SELECT untidy()::char(3) FROM t`)
	pg := connect(t, db)
	query := catalog.Query{Text: "SELECT * FROM public.definition", Settings: map[string]string{"search_path": "public"}}
	c := &computation{worker: &worker{pg: pg}, result: &result{query: Query{query, "app"}}}
	for range 2 { // whatever the first run has left would fail the second
		require.NoError(t, c.declare(ctx))
		db.Query(t, "BEGIN; LOCK t, definition NOWAIT; COMMIT")
		if user, err := ask(ctx, pg, "FETCH holdfast"); user != "app" {
			t.Errorf("got %q, %v, want the owner", user, err)
		}
		require.NoError(t, each(ctx, pg, "CLOSE holdfast"))
	}
}

// To an older snapshot, a truncated table looks empty, although it has never been.
func TestDeclare_NoticesATruncateBehindAFunction(t *testing.T) {
	ctx, db := t.Context(), postgrestest.Start(t)
	db.Query(t, `CREATE TABLE t AS SELECT 1 AS n;
		CREATE FUNCTION total() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM t); END'`)
	const awaitReader = `DO 'BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted) LOOP PERFORM pg_sleep(0.01); END LOOP; END'`
	for _, text := range []string{"SELECT total()", "SELECT 1 WHERE total() > 0 -- may have no row"} {
		writer := connect(t, db)
		require.NoError(t, each(ctx, writer, "BEGIN", "TRUNCATE t", "INSERT INTO t VALUES (2)"))
		committed := make(chan error, 1)
		go func() { committed <- each(ctx, writer, awaitReader, "COMMIT") }()
		c := &computation{worker: &worker{pg: connect(t, db)}, result: &result{query: Query{Query: catalog.Query{Text: text}}, periodic: true}}
		if err := c.declare(ctx); !errors.Is(err, errYielded) {
			t.Errorf("%s ends with %v", text, err)
		}
		require.NoError(t, <-committed)
		c.pg = connect(t, db)
		require.NoError(t, c.declare(ctx))
		if got, err := ask(ctx, c.pg, "FETCH ALL FROM holdfast"); got != "1" {
			t.Errorf("the next run of %s gives %q and %v", text, got, err)
		}
	}
}

// A migration that has waited for a computation continues at its commit, and must not find the temporary objects that it needed.
func TestDeclare_CommitsNoTemporaryObject(t *testing.T) {
	ctx, db := t.Context(), postgrestest.Start(t)
	db.Query(t, pgdeclare.Script()+`CREATE TABLE t AS SELECT generate_series(1, 3) AS n;
		CREATE FUNCTION await_lock(held boolean) RETURNS boolean LANGUAGE plpgsql AS $$BEGIN
			WHILE NOT EXISTS (SELECT FROM pg_locks WHERE relation = 'public.definition'::regclass AND granted = held) LOOP
				PERFORM pg_sleep(0.001);
			END LOOP;
			RETURN true;
		END$$;
		CREATE VIEW definition AS SELECT n FROM t WHERE await_lock(false)`)
	plain := catalog.Query{Text: "SELECT * FROM public.definition", Settings: map[string]string{"search_path": "public"}}
	helped := plain
	helped.Text = "SELECT pg_temp.same(n) FROM pg_temp.helper"
	helped.Setup = []string{
		"CREATE VIEW pg_temp.helper AS TABLE public.definition",
		"CREATE FUNCTION pg_temp.same(n int) RETURNS int LANGUAGE sql AS 'SELECT (SELECT n)'", // the planner cannot inline this
	}
	queries := map[string]Query{"a script's view": {helped, ""}, "the user's view": {helped, "postgres"}, "another owner's view": {plain, "app"}}
	job, migrator := connect(t, db), connect(t, db)
	for name, query := range queries {
		c := &computation{worker: &worker{pg: job}, result: &result{query: query}}
		for range 20 {
			migrated := make(chan error, 1)
			go func() {
				migrated <- each(ctx, migrator, "SELECT await_lock(true)", "BEGIN", "DROP VIEW definition", "ROLLBACK")
			}()
			require.NoError(t, c.declare(ctx))
			if err := <-migrated; err != nil {
				t.Fatalf("beside %s, the migration fails: %v", name, err)
			}
			fetched := job.ExecParams(ctx, "FETCH ALL FROM holdfast", nil, nil, nil, nil).Read()
			if got := fmt.Sprintf("%s", fetched.Rows); got != "[[1] [2] [3]]" {
				t.Fatalf("%s has the rows %s, with the error %v", name, got, fetched.Err)
			}
			require.NoError(t, each(ctx, job, "CLOSE holdfast"))
		}
	}
}

// The cursor is read again at the commit, which must not run the query again, whatever the size of its result.
func TestDeclare_RunsAQueryWithTemporaryObjectsOnce(t *testing.T) {
	ctx, db := t.Context(), postgrestest.Start(t)
	db.Query(t, pgdeclare.Script()+`CREATE FUNCTION numbers(size int) RETURNS SETOF int LANGUAGE plpgsql AS $$BEGIN
		RAISE NOTICE 'running';
		RETURN QUERY SELECT generate_series(1, size);
	END$$`)
	config, err := pgconn.ParseConfig("postgres://postgres@" + db.Address + "/shop?sslmode=disable&work_mem=64kB")
	require.NoError(t, err)
	runs := 0
	config.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) {
		if notice.Message == "running" {
			runs++
		}
	}
	pg, err := pgconn.ConnectConfig(ctx, config)
	require.NoError(t, err)
	defer pgquery.HangUp(pg)
	for _, owner := range []string{"", "postgres", "app"} {
		for _, size := range []int{0, 1, 50_000} {
			query := catalog.Query{
				Setup:    []string{fmt.Sprintf("CREATE VIEW pg_temp.helper AS SELECT public.numbers(%d)", size)},
				Text:     "TABLE pg_temp.helper",
				Settings: map[string]string{"search_path": "public"},
			}
			runs = 0
			c := &computation{worker: &worker{pg: pg}, result: &result{query: Query{query, owner}}}
			require.NoError(t, c.declare(ctx))
			fetched := pg.ExecParams(ctx, "FETCH ALL FROM holdfast", nil, nil, nil, nil).Read()
			require.NoError(t, fetched.Err)
			if runs != 1 || len(fetched.Rows) != size {
				t.Errorf("for the owner %q, %d runs give %d rows, want one run and %d rows", owner, runs, len(fetched.Rows), size)
			}
			require.NoError(t, each(ctx, pg, "CLOSE holdfast"))
		}
	}
}
