// Package pgcatalog answers the planner's questions about a PostgreSQL database. It asks the source what can be followed, and the sink
// what Holdfast owns, so that a query is refused before anything is created.
package pgcatalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgsource"
)

// Database implements [catalog.Database]. It is not safe for concurrent use.
type Database struct {
	pg        *pgconn.PgConn
	place     string
	info      catalog.Info
	inspector *pgsource.Inspector
	// `borrowed` is set if the caller keeps the connection.
	borrowed    bool
	lockTimeout string
	// `view` is zero except in the copy that ForView passes on.
	view declaredView
	// These are set by AvoidOverlaps.
	avoidsOverlaps bool
	captured       []catalog.Name
}

// infoQuery reads newer columns through JSON. Copies of a server share its system identifier, so the identity has the time of its start instead.
const infoQuery = `SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', current_setting('port'), '/', d.oid) AS identity,
	current_schema() AS schema, json_build_object(
		'time_zone', current_setting('TimeZone'), 'date_style', current_setting('DateStyle'), 'interval_style', current_setting('IntervalStyle'),
		'server_version', current_setting('server_version_num')::int,
		'rounds_floats', current_setting('extra_float_digits')::int < 1, 'escapes_bytes', current_setting('bytea_output') = 'escape',
		'collation', json_build_object('name', 'default', 'provider', coalesce(to_json(d) ->> 'datlocprovider', 'c'),
			'collate', coalesce(locale, datcollate), 'ctype', coalesce(locale, datctype))) AS session,
	(SELECT json_object_agg(name, current_setting(name)) FROM unnest('{TimeZone, DateStyle, IntervalStyle, search_path, default_text_search_config,
		lc_monetary, lc_numeric, lc_time, extra_float_digits, bytea_output, timezone_abbreviations, xmlbinary, xmloption}'::text[]) name) AS settings
FROM pg_database d, coalesce(to_json(d) ->> 'datlocale', to_json(d) ->> 'daticulocale') locale WHERE datname = current_database()`

// Open connects with the properties of the connector `postgres`. The session has the settings of the database and the user, as in psql.
func Open(ctx context.Context, properties map[string]string, env *connector.Env) (*Database, error) {
	address, err := postgres.DatabaseOf(properties)
	if err != nil {
		return nil, err
	}
	d := &Database{place: address.Place(), lockTimeout: "10s"}
	allowReadOnly := func(config *pgconn.Config) { config.ValidateConnect = nil }
	if d.pg, err = address.Connect(ctx, env, allowReadOnly); err != nil {
		return nil, d.explain(err)
	}
	if d.inspector, err = pgsource.NewInspector(d.pg, properties, env); err == nil {
		err = d.explain(d.readInfo(ctx))
	}
	if err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

const zonesQuery = `SELECT json_object_agg(lower(abbrev), extract(epoch FROM utc_offset)::int) AS offsets FROM pg_timezone_abbrevs
WHERE current_setting('timezone_abbreviations') <> 'Default'`

func (d *Database) readInfo(ctx context.Context) error {
	if err := d.get(ctx, &d.info, infoQuery); err != nil {
		return err
	}
	offsets, err := pgquery.Value[map[string]int64](ctx, d.get, zonesQuery)
	if offsets != nil {
		d.info.Session.RedefinedZones = value.RedefinedZones(offsets)
	}
	return err
}

// Close ends the connection, if [Open] has made it.
func (d *Database) Close() {
	if !d.borrowed {
		pgquery.HangUp(d.pg)
	}
}

// Place returns the name of the database in grants.
func (d *Database) Place() string { return d.place }

// Info implements [catalog.Database].
func (d *Database) Info() catalog.Info { return d.info }

const tableQuery = `SELECT c.oid::int8 AS oid, nspname AS schema, relname AS name, relkind = 'v' AS isview,
	relkind = 'p' OR relispartition AS inpartitions, ARRAY(
	SELECT attname FROM pg_constraint, unnest(conkey) WITH ORDINALITY u (number, place), pg_attribute
	WHERE conrelid = c.oid AND contype = 'p' AND attrelid = c.oid AND attnum = number ORDER BY place) AS key
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = to_regclass($1) AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S')`

// Table implements [catalog.Database].
func (d *Database) Table(ctx context.Context, schema, name string) (*catalog.Table, error) {
	var found struct {
		OID          uint32
		Schema, Name string
		IsView       bool
		InPartitions bool
		Key          []string
	}
	if err := d.get(ctx, &found, tableQuery, postgres.QualifiedName(schema, name)); err != nil || found.OID == 0 {
		return nil, d.explain(err)
	}
	t := &catalog.Table{Schema: found.Schema, Name: found.Name}
	err := d.inTransaction(ctx, "", func() error {
		err := d.inspector.Describe(ctx, t)
		if err == nil {
			err = d.checkAccess(ctx, t)
		}
		if err == nil && found.InPartitions {
			err = d.checkOverlap(ctx, t, found.OID)
		}
		if err == nil && !found.IsView {
			t.Job, err = postgres.JobOf(ctx, d.pg, t.Schema, t.Name)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, column := range found.Key {
		if i := slices.IndexFunc(t.Columns, func(c *planv1.Column) bool { return c.Name == column }); i >= 0 {
			t.PrimaryKey = append(t.PrimaryKey, uint32(i))
		}
	}
	return t, nil
}

// exactConstants makes the server print constants as it does for the source, so that each has one meaning.
const exactConstants = `SET LOCAL DateStyle = 'ISO, YMD'; SET LOCAL TimeZone = UTC; SET LOCAL IntervalStyle = postgres; SET LOCAL extra_float_digits = 3;
	SET LOCAL bytea_output = hex; SET LOCAL standard_conforming_strings = on`

// inTransaction calls `ask` in a transaction with exactConstants, which begins with the statement `setUp`. It explains the error.
func (d *Database) inTransaction(ctx context.Context, setUp string, ask func() error) error {
	defer d.end(ctx)
	begin := "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL jit = off; SET LOCAL lock_timeout = '" + d.lockTimeout + "'; " + exactConstants
	if err := d.pg.Exec(ctx, begin+"; "+setUp).Close(); err != nil {
		return d.explain(err)
	}
	return d.explain(ask())
}

func (d *Database) end(ctx context.Context) {
	_ = d.pg.Exec(ctx, "ROLLBACK").Close() // the next query finds a broken connection
}

// CheckUses implements [catalog.Database].
func (d *Database) CheckUses(ctx context.Context, uses []*planv1.Use, tables []string) (*catalog.Conflict, error) {
	defer d.end(ctx)
	if err := d.pg.Exec(ctx, "BEGIN READ ONLY; SET LOCAL jit = off").Close(); err != nil {
		return nil, d.explain(err)
	}
	conflict, err := d.inspector.CheckUses(ctx, uses, tables)
	return conflict, d.explain(err)
}

const namesQuery = `SELECT array_agg(DISTINCT relname) AS names FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND CASE $1::text WHEN '' THEN nspname = ANY (current_schemas(false)) ELSE nspname = $1 END`

// TableNames implements [catalog.Database].
func (d *Database) TableNames(ctx context.Context, schema string) ([]string, error) {
	names, err := pgquery.Value[[]string](ctx, d.get, namesQuery, schema)
	return names, d.explain(err)
}

const enumQuery = `SELECT format('%s.%I', typnamespace::regnamespace, typname) AS name,
	(SELECT json_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid) AS labels
FROM pg_type t WHERE t.oid = to_regtype($1) AND typtype = 'e'`

// Enum implements [catalog.Database].
func (d *Database) Enum(ctx context.Context, schema, name string) (*planv1.Type, error) {
	t := &planv1.Type{Kind: planv1.Kind_KIND_ENUM}
	if err := d.get(ctx, t, enumQuery, postgres.QualifiedName(schema, name)); err != nil || t.Name == "" {
		return nil, d.explain(err)
	}
	return t, nil
}

// `get` decodes the columns of a query's row into the fields of `to`. Without a row it leaves `to` as it is.
func (d *Database) get(ctx context.Context, to any, sql string, args ...string) error {
	_, err := pgquery.Row(ctx, d.pg, to, sql, args...)
	return err
}

// explain names the database in an error, which may be nil. No query here has values of rows, so the server's message can be shown.
func (d *Database) explain(err error) error {
	if err == nil {
		return nil
	}
	cause, _ := postgres.CauseOf(err)
	if server, ok := errors.AsType[*pgconn.PgError](err); ok && d.pg != nil {
		d.view.locked = d.view.locked || server.Code == pgquery.LockNotAvailable
		cause = server.Message
		if server.Detail != "" {
			cause += ": " + server.Detail
		}
	}
	return fmt.Errorf("%s: %s", d.place, cause)
}
