package pgsession

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// A Table is one of the tables that Holdfast keeps in a user's database. Do not add a table or a column: either would join a
// publication of all tables, and stop its subscribers.
type Table struct{ Name, Columns, Privileges string }

const allPrivileges = "SELECT, INSERT, UPDATE, DELETE"

// These are the tables of a program's sink.
var (
	// Markers has the last commit of each sink, also of a SQL job.
	Markers = Table{"holdfast_markers", "sink text PRIMARY KEY, checkpoint bigint NOT NULL, marker text NOT NULL, updated_at timestamptz NOT NULL DEFAULT now()", "SELECT, INSERT, UPDATE"}
	// Rejected has dead letters.
	Rejected = Table{"holdfast_rejected", "sink text NOT NULL, checkpoint bigint NOT NULL, record bigint NOT NULL, table_name text NOT NULL, reason text NOT NULL, " +
		"key bytea, value bytea, rejected_at timestamptz NOT NULL DEFAULT now()", "INSERT"}
	// Provisional has the rows that a later result may withdraw.
	Provisional = Table{"holdfast_provisional", "sink text, key_hash bytea, origin bytea, version bigint NOT NULL, result_time bigint NOT NULL, final_at bigint NOT NULL, " +
		"withdrawn boolean NOT NULL, key bytea, value bytea, PRIMARY KEY (sink, key_hash, origin), UNIQUE (sink, origin, key_hash)", allPrivileges}
)

// These are the tables of SQL jobs.
var (
	// Views has the tables that scripts have created. A dump stores a regclass by its name. The token is that of the last release, and
	// the sink id that of its marker.
	Views = Table{"holdfast_views", "name text PRIMARY KEY, relation regclass NOT NULL, job text NOT NULL, token text, sink text", allPrivileges}
	// Positions says how far a script has read each source.
	Positions = Table{"holdfast_positions", "job text, source text, lsn pg_lsn, committed_at timestamptz NOT NULL, now timestamptz, " +
		"read_lsn pg_lsn, follows text[], PRIMARY KEY (job, source)", allPrivileges}
	// Labels has every label that the enums of a job's results have had, with the OID of its value.
	Labels = Table{"holdfast_labels", "job text, type text, label text, value oid NOT NULL, PRIMARY KEY (job, type, label)", allPrivileges}
	// Targets has the seal of each table that a job writes, and any reason to doubt its rows.
	Targets = Table{"holdfast_targets", "job text, name text, relation oid NOT NULL, seal json NOT NULL, doubt text, PRIMARY KEY (job, name)", allPrivileges}
	// Owners has a row for each such table. Besides the states of holdfast_status, a row may be `displaced` by another cluster's job,
	// or `released` by its own.
	Owners = Table{"holdfast_owners", "cluster text, job text, name text, login text NOT NULL, slots text[] NOT NULL, state text NOT NULL, error text, " +
		"since timestamptz NOT NULL, lease timestamptz, PRIMARY KEY (cluster, job, name)", allPrivileges}
	// Progress has a row for each build, and one without a build for the position of their job.
	Progress = Table{"holdfast_progress", "series text, build text, job text NOT NULL, name text NOT NULL, token text NOT NULL, lsn pg_lsn, " +
		"hold text, problem text, locked boolean NOT NULL, committed_at timestamptz NOT NULL, PRIMARY KEY (series, build)", allPrivileges}
	// Backlog has the records that wait for a locked table. In a row, each record follows its length as a varint.
	Backlog = Table{"holdfast_backlog", "build text, number bigint, records bytea NOT NULL, PRIMARY KEY (build, number)", allPrivileges}
	// Identities has the tables to which a served job has given REPLICA IDENTITY FULL.
	Identities = Table{"holdfast_identities", "relation regclass PRIMARY KEY", allPrivileges}
	// Reports has what the leader last said about each served view, and the table and definition that the view had then.
	Reports = Table{"holdfast_reports", "id text PRIMARY KEY, version text, token text, build text, mode text, reason text, state text, error text, " +
		"follows text[], behind timestamptz, relation oid, definition oid", allPrivileges}
)

// quoting lists the tables that may have values of rows.
var quoting = []Table{Rejected, Provisional, Owners, Progress, Backlog}

// Served lists the tables in the schema holdfast.
var Served = []Table{Markers, Owners, Targets, Progress, Backlog, Identities, Reports}

const (
	// hasPrivileges is the condition that the user has all privileges $2 on the table $1. It is null if there is no such table.
	hasPrivileges = "(SELECT bool_and(has_table_privilege(to_regclass($1), p)) FROM unnest(string_to_array($2, ', ')) p)"
	// mayCreate is the condition that the user can create the table $1, which then hides any other user's table in a later schema.
	mayCreate = "coalesce(has_schema_privilege(current_schema(), 'CREATE') AND to_regclass(quote_ident(current_schema()) || '.' || $1) IS NULL, false)"
)

// Usable reports whether the table exists, and the user has all privileges that Holdfast needs on it.
func (t Table) Usable(ctx context.Context, db *Session) (bool, error) {
	return db.Holds(ctx, hasPrivileges, t.Name, t.Privileges)
}

// EnsureUsable is like Ensure, and also refuses a table that the user may not use.
func (t Table) EnsureUsable(ctx context.Context, db *Session) error {
	if err := t.Probe(ctx, db); err != nil {
		return err
	}
	return t.Ensure(ctx, db)
}

// Ensure creates the table if it is missing, or if only another user has one.
func (t Table) Ensure(ctx context.Context, db *Session) error {
	if db.IsInstalled {
		return &publish.Problem{Transient: true, Prompt: true, Message: fmt.Sprintf("the table holdfast.%s is missing, or the user may not use it", t.Name)}
	}
	const suffices = "to_regclass($1) IS NOT NULL AND (has_any_column_privilege(to_regclass($1), 'INSERT') OR NOT " + mayCreate + ")"
	if ok, err := db.Holds(ctx, suffices, t.Name); ok || err != nil {
		return err
	}
	restoring := &publish.Problem{Transient: true, Prompt: true, Message: fmt.Sprintf("the table %s is not created while pg_restore is connected", t.Name)}
	if err := db.Expect(ctx, restoring, "NOT "+IsRestoring); err != nil {
		return err
	}
	create := fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (%s)", t.Name, t.Columns)
	if err := t.spareSubscribers(ctx, db, create); err != nil {
		return err
	}
	switch err := db.Exec(ctx, t.creation()); {
	case pgquery.HasCode(err, pgquery.NoPrivilege, pgquery.NoSchema):
		return publish.Problemf("the user %q may not create the table %s; have an administrator run: %s; GRANT %s ON %[2]s TO %[5]s;", db.User, t.Name, create, t.Privileges, pgquery.Quote(db.User))
	case pgquery.HasCode(err, "23505", "42P07", "42710"): // another sink has just created it
		return publish.ErrRetry
	default:
		return err
	}
}

// creation returns the statements that create the table, and choose its readers.
func (t Table) creation() string {
	sql := fmt.Sprintf("CREATE TABLE %s (%s); ", t.Name, t.Columns)
	if slices.Contains(quoting, t) {
		sql += fmt.Sprintf(hideFromOthers, t.Name) + "; "
	}
	return sql + "DO " + pgquery.Literal(KeepDumps(t.Name))
}

var subscribedQuery = "SELECT pubname FROM pg_publication p WHERE " + pgquery.Gets("to_regnamespace(quote_ident(current_schema()))") + " AND " + pgquery.HasSubscriber

func (t Table) spareSubscribers(ctx context.Context, db *Session, create string) error {
	if db.HasAskedSubscribers {
		return nil
	}
	found := db.Query(ctx, subscribedQuery)
	if len(found.Rows) == 0 {
		return found.Err
	}
	return publish.Problemf(
		"the publication %s would get the new table %s, and a subscriber that lacks it stops; run on the subscribers, and then here: %s; GRANT %s ON %[2]s TO %[5]s;",
		found.Rows[0][0], t.Name, create, t.Privileges, pgquery.Quote(db.User))
}

// IsRestoring is the condition that pg_restore is connected. It would fail on any object of its dump that Holdfast creates meanwhile.
const IsRestoring = "EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'pg_restore')"

// Allows reports whether the table exists, and the user has the given privilege on it.
func (t Table) Allows(ctx context.Context, db *Session, privilege string) (bool, error) {
	return db.Holds(ctx, "has_table_privilege(to_regclass($1), $2)", t.Name, privilege)
}

// Probe checks that the user may use the table, or may create it.
func (t Table) Probe(ctx context.Context, db *Session) error {
	problem := publish.Problemf("the user %q may not create or use the table %s; have an administrator run: CREATE TABLE IF NOT EXISTS %[2]s (%s); "+
		"GRANT %s ON %[2]s TO %[5]s;", db.User, t.Name, t.Columns, t.Privileges, pgquery.Quote(db.User))
	return db.Expect(ctx, problem, hasPrivileges+" OR "+mayCreate, t.Name, t.Privileges)
}

// IsCreatable reports whether the user can create a relation with this name.
func (s *Session) IsCreatable(ctx context.Context, name string) (bool, error) {
	return s.Holds(ctx, mayCreate, name)
}
