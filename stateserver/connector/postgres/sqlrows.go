package postgres

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// resultWriter collects the rows of one result, and writes them with the statements of `writer`.
type resultWriter struct {
	writer
	result *result
	found  inspection
	// `doubt` is set once the table has not taken a change as it was written.
	doubt string
	// For each field of a record, `places` has the table's column, and `renamed` the present names of former labels.
	places  []int
	renamed []map[string][]byte
	// `fresh` is set from a Clear to the end of its release. All rows are new then, and wait in `inserts`, as do those of a table without a key.
	fresh   bool
	inserts [][]cell
	changes *folding
}

func (t *target) newResultWriter(ctx context.Context, r *result, found inspection) (*resultWriter, error) {
	described, places, err := r.describe(ctx, t.db, t.config)
	if err != nil {
		return nil, err
	}
	w := &resultWriter{writer: writer{decoder: &decoder{table: described}, to: t}, places: places, renamed: make([]map[string][]byte, len(places))}
	w.result = r
	w.found = found
	w.changes = w.newFolding()
	for i, c := range r.columns {
		if !isEnum(c) {
			continue
		}
		if w.renamed[i], err = t.renamedLabels(ctx, c.Type); err != nil {
			return nil, err
		}
	}
	return w, nil
}

// `add` copies a row to write, or the key of a row to delete. It reports whether the key had a former label.
func (w *resultWriter) add(fields []tuple.Field, deletes bool) (isRenamed bool, _ error) {
	if len(fields) != len(w.places) || deletes && len(w.key) == 0 {
		return false, errMisfitRecord
	}
	start := len(w.cells)
	for range w.columns {
		w.cells = append(w.cells, absent)
	}
	row := w.cells[start:]
	for i, f := range fields {
		inKey := slices.Contains(w.key, w.places[i])
		switch {
		case deletes && !inKey:
		case f.Presence != tuple.Present && inKey && !w.nullKeys:
			return false, w.blame(rows.InColumn(w.columns[w.places[i]].name, errNullKey))
		case f.Presence != tuple.Present:
			row[w.places[i]] = null
		default:
			if label, ok := withPresentLabels(w.result.columns[i].Type, f.Text, w.renamed[i]); ok {
				f.Text = label
				isRenamed = isRenamed || inKey
			}
			row[w.places[i]] = cell{int32(len(w.text)), int32(len(w.text) + len(f.Text))}
			w.text = append(w.text, f.Text...)
		}
	}
	if !deletes && (w.fresh || len(w.key) == 0) {
		w.inserts = append(w.inserts, row)
	} else {
		w.changes.add(change{cells: row, deletes: deletes})
	}
	return isRenamed, nil
}

// foldsReleases reports whether the rows of the next release may be combined with those that wait. Equal keys must then have equal text.
// Under row security, each deleted row must have been stored.
func (w *resultWriter) foldsReleases() bool {
	return !w.fresh && !w.rowSecurity && !slices.ContainsFunc(w.key, func(i int) bool { return !w.columns[i].canonical() })
}

// mayDeleteEarly reports whether a row that changes may be deleted and inserted again.
func (w *resultWriter) mayDeleteEarly() bool {
	return w.result.owned && len(w.found.Cascades) == 0 && !w.rowSecurity
}

func (w *resultWriter) flushDeletes(ctx context.Context) error {
	_, deletes, _ := w.changes.result()
	if len(deletes) > 0 && w.result.numbered && len(w.found.Cascades) > 0 {
		return w.cascadeProblem(w.found.Cascades[0])
	}
	return w.blame(w.eachGroup(ctx, deletes, w.deleteChecked))
}

// flushWrites follows flushDeletes, and releases all rows.
func (w *resultWriter) flushWrites(ctx context.Context) error {
	w.escapes = len(w.inserts) > 0 && needsEscapes(w.text, &copyEscapes)
	_, _, writes := w.changes.result()
	err := w.eachGroup(ctx, w.inserts, w.insertChecked)
	if err == nil {
		err = w.eachGroup(ctx, writes, w.upsert)
	}
	if err == nil && w.readsBack() && len(w.key) > 0 {
		err = w.eachGroup(ctx, append(writes, w.inserts...), w.checkWritten)
	}
	w.release()
	return w.blame(err)
}

// release forgets all rows. Only a writer that has had much of a chunk keeps its buffers, because those of many results would add up.
func (w *resultWriter) release() {
	if w.size() >= chunkBytes/4 {
		w.decoder = &decoder{table: w.table, text: w.text[:0], cells: w.cells[:0]}
		w.inserts = w.inserts[:0]
	} else {
		w.decoder = &decoder{table: w.table}
		w.inserts = nil
		w.buffer = nil
	}
	w.changes = w.newFolding()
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
	if hasCode(err, "23505", "23P01") {
		reason += "; if rows only exchange their values, make that constraint DEFERRABLE"
	}
	p := publish.Problemf("%s rejects a row: %s. No row of a SQL job can be skipped, so all results keep their last state; "+
		"change the table so that it takes the row, or correct the data or the query and run `holdfast sql --rebuild`", t.name, reason)
	p.Err = err
	return p
}
