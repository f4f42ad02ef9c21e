package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
)

// BeginDrop drops the tables of the owner's Results, in a transaction that [Registry.Commit] ends. It refuses a table that Holdfast has not
// created, and one that a job of another cluster is maintaining. With a job's last view, it deletes the job's rows in Holdfast's own tables.
func (r *Registry) BeginDrop(ctx context.Context) error {
	err := r.drop(ctx)
	if e, ok := errors.AsType[*pgconn.PgError](err); ok { // no statement here has values of rows
		return fmt.Errorf("%s: %s", r.Place(), strings.TrimSuffix(e.Message+": "+e.Detail, ": "))
	}
	return err
}

func (r *Registry) drop(ctx context.Context) error {
	if err := r.begin(ctx); err != nil {
		return err
	}
	var tables []string
	for _, result := range r.owner.Results {
		name := pgsession.QualifiedName(result.Schema, result.Name)
		if _, err := checkOwner(ctx, r.db, name, ""); err != nil {
			return err
		}
		if err := r.forgetView(ctx, name); err != nil {
			return err
		}
		tables = append(tables, name)
	}
	return r.db.Alter(ctx, "DROP TABLE IF EXISTS "+strings.Join(tables, ", "))
}

func (r *Registry) forgetView(ctx context.Context, name string) error {
	if ok, err := pgsession.Views.Allows(ctx, r.db, "SELECT"); !ok {
		return err
	}
	// A commit locks all rows of its job, in this order.
	const lock = "SELECT FROM holdfast_views WHERE job IN (SELECT job FROM holdfast_views WHERE name = $1 OR relation = to_regclass($1)) ORDER BY name FOR UPDATE"
	if err := r.db.Query(ctx, lock, name).Err; err != nil {
		return err
	}
	found := r.db.Query(ctx, "DELETE FROM holdfast_views WHERE "+isLost+" OR "+isOwned+" RETURNING job, name, sink", name)
	for _, row := range found.Rows {
		if err := r.forgetOwner(ctx, string(row[0]), string(row[1])); err != nil {
			return err
		}
		if err := forgetJob(ctx, r.db, string(row[0]), string(row[2])); err != nil {
			return err
		}
	}
	return found.Err
}

// forgetOwner displaces a job of another cluster, whose slots then go, unless it has other tables here.
func (r *Registry) forgetOwner(ctx context.Context, job, name string) error {
	if ok, err := pgsession.Owners.Usable(ctx, r.db); !ok {
		return err
	}
	const ofView = " WHERE (o.job, o.name) = ($2, $3) AND "
	rivals, err := r.list(ctx, "SELECT o.job FROM me, "+allOwners+ofView+"o.cluster <> me.cluster AND "+inCharge+" AND "+isAlive, job, name)
	if len(rivals) > 0 {
		return &RivalError{job, name}
	}
	statements := []string{
		"DELETE FROM holdfast_targets WHERE (job, name) = ($2, $3)",
		"DELETE FROM holdfast_owners o USING me" + ofView + `(o.cluster = me.cluster OR o.state = 'released' OR EXISTS (SELECT FROM holdfast_owners other
			WHERE (other.cluster, other.job) = (o.cluster, o.job) AND other.name <> o.name AND other.state NOT IN ('displaced', 'released')))`,
		"UPDATE holdfast_owners o SET state = 'displaced', error = NULL, since = now()" + ofView + inCharge,
	}
	if err != nil {
		return err
	}
	return lists.Each(statements, func(sql string) error { return r.change(ctx, sql, job, name) })
}

// forgetJob deletes the rows of a job that has no view left. A marker that a commit has locked stays.
func forgetJob(ctx context.Context, db *pgsession.Session, job, sink string) error {
	if r := db.Query(ctx, "SELECT 1 FROM holdfast_views WHERE job = $1", job); r.Err != nil || len(r.Rows) > 0 {
		return r.Err
	}
	for _, own := range []struct {
		table          pgsession.Table
		condition, arg string
	}{
		{pgsession.Positions, "job = $1", job},
		{pgsession.Backlog, "build IN (SELECT build FROM holdfast_progress WHERE job = $1)", job},
		{pgsession.Progress, "job = $1", job},
		{pgsession.Labels, "job = $1", job},
		{pgsession.Markers, "sink IN (SELECT sink FROM holdfast_markers WHERE sink = $1 FOR UPDATE SKIP LOCKED)", sink},
	} {
		ok, err := own.table.Allows(ctx, db, "DELETE")
		if ok {
			err = db.Query(ctx, fmt.Sprintf("DELETE FROM %s WHERE %s", own.table.Name, own.condition), own.arg).Err
		}
		if err != nil {
			return err
		}
	}
	return nil
}
