package pgrecompute

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// Rule D7 of pgdeclare.
func TestComputation_RunsAsTheOwner(t *testing.T) {
	ctx, db := t.Context(), postgrestest.Start(t)
	db.Query(t, pgdeclare.Script()+`CREATE TABLE t AS SELECT 1 AS n;
		CREATE FUNCTION untidy() RETURNS text LANGUAGE plpgsql AS $$BEGIN
			EXECUTE 'DECLARE c CURSOR WITH HOLD FOR SELECT 1 / (n - 1) FROM t'; PREPARE p AS SELECT 1; RETURN current_user; END$$;
		CREATE VIEW definition AS SELECT untidy()::char(3) FROM t`)
	pg, err := pgconn.Connect(ctx, "postgres://postgres@"+db.Address+"/shop?sslmode=disable")
	require.NoError(t, err)
	defer hangUp(pg)
	query := catalog.Query{Text: "SELECT * FROM public.definition", Settings: map[string]string{"search_path": "public"}}
	c := &computation{worker: &worker{pg: pg}, result: &result{query: query, declaration: &planv1.Declaration{Owner: "app"}}}
	for range 2 { // whatever the first run has left would fail the second
		require.NoError(t, c.declare(ctx))
		db.Query(t, "BEGIN; LOCK t, definition NOWAIT; COMMIT")
		if user, err := ask(ctx, pg, "FETCH holdfast"); user != "app" {
			t.Errorf("got %q, %v, want the owner", user, err)
		}
		require.NoError(t, each(ctx, pg, "CLOSE holdfast"))
	}
}
