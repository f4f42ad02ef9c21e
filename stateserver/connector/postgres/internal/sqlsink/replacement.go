package sqlsink

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
)

// A replacement gives the table of a view a whole new result, but writes only the differences (rule K27). The new rows first go to a staging
// table, which no other transaction ever sees. Deleting a row that stays could cascade through a foreign key.
type replacement struct {
	// resultWriter writes to the view's table.
	*resultWriter
	staging string
}

// stage creates the staging table of a view. It also returns the writer of that table.
func stage(ctx context.Context, w *resultWriter) (*replacement, *resultWriter, error) {
	db, name := w.to.DB, pgquery.Quote("holdfast_staging_"+rand.Text())
	r, kind := &replacement{w, "pg_temp." + name}, "TEMPORARY"
	allowed, err := db.Holds(ctx, "has_database_privilege(current_database(), 'TEMPORARY')")
	if err != nil {
		return nil, nil, err
	}
	if !allowed {
		r.staging = pgquery.Quote(w.result.schema) + "." + name
		kind = "UNLOGGED"
	}
	staged := &resultWriter{batch: w.batch.Staged(r.staging), to: w.to, result: w.result, renamed: w.renamed}
	return r, staged, db.Exec(ctx, fmt.Sprintf("CREATE %s TABLE %s AS SELECT %s FROM %s WITH NO DATA", kind, r.staging, pgquery.List(w.result.names(), "%s"), w.result.name))
}

// matches returns the condition that a stored and a given row are equal in those of some columns that the job writes.
func (r *replacement) matches(columns []string) string {
	written := lists.Filter(columns, func(name string) bool { return r.Equal[pgsession.Truncated(name)] != "" })
	return lists.Join(written, " AND ", func(name string) string {
		return fmt.Sprintf("stored.%s %s given.%[1]s", pgquery.Quote(name), r.Equal[pgsession.Truncated(name)])
	})
}

// identical compares bytes, so it tells 1.0 from 1.00, and takes types without an equality.
func (r *replacement) identical() string {
	return fmt.Sprintf("record_image_eq(ROW(%s), ROW(%s))", pgquery.List(r.result.names(), "stored.%s"), pgquery.List(r.result.names(), "given.%s"))
}

func (r *replacement) staged(condition string) string {
	return fmt.Sprintf("EXISTS (SELECT FROM %s given WHERE %s)", r.staging, condition)
}

// deleteRows deletes the rows whose keys are gone. With `changed`, it also deletes the rows that change.
func (r *replacement) deleteRows(ctx context.Context, changed bool) error {
	db, stays := r.to.DB, r.matches(r.result.key)
	if changed && r.mayDeleteEarly() {
		stays += " AND " + r.identical()
	}
	if err := db.Exec(ctx, fmt.Sprintf("ANALYZE %s (%s)", r.staging, pgquery.List(r.result.key, "%s"))); err != nil {
		return err
	}
	gone := fmt.Sprintf("FROM %s stored WHERE NOT %s", r.result.name, r.staged(stays))
	for _, c := range r.found.Cascades {
		returns := r.staged(cmp.Or(r.matches(c.Columns), "true"))
		if err := db.Expect(ctx, r.cascadeProblem(c), fmt.Sprintf("NOT EXISTS (SELECT %s AND %s)", gone, returns)); err != nil {
			return err
		}
	}
	return r.to.database.Blame(r.result.name, db.Exec(ctx, "DELETE "+gone))
}

// writeRows follows deleteRows.
func (r *replacement) writeRows(ctx context.Context) error {
	db, sameKey := r.to.DB, r.matches(r.result.key)
	update := fmt.Sprintf("UPDATE %s stored SET %s FROM %s given WHERE %s AND NOT %s", r.result.name, pgquery.List(r.result.names(), "%s = given.%[1]s"), r.staging, sameKey, r.identical())
	insert := fmt.Sprintf("INSERT INTO %s (%s) SELECT * FROM %s given WHERE NOT EXISTS (SELECT FROM %[1]s stored WHERE %[4]s)", r.result.name, pgquery.List(r.result.names(), "%s"), r.staging, sameKey)
	if err := db.Exec(ctx, update+"; "+insert); err != nil {
		return r.to.database.Blame(r.result.name, err)
	}
	if r.ReadsBack {
		equal := fmt.Sprintf("NOT EXISTS (SELECT FROM %s stored FULL JOIN %s given ON %s WHERE NOT %s)", r.result.name, r.staging, sameKey, r.identical())
		if err := db.Expect(ctx, r.interference(), equal); err != nil {
			return err
		}
	}
	return db.Exec(ctx, "DROP TABLE "+r.staging)
}
