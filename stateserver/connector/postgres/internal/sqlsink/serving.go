package sqlsink

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
)

// Conn returns the registry's connection. Its user must leave the session as it was.
func (r *Registry) Conn() *pgconn.PgConn { return r.db.PG }

// SetOwner describes the same job anew.
func (r *Registry) SetOwner(owner Owner) { r.owner = owner }

// Schema returns the schema of the names that have none.
func (r *Registry) Schema(ctx context.Context) (string, error) {
	return pgquery.Value[string](ctx, r.get, "SELECT current_schema()")
}

// Pulse is what the leader asks a database several times a second.
type Pulse struct {
	// Inserted is the end of the log, and Flushed the end of its durable part.
	Inserted, Flushed string
	// Awaited is set while a session waits for a declared view.
	Awaited bool
}

// Pulse costs the server almost nothing.
func (r *Registry) Pulse(ctx context.Context) (Pulse, error) {
	found := pgquery.Query(ctx, r.db.PG, "SELECT pg_current_wal_insert_lsn(), pg_current_wal_flush_lsn(), "+r.awaited)
	if found.Err != nil {
		return Pulse{}, r.database.Explain(found.Err)
	}
	row := found.Rows[0]
	return Pulse{string(row[0]), string(row[1]), pgsession.IsTrue(row[2])}, nil
}

// DeclarationMarks returns a text that changes whenever a function of the schema holdfast changes a view. It is far cheaper than a list.
func (r *Registry) DeclarationMarks(ctx context.Context) (string, error) {
	return pgquery.Value[string](ctx, r.get, `SELECT sum(hashtext(concat(oid, '/', xmin, (SELECT xmin FROM pg_rewrite WHERE ev_class = tgrelid LIMIT 1))))::text
		FROM pg_trigger WHERE strpos(tgname, 'holdfast') > 0`)
}

// Progress returns the rows of a gate's builds by their ids.
func (r *Registry) Progress(ctx context.Context, series string) (map[string]Progress, error) {
	all, err := readProgress(ctx, r.db, series)
	if pgquery.HasCode(err, pgquery.UndefinedTable) {
		return nil, nil
	}
	return all, err
}

// Sizes returns the bytes of some tables by their quoted names. It leaves out those for whose lock it would have to wait.
func (r *Registry) Sizes(ctx context.Context, tables []string) (map[string]uint64, error) {
	return pgquery.Value[map[string]uint64](ctx, r.get, `SELECT json_object_agg(name, pg_total_relation_size(c.oid))
		FROM json_array_elements_text($2) name, parse_ident(name) parts, pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		WHERE nspname = parts[1]::name AND relname = parts[2]::name
		AND c.oid NOT IN (SELECT relation FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND locktype = 'relation')`, pgquery.JSONArray(tables))
}

// LendIdentity gives a table REPLICA IDENTITY FULL, until [Registry.ReturnIdentities] undoes that.
func (r *Registry) LendIdentity(ctx context.Context, table string) error {
	return r.alterIdentity(ctx, table, "FULL", "INSERT INTO holdfast_identities VALUES (to_regclass($1)) ON CONFLICT DO NOTHING")
}

// alterIdentity hardly waits for its lock, because all queries of the table would wait too.
func (r *Registry) alterIdentity(ctx context.Context, table, identity, note string) error {
	err := r.db.Exec(ctx, fmt.Sprintf("BEGIN; SET LOCAL synchronous_commit = local; SET LOCAL lock_timeout = '100ms'; ALTER TABLE %s REPLICA IDENTITY %s", table, identity))
	if err == nil {
		err = r.db.Query(ctx, note, table).Err
	}
	return cmp.Or(err, r.db.Exec(ctx, "COMMIT")) // after an error, COMMIT rolls back
}

// ReturnIdentities undoes LendIdentity for the tables that are neither needed nor in any publication.
func (r *Registry) ReturnIdentities(ctx context.Context, needed []string) error {
	tables, err := r.list(ctx, `SELECT relation FROM holdfast_identities JOIN pg_class c ON c.oid = relation AND relreplident = 'f'
		WHERE CASE WHEN NOT $2::jsonb ? `+presentName+` THEN NOT EXISTS (SELECT FROM pg_publication p WHERE `+pgquery.Covers("c.oid")+`) END`,
		pgquery.JSONArray(needed))
	for _, table := range tables {
		err = cmp.Or(err, r.alterIdentity(ctx, table, "DEFAULT", "DELETE FROM holdfast_identities WHERE relation = to_regclass($1)"))
	}
	return err
}
