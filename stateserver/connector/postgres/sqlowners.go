package postgres

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

const allPrivileges = "SELECT, INSERT, UPDATE, DELETE"

var (
	// `views` has the tables that Holdfast has created (rule K25). A dump stores a regclass by its name. The token is that of the last
	// release, and the sink id that of its marker.
	views     = ownTable{"holdfast_views", "name text PRIMARY KEY, relation regclass NOT NULL, job text NOT NULL, token text, sink text", allPrivileges}
	positions = ownTable{"holdfast_positions", "job text, source text, lsn pg_lsn, committed_at timestamptz NOT NULL, now timestamptz, " +
		"read_lsn pg_lsn, follows text[], PRIMARY KEY (job, source)", allPrivileges}
)

// catalogTimeout bounds a statement of the planner.
const catalogTimeout = time.Minute

// `allows` reports whether the table exists, and the user has the given privilege on it.
func (t ownTable) allows(ctx context.Context, db *connection, privilege string) (bool, error) {
	r := db.query(ctx, "SELECT 1 WHERE has_table_privilege(to_regclass($1), $2)", t.name, privilege)
	return len(r.Rows) > 0, r.Err
}

// isThere is the condition that the table of a row of holdfast_views exists. After a dump, the OID of a dropped table may be that of another,
// so the table must have its first name or the guard.
var isThere = "(" + hasGuard("relation") + " OR coalesce(name = " + presentName + ", false))"

// presentName is the name that the table of a row of holdfast_views has now, in the form of QualifiedName.
const presentName = `(SELECT concat('"', replace(nspname, '"', '""'), '"."', replace(relname, '"', '""'), '"')
	FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = relation)`

// These conditions hold if a row of holdfast_views stands for the table that has the name $1 now, and for a dropped table that had it.
var (
	isOwned = "relation = to_regclass($1) AND " + isThere
	isLost  = "name = $1 AND NOT " + isThere
)

// JobOf returns the name of the job that has created a table for a materialized view, [catalog.UnknownJob], or "". If the table is missing,
// it returns the job that had one of that name.
func JobOf(ctx context.Context, pg *pgconn.PgConn, schema, name string) (string, error) {
	return jobOf(ctx, &connection{pg: pg, timeout: catalogTimeout}, QualifiedName(schema, name))
}

func jobOf(ctx context.Context, db *connection, name string) (string, error) {
	if ok, err := views.allows(ctx, db, "SELECT"); !ok {
		return "", err
	}
	r := db.query(ctx, "SELECT coalesce((SELECT min(job) FROM holdfast_views WHERE "+isOwned+" OR to_regclass($1) IS NULL AND "+isLost+"), "+
		"CASE WHEN "+hasGuard("to_regclass($1)")+" THEN $2 END)", name, catalog.UnknownJob)
	if r.Err != nil {
		return "", r.Err
	}
	return string(r.Rows[0][0]), nil
}

// checkOwner reports whether the table of a view exists, and refuses one that Holdfast has not created for the job. An empty job is any job.
func checkOwner(ctx context.Context, db *connection, name, job string) (exists bool, _ error) {
	if exists, err := db.holds(ctx, "to_regclass($1) IS NOT NULL", name); !exists {
		return false, err
	}
	switch owner, err := jobOf(ctx, db, name); {
	case err != nil:
		return true, err
	case owner == "":
		return true, publish.Problemf("%s exists, but Holdfast has not created it, and leaves it alone; give the view another name, or remove that table", name)
	case owner != job && job != "" && owner != catalog.UnknownJob:
		return true, publish.Problemf("%s belongs to the job %q; give the view another name, or drop that job's view first", name, owner)
	}
	return true, nil
}

// viewRow is a row of holdfast_views.
type viewRow struct {
	job, token string
	exists     bool
}

// locateViews gives each view the name that its table has now. It returns their rows by their planned names. `lock` is a clause of SELECT.
func locateViews(ctx context.Context, db *connection, results []*result, lock string) (map[string]viewRow, error) {
	byName := map[string]*result{}
	for _, r := range results {
		r.name = r.planned
		if r.owned {
			byName[r.planned] = r
		}
	}
	if lock == "" {
		if ok, err := views.allows(ctx, db, "SELECT"); !ok {
			return nil, err
		}
	}
	found := db.query(ctx, "SELECT name, job, token, "+isThere+", "+presentName+" FROM holdfast_views WHERE $1::jsonb ? name ORDER BY name "+lock,
		jsonOf(slices.Collect(maps.Keys(byName))))
	all := map[string]viewRow{}
	for _, row := range found.Rows {
		all[string(row[0])] = viewRow{string(row[1]), string(row[2]), isTrue(row[3])}
		if isTrue(row[3]) {
			byName[string(row[0])].name = string(row[4])
		}
	}
	for _, r := range results { // a view may have two builds
		r.name = cmp.Or(byName[r.planned], r).name
	}
	return all, found.Err
}

// lockViews is locateViews for a commit.
func (t *target) lockViews(ctx context.Context) (map[string]viewRow, error) {
	if err := views.ensure(ctx, t.db); err != nil {
		return nil, err
	}
	return locateViews(ctx, t.db, t.results, "FOR UPDATE")
}

// storeTokens sets the tokens of some views, which it takes by their planned names.
func (t *target) storeTokens(ctx context.Context, tokens map[string]string) error {
	const sql = `UPDATE holdfast_views SET token = value, sink = $2 FROM json_each_text($1)
		WHERE job = $3 AND name = key AND (token, sink) IS DISTINCT FROM (value, $2)`
	return t.db.query(ctx, sql, jsonOf(tokens), t.SinkID, t.JobName).Err
}

// `claim` records that the job has created a table, and forgets any earlier name of that table.
func (t *target) claim(ctx context.Context, r *result) error {
	return t.db.query(ctx, `WITH renamed AS (DELETE FROM holdfast_views WHERE relation = to_regclass($2) AND name <> $1)
		INSERT INTO holdfast_views (name, relation, job) VALUES ($1, to_regclass($2), $3)
		ON CONFLICT (name) DO UPDATE SET relation = excluded.relation, job = $3`, r.planned, r.name, t.JobName).Err
}
