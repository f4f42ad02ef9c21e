package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/sqlsink"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// batch implements [sqlsink.Batch] with the statements of `writer`. Its rows are text already, and none may be rejected.
type batch struct {
	writer
	sqlsink.TableSpec
	// `places` has the table's column for each field of a row.
	places  []int
	inserts [][]cell
	changes *folding
	// `writes` has the rows whose keys may repeat, in order.
	writes []change
	added  int
}

// newBatch refuses a table that does not fit the specification.
func newBatch(to *target, t *table, spec sqlsink.TableSpec) (*batch, error) {
	w := &batch{writer: writer{decoder: &decoder{table: t}, to: to}, TableSpec: spec}
	w.changes = w.newFolding()
	names := t.names()
	for _, planned := range spec.Columns {
		i := slices.Index(names, pgsession.Truncated(planned.Name))
		if i < 0 || spec.IsOwned && !t.columns[i].holds(planned.Type) {
			return nil, publish.Problemf("the table %s has no column %q that takes the query's values; restore that column, "+
				"or submit the query with `holdfast sql --rebuild`", t.name, planned.Name)
		}
		w.places = append(w.places, i)
	}
	return w, nil
}

// `holds` reports whether the column stores the values of a type unchanged, as far as built-in types are concerned.
func (c column) holds(t *planv1.Type) bool {
	oid := int(value.OID(value.ElementOf(t).Kind))
	return oid == 0 || c.oid == oid && c.array == (t.Element != nil) && (c.modifier < 0 || c.modifier == sqlsink.ModifierOf(t))
}

// Traits implements [sqlsink.Batch].
func (w *batch) Traits() sqlsink.Traits {
	t := sqlsink.Traits{HasPolicies: w.rowSecurity, ReadsBack: w.readsBack(), Equal: map[string]string{}}
	t.HasCanonicalKey = !slices.ContainsFunc(w.key, func(i int) bool { return !w.columns[i].canonical() })
	for _, i := range w.places {
		t.Equal[w.columns[i].name] = w.columns[i].equal
	}
	return t
}

// Staged implements [sqlsink.Batch].
func (w *batch) Staged(name string) sqlsink.Batch {
	staged := &batch{writer: writer{decoder: &decoder{table: &table{name: name, columns: w.columns, key: w.key}}, to: w.to}, TableSpec: w.TableSpec, places: w.places}
	staged.HasTriggers = false
	staged.changes = staged.newFolding()
	return staged
}

// Add implements [sqlsink.Batch].
func (w *batch) Add(op tuple.Op, fields []tuple.Field) error {
	start := len(w.cells)
	for range w.columns {
		w.cells = append(w.cells, absent)
	}
	row := w.cells[start:]
	for i, f := range fields {
		switch inKey := slices.Contains(w.key, w.places[i]); {
		case op == tuple.Delete && !inKey:
		case f.Presence != tuple.Present && inKey && !w.nullKeys:
			return w.blame(rows.InColumn(w.columns[w.places[i]].name, errNullKey))
		case f.Presence != tuple.Present:
			row[w.places[i]] = null
		default:
			row[w.places[i]] = cell{int32(len(w.text)), int32(len(w.text) + len(f.Text))}
			w.text = append(w.text, f.Text...)
		}
	}
	w.added++
	switch {
	case op != tuple.Insert:
		w.changes.add(change{cells: row, deletes: op == tuple.Delete})
	case len(w.key) > 0 && !w.IsOwned:
		w.writes = append(w.writes, change{cells: row})
	default:
		w.inserts = append(w.inserts, row)
	}
	return nil
}

// Size implements [sqlsink.Batch].
func (w *batch) Size() int { return w.size() + w.added*keyBytes + len(w.writes)*changeBytes }

// WriteDeletes implements [sqlsink.Batch].
func (w *batch) WriteDeletes(ctx context.Context) error {
	_, deletes, _ := w.changes.result()
	return w.blame(w.eachGroup(ctx, deletes, w.deleteChecked))
}

// WriteRows implements [sqlsink.Batch].
func (w *batch) WriteRows(ctx context.Context) error {
	w.escapes = len(w.inserts) > 0 && needsEscapes(w.text, &copyEscapes)
	_, _, writes := w.changes.result()
	err := w.eachGroup(ctx, w.inserts, w.insertChecked)
	if err == nil {
		err = w.eachGroup(ctx, writes, w.upsert)
	}
	if err == nil && w.readsBack() && len(w.key) > 0 {
		err = w.eachGroup(ctx, append(writes, w.inserts...), w.checkWritten)
	}
	if err == nil && len(w.writes) > 0 {
		err = w.writeInOrder(ctx)
	}
	w.release()
	return w.blame(err)
}

// writeInOrder gives the table what w.writes would give it one by one (rule Q169).
func (w *batch) writeInOrder(ctx context.Context) (err error) {
	ordered := w.to.config
	ordered.KeepOrder = true
	if w.ordering, err = findOrdering(ctx, w.to.DB, ordered, w.table); err != nil {
		return err
	}
	w.setsKey = false // as with ON CONFLICT, a key keeps its first spelling
	write := func(some []change) error { return w.execute(ctx, some) }
	return bisect(ctx, &w.writer, w.writes, write, func(_ change, failure error) error { return failure })
}

// release forgets all rows. Only a batch that has had much of a chunk keeps its buffers, because those of many results would add up.
func (w *batch) release() {
	if w.size() >= pgsession.ChunkBytes/4 {
		w.decoder = &decoder{table: w.table, text: w.text[:0], cells: w.cells[:0]}
		w.inserts = w.inserts[:0]
	} else {
		w.decoder = &decoder{table: w.table}
		w.inserts = nil
		w.buffer = nil
	}
	w.changes = w.newFolding()
	w.writes = nil
	w.added = 0
}

// blame turns an error that a row may have caused into the sink's problem. That problem names no record, because none may be discarded.
func (t *table) blame(err error) error {
	var reason string
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && CausedByData(err) && !mayBeOfSchema(e) {
		reason = reasonOf(e, t)
	} else if errors.As(err, new(*rows.Rejection)) {
		reason = err.Error()
	} else {
		return err
	}
	if pgquery.HasCode(err, "23505", "23P01") {
		reason += "; if rows only exchange their values, make that constraint DEFERRABLE"
	}
	p := publish.Problemf("%s rejects a row: %s. No row of a SQL job can be skipped, so all results keep their last state; "+
		"change the table so that it takes the row, or correct the data or the query and run `holdfast sql --rebuild`", t.name, reason)
	p.Err = err
	return p
}

// Policies, triggers and rules can make a statement succeed without its effect, so such tables are read back.

func (w *batch) readsBack() bool { return w.rowSecurity || w.rules || w.HasTriggers }

func (w *batch) deleteChecked(ctx context.Context, g *group) error {
	if !w.readsBack() {
		return w.delete(ctx, g)
	}
	n, err := w.send(ctx, g, w.deletion(g))
	if err != nil {
		return err
	}
	if w.rowSecurity && !w.rules && n < int64(len(g.rows)) {
		return publish.Problemf("row security keeps the job from deleting a row of %s; change the policies, or have an administrator run: ALTER ROLE %s BYPASSRLS;",
			w.name, pgquery.Quote(w.to.DB.User))
	}
	return w.expectNoRow(ctx, g, fmt.Sprintf("SELECT 1 FROM %s stored JOIN given ON %s LIMIT 1", w.name, w.sameKey(g)), w.Interference)
}

func (w *batch) insertChecked(ctx context.Context, g *group) error {
	if w.OnConflict != "" {
		_, err := w.send(ctx, g, w.insertInto(g)+w.OnConflict)
		return err
	}
	if !w.HasTriggers || w.rules {
		return w.insertFast(ctx, g)
	}
	n, err := w.send(ctx, g, w.insertInto(g))
	if err == nil && n < int64(len(g.rows)) {
		return w.Interference()
	}
	return err
}

func (w *batch) checkWritten(ctx context.Context, g *group) error {
	same := w.list(g.columns, `stored.%s::text IS NOT DISTINCT FROM given.%[1]s::text COLLATE "C"`, " AND ")
	query := fmt.Sprintf("SELECT 1 FROM given WHERE NOT EXISTS (SELECT FROM %s stored WHERE %s AND %s) LIMIT 1", w.name, w.sameKey(g), same)
	return w.expectNoRow(ctx, g, query, w.Interference)
}
