package postgres

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// ownTable is a table that the sink keeps in the user's database, in the first schema of the search path.
type ownTable struct{ name, columns, privileges string }

var (
	markers  = ownTable{"holdfast_markers", "sink text PRIMARY KEY, checkpoint bigint NOT NULL, marker text NOT NULL, updated_at timestamptz NOT NULL DEFAULT now()", "SELECT, INSERT, UPDATE"}
	rejected = ownTable{"holdfast_rejected", "sink text NOT NULL, checkpoint bigint NOT NULL, record bigint NOT NULL, table_name text NOT NULL, reason text NOT NULL, " +
		"key bytea, value bytea, rejected_at timestamptz NOT NULL DEFAULT now()", "INSERT"}
	provisional = ownTable{"holdfast_provisional", "sink text, key_hash bytea, origin bytea, version bigint NOT NULL, result_time bigint NOT NULL, final_at bigint NOT NULL, " +
		"withdrawn boolean NOT NULL, key bytea, value bytea, PRIMARY KEY (sink, key_hash, origin), UNIQUE (sink, origin, key_hash)", "SELECT, INSERT, UPDATE, DELETE"}
)

const (
	// hasPrivileges is the condition that the user has all privileges $2 on the table $1. It is null if there is no such table.
	hasPrivileges = "(SELECT bool_and(has_table_privilege(to_regclass($1), p)) FROM unnest(string_to_array($2, ', ')) p)"
	// mayCreate is the condition that the user can create the table $1, which then hides any other user's table in a later schema.
	mayCreate = "coalesce(has_schema_privilege(current_schema(), 'CREATE') AND to_regclass(quote_ident(current_schema()) || '.' || $1) IS NULL, false)"
)

func (t ownTable) usable(ctx context.Context, db *connection) (bool, error) {
	return db.holds(ctx, hasPrivileges, t.name, t.privileges)
}

// ensureUsable is like `ensure`, and also refuses a table that the user may not use.
func (t ownTable) ensureUsable(ctx context.Context, db *connection) error {
	if err := t.probe(ctx, db); err != nil {
		return err
	}
	return t.ensure(ctx, db)
}

// ensure creates the table if it is missing, or if only another user has one.
func (t ownTable) ensure(ctx context.Context, db *connection) error {
	if db.serves { // the job's leader installs them
		return &publish.Problem{Transient: true, Prompt: true, Message: fmt.Sprintf("the table holdfast.%s is missing, or the user may not use it", t.name)}
	}
	const suffices = "to_regclass($1) IS NOT NULL AND (has_any_column_privilege(to_regclass($1), 'INSERT') OR NOT " + mayCreate + ")"
	if ok, err := db.holds(ctx, suffices, t.name); ok || err != nil {
		return err
	}
	restoring := &publish.Problem{Transient: true, Prompt: true, Message: fmt.Sprintf("the table %s is not created while pg_restore is connected", t.name)}
	if err := expect(ctx, db, restoring, "NOT "+IsRestoring); err != nil {
		return err
	}
	create := fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (%s)", t.name, t.columns)
	switch err := db.exec(ctx, create); {
	case hasCode(err, noPrivilege, noSchema):
		return publish.Problemf("the user %q may not create the table %s; have an administrator run: %s; GRANT %s ON %[2]s TO %[5]s;", db.user, t.name, create, t.privileges, quote(db.user))
	case hasCode(err, "23505", "42P07", "42710"): // another sink has just created it
		return publish.ErrRetry
	default:
		return err
	}
}

// IsRestoring is the condition that pg_restore is connected. It would fail on any object of its dump that Holdfast creates meanwhile.
const IsRestoring = "EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'pg_restore')"

// noMarker is the version of a marker that does not exist.
const noMarker = "none"

func readMarker(ctx context.Context, db *connection, sink string) (publish.Found, error) {
	r := db.query(ctx, "SELECT checkpoint, marker FROM holdfast_markers WHERE sink = $1", sink)
	if codeOf(r.Err) == noPrivilege {
		if err := markers.ensure(ctx, db); err != nil {
			return publish.Found{}, err
		}
		if ok, _ := markers.usable(ctx, db); ok { // otherwise the first error says more
			return publish.Found{}, publish.ErrRetry
		}
	}
	if codeOf(r.Err) == undefinedTable {
		return publish.Found{}, cmp.Or(markers.ensure(ctx, db), publish.ErrRetry)
	}
	if r.Err != nil || len(r.Rows) == 0 {
		return publish.Found{Version: noMarker}, r.Err
	}
	text := string(r.Rows[0][1])
	checkpoint, _ := strconv.ParseInt(string(r.Rows[0][0]), 10, 64) // the result is checked against the text
	m, err := publish.ParseMarker(sink, checkpoint, text)
	if err != nil {
		return publish.Found{Version: text, Doubt: fmt.Errorf("the sink's row in holdfast_markers was changed: %w", err)}, nil
	}
	return publish.Found{Version: text, Marker: &m}, nil
}

// moveMarker writes the next marker, which locks the marker's row. It reports whether that row held the expected marker.
func moveMarker(ctx context.Context, db *connection, sink, expected string, next publish.Marker) (bool, error) {
	sql, args := "INSERT INTO holdfast_markers (sink, checkpoint, marker) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING", []string{sink, fmt.Sprint(next.N), next.Text(sink)}
	if expected != noMarker {
		sql, args = "UPDATE holdfast_markers SET checkpoint = $2, marker = $3, updated_at = now() WHERE sink = $1 AND marker = $4", append(args, expected)
	}
	r := db.query(ctx, sql, args...)
	if codeOf(r.Err) == undefinedTable {
		return false, nil
	}
	return r.CommandTag.RowsAffected() == 1, r.Err
}

// keepRejected inserts a dead letter.
func keepRejected(ctx context.Context, db *connection, sink, table string, r publish.Row, reason string) error {
	if err := rejected.ensure(ctx, db); err != nil {
		return err
	}
	number := func(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
	return db.run(ctx, "INSERT INTO holdfast_rejected (sink, checkpoint, record, table_name, reason, key, value) VALUES ($1, $2, $3, $4, $5, $6, $7)",
		[][]byte{[]byte(sink), number(r.Unit), number(r.Record), []byte(table), []byte(strings.ReplaceAll(strings.ToValidUTF8(reason, "?"), "\x00", "?")), r.Key, r.Value},
		pgtype.BinaryFormatCode).Err
}
