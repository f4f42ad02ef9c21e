package postgres

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
)

// A replacement gives the table of a view a whole new result, but writes only the differences (rule K27). The new rows first go to a staging
// table, which no other transaction ever sees.
type replacement struct {
	// resultWriter writes to the view's table.
	*resultWriter
	staging string
}

// stage creates the staging table of a view. It also returns the writer of that table.
func stage(ctx context.Context, w *resultWriter) (*replacement, *resultWriter, error) {
	db, name := w.to.db, quote("holdfast_staging_"+rand.Text())
	r, kind := &replacement{w, "pg_temp." + name}, "TEMPORARY"
	allowed, err := db.holds(ctx, "has_database_privilege(current_database(), 'TEMPORARY')")
	if err != nil {
		return nil, nil, err
	}
	if !allowed {
		r.staging = quote(w.result.schema) + "." + name
		kind = "UNLOGGED"
	}
	staging := &table{name: r.staging, columns: w.columns, key: w.key}
	staged := &resultWriter{writer: writer{decoder: &decoder{table: staging}, to: w.to}, result: w.result, places: w.places, renamed: w.renamed}
	staged.changes = staged.newFolding()
	return r, staged, db.exec(ctx, fmt.Sprintf("CREATE %s TABLE %s AS SELECT %s FROM %s WITH NO DATA", kind, r.staging, w.list(w.places, "%s", ", "), w.name))
}

// matches returns the condition that a stored and a given row are equal in some columns.
func (r *replacement) matches(columns []int) string {
	var all []string
	for _, i := range columns {
		all = append(all, fmt.Sprintf("stored.%s %s given.%[1]s", quote(r.columns[i].name), r.columns[i].equal))
	}
	return strings.Join(all, " AND ")
}

// identical compares bytes, so it tells 1.0 from 1.00, and takes types without an equality.
func (r *replacement) identical() string {
	return fmt.Sprintf("record_image_eq(ROW(%s), ROW(%s))", r.list(r.places, "stored.%s", ", "), r.list(r.places, "given.%s", ", "))
}

func (r *replacement) staged(condition string) string {
	return fmt.Sprintf("EXISTS (SELECT FROM %s given WHERE %s)", r.staging, condition)
}

// deleteRows deletes the rows whose keys are gone. With `changed`, it also deletes the rows that change.
func (r *replacement) deleteRows(ctx context.Context, changed bool) error {
	db, stays := r.to.db, r.matches(r.key)
	if changed && r.mayDeleteEarly() {
		stays += " AND " + r.identical()
	}
	if err := db.exec(ctx, fmt.Sprintf("ANALYZE %s (%s)", r.staging, r.list(r.key, "%s", ", "))); err != nil {
		return err
	}
	gone := fmt.Sprintf("FROM %s stored WHERE NOT %s", r.name, r.staged(stays))
	for _, c := range r.found.Cascades {
		var columns []int
		for _, name := range c.Columns {
			if i := r.find(name); i >= 0 {
				columns = append(columns, i)
			}
		}
		returns := r.staged(cmp.Or(r.matches(columns), "true"))
		if err := expect(ctx, db, r.cascadeProblem(c), fmt.Sprintf("NOT EXISTS (SELECT %s AND %s)", gone, returns)); err != nil {
			return err
		}
	}
	return r.blame(db.exec(ctx, "DELETE "+gone))
}

// writeRows follows deleteRows.
func (r *replacement) writeRows(ctx context.Context) error {
	db, sameKey := r.to.db, r.matches(r.key)
	update := fmt.Sprintf("UPDATE %s stored SET %s FROM %s given WHERE %s AND NOT %s", r.name, r.list(r.places, "%s = given.%[1]s", ", "), r.staging, sameKey, r.identical())
	insert := fmt.Sprintf("INSERT INTO %s (%s) SELECT * FROM %s given WHERE NOT EXISTS (SELECT FROM %[1]s stored WHERE %[4]s)", r.name, r.list(r.places, "%s", ", "), r.staging, sameKey)
	if err := db.exec(ctx, update+"; "+insert); err != nil {
		return r.blame(err)
	}
	if r.readsBack() {
		equal := fmt.Sprintf("NOT EXISTS (SELECT FROM %s stored FULL JOIN %s given ON %s WHERE NOT %s)", r.name, r.staging, sameKey, r.identical())
		if err := expect(ctx, db, r.interference(), equal); err != nil {
			return err
		}
	}
	return db.exec(ctx, "DROP TABLE "+r.staging)
}
