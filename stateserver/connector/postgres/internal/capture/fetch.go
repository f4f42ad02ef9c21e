package capture

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// mostFetches is the most rows whose values are fetched in one round trip.
const mostFetches = 256

// lacksValues reports whether the source must fetch unchanged TOAST values before it emits the pending change with the given index.
func (r *Reader) lacksValues(i int) bool {
	c := &r.Pending[i]
	if c.Op == 0 || c.Fetched || c.After == nil {
		return false
	}
	return r.consumer.NeedsValues(i) && slices.ContainsFunc(c.Layout.Fields, func(f Field) bool { return f.absentIn(c.After) })
}

// fetchValues completes the first pending changes that lack values, with the values that their rows have now. It completes none while
// the first one is not visible yet.
func (r *Reader) fetchValues(ctx context.Context) error {
	seen, err := r.DB.begin(ctx, ReadOnly)
	if err != nil {
		return err
	}
	var changes []*Change
	var batch pgconn.Batch
	for i := 0; i < len(r.Pending) && len(changes) < r.fetchLimit; i++ {
		c := &r.Pending[i]
		if !r.lacksValues(i) {
			continue
		}
		if !seen.Sees(c.XID) {
			break
		}
		changes = append(changes, c)
		batch.ExecParams(c.Table.lookUp(c), pgquery.Parameters(c.Layout.keyTexts(c.Key)...), nil, nil, nil)
	}
	if len(changes) == 0 {
		r.Waits = "a committed transaction is not visible yet, probably because it waits for a synchronous standby"
		if err := r.DB.Commit(ctx); err != nil {
			return err
		}
		return backoff.Sleep(ctx, gatherWait)
	}
	r.Waits = ""
	if len(r.Tables) > 1 || r.Tables[0].Partitioned() {
		if err := r.DB.Exec(ctx, GivingWay); err != nil {
			return err
		}
	}
	if err := r.readValues(ctx, &batch, changes); err != nil {
		return err
	}
	if err := r.DB.Finish(ctx, r.Described()...); err != nil {
		return err
	}
	if err := r.DB.MakeDurable(ctx, seen); err != nil {
		return err
	}
	r.Stored.Seen = max(r.Stored.Seen, seen.End)
	return nil
}

// Missing returns the fields that a change lacks, and whose columns still exist.
func (c *Change) Missing() []Field {
	return slices.DeleteFunc(slices.Clone(c.Layout.Fields), func(f Field) bool { return !f.absentIn(c.After) || c.Table.Current.Field(f.Column) == nil })
}

// lookUp returns the query for the values that a change lacks. Its parameters are the texts of the key.
func (t *Followed) lookUp(c *Change) string {
	columns := lists.Join(c.Missing(), ", ", func(f Field) string { return pgquery.Quote(f.Column) })
	return fmt.Sprintf("SELECT %s FROM %s WHERE %s", columns, t.Alone(), t.equal(t.keyColumns(), t.keyOf("$%d", 1)))
}

// readValues runs the queries of lookUp, and adapts their number to the size of the values.
func (r *Reader) readValues(ctx context.Context, batch *pgconn.Batch, changes []*Change) error {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	results, size := r.DB.Conn.ExecBatch(ctx, batch), 0
	for i := 0; i < len(changes) && results.NextResult(); i++ {
		result := results.ResultReader().Read()
		if result.Err != nil || size > 2*chunkBytes { // the remaining changes get another turn
			continue
		}
		changes[i].Fetched = true
		if len(result.Rows) == 0 {
			r.consumer.WithoutRow(changes[i])
			continue
		}
		size += changes[i].Complete(result.Rows[0])
	}
	r.fetchLimit = nextLimit(len(changes), size, r.fetchLimit, mostFetches)
	return results.Close()
}

// Complete sets the missing values of a change, and returns their size.
func (c *Change) Complete(values [][]byte) (size int) {
	for i, f := range c.Missing() {
		datum := &pglogrepl.TupleDataColumn{DataType: pglogrepl.TupleDataTypeNull}
		if c.Layout.illegible(values[i]) { // the layout rejects the record
			datum.DataType, datum.Data = pglogrepl.TupleDataTypeText, values[i]
		} else if values[i] != nil { // the column may have another type by now
			datum.DataType, datum.Data = typeJSON, c.Table.Current.Field(f.Column).Encode(nil, values[i])
		}
		c.After[f.Index], size = datum, size+len(values[i])
	}
	return size
}
