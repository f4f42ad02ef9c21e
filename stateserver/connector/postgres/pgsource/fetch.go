package pgsource

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/backoff"
)

// mostFetches is the most rows whose values are fetched in one round trip.
const mostFetches = 256

// lacksValues reports whether the source must fetch unchanged TOAST values before it emits the pending change with the given index.
func (r *reader) lacksValues(i int) bool {
	c := &r.pending[i]
	if c.op == 0 || c.fetched || c.after == nil {
		return false
	}
	return r.consumer.needsValues(i) && slices.ContainsFunc(c.layout.fields, func(f field) bool { return f.absentIn(c.after) })
}

// fetchValues completes the first pending changes that lack values, with the values that their rows have now. It completes none while
// the first one is not visible yet.
func (r *reader) fetchValues(ctx context.Context) error {
	seen, err := r.db.begin(ctx)
	if err != nil {
		return err
	}
	var changes []*change
	var batch pgconn.Batch
	for i := 0; i < len(r.pending) && len(changes) < r.fetchLimit; i++ {
		c := &r.pending[i]
		if !r.lacksValues(i) {
			continue
		}
		if !seen.sees(c.xid) {
			break
		}
		changes = append(changes, c)
		batch.ExecParams(c.table.lookUp(c), parameters(c.layout.keyTexts(c.key)), nil, nil, nil)
	}
	if len(changes) == 0 {
		r.waits = "a committed transaction is not visible yet, probably because it waits for a synchronous standby"
		if err := r.db.commit(ctx); err != nil {
			return err
		}
		return backoff.Sleep(ctx, gatherWait)
	}
	r.waits = ""
	if len(r.tables) > 1 || r.tables[0].partitioned() {
		if err := r.db.exec(ctx, givingWay); err != nil {
			return err
		}
	}
	if err := r.readValues(ctx, &batch, changes); err != nil {
		return err
	}
	if err := r.db.finish(ctx, r.tables...); err != nil {
		return err
	}
	if err := r.db.makeDurable(ctx, seen); err != nil {
		return err
	}
	r.state.Seen = max(r.state.Seen, seen.End)
	return nil
}

// `missing` returns the fields that a change lacks, and whose columns still exist.
func (c *change) missing() []field {
	return slices.DeleteFunc(slices.Clone(c.layout.fields), func(f field) bool { return !f.absentIn(c.after) || c.table.current.field(f.column) == nil })
}

// lookUp returns the query for the values that a change lacks. Its parameters are the texts of the key.
func (t *followed) lookUp(c *change) string {
	var columns []string
	for _, f := range c.missing() {
		columns = append(columns, quote(f.column))
	}
	return fmt.Sprintf("SELECT %s FROM %s WHERE %s", strings.Join(columns, ", "), t.alone(), t.equal(t.keyColumns(), t.keyOf("$%d", 1)))
}

// readValues runs the queries of lookUp, and adapts their number to the size of the values.
func (r *reader) readValues(ctx context.Context, batch *pgconn.Batch, changes []*change) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	results, size := r.db.pg.ExecBatch(ctx, batch), 0
	for i := 0; i < len(changes) && results.NextResult(); i++ {
		result := results.ResultReader().Read()
		if result.Err != nil || size > 2*chunkBytes { // the remaining changes get another turn
			continue
		}
		changes[i].fetched = true
		if len(result.Rows) == 0 {
			r.consumer.withoutRow(changes[i])
			continue
		}
		size += changes[i].complete(result.Rows[0])
	}
	r.fetchLimit = nextLimit(len(changes), size, r.fetchLimit, mostFetches)
	return results.Close()
}

// complete sets the missing values of a change, and returns their size.
func (c *change) complete(values [][]byte) (size int) {
	for i, f := range c.missing() {
		datum := &pglogrepl.TupleDataColumn{DataType: pglogrepl.TupleDataTypeNull}
		if c.layout.illegible(values[i]) { // the layout rejects the record
			datum.DataType, datum.Data = pglogrepl.TupleDataTypeText, values[i]
		} else if values[i] != nil { // the column may have another type by now
			datum.DataType, datum.Data = typeJSON, c.table.current.field(f.column).encode(nil, values[i])
		}
		c.after[f.index], size = datum, size+len(values[i])
	}
	return size
}
