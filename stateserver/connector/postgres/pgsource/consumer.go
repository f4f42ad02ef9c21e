package pgsource

import (
	"context"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// `rules` says what one kind of job needs of the database. It has no state, so the check of the set-up uses it too.
type rules interface {
	// intervalStyle returns the value of PostgreSQL's setting IntervalStyle.
	intervalStyle() string
	// checkSettings refuses a server whose settings do not suit the job.
	checkSettings(s server) error
	// describe reads a table from the catalog, and checks that the job can read the table.
	describe(ctx context.Context, db *session, name string) (*table, error)
	// `reads` reports whether the job needs the values of a column.
	reads(t *table, column string) bool
	// compare returns the gap between the former shape of a table and the table now, or nil.
	compare(was *shape, t *table) *gap
	// `shares` divides tables among the source's publications.
	shares(tables []*table) []share
	// checkNewJob refuses a new job that could not get its slot, or could not read the rows that its tables have.
	checkNewJob(ctx context.Context, db *session, tables []*table) error
	// newConsumer returns the consumer for a new reader.
	newConsumer(r *reader) consumer
}

// A consumer turns the rows and changes of a reader into the records of one kind of job, and decides what a gap means to that job.
type consumer interface {
	pacer
	gapHandler
	recordWriter
}

// A pacer adds a consumer's own work to the steps of a reader.
type pacer interface {
	// poll fills one batch, usually with the reader's `step`. Its error is the result of Poll.
	poll(ctx context.Context, b *source.Batch, limit int) error
	// readTable begins to read the next rows of a table.
	readTable(ctx context.Context, t *followed) error
	// receive gets the next changes of the slot, and reports whether they may be emitted at once.
	receive(ctx context.Context, limit int, until lsn) (ready bool, _ error)
	// reset drops everything that depends on the reader's connections.
	reset()
}

// A gapHandler decides how a job meets changes of the catalog, and changes that the slot has not delivered.
type gapHandler interface {
	// checkDefinitions checks what the job assumes besides its tables. The reader calls it when it connects, before it changes anything.
	checkDefinitions(ctx context.Context, tables []*table) error
	// noteTable takes each new description of a table.
	noteTable(t *table)
	// onGap returns the error with which the reader disconnects at a gap.
	onGap(g *gap) error
	// resume returns the state with which a table continues after connecting. `accepted` is the table's gap, or nil. `moved` is set if
	// the position is new.
	resume(t *followed, was *progress, accepted *gap, moved bool, since lsn) *progress
}

// A recordWriter converts rows and events into records.
type recordWriter interface {
	// newLayout returns the layout for tuples with the given columns.
	newLayout(ctx context.Context, t *table, columns []column) (*layout, error)
	// chunkEncoder returns a function that appends the record for a row of the next chunk to dst. An error discards the chunk.
	chunkEncoder(t *followed) func(dst []byte, row tuple) (record, error)
	// split appends the changes of an event to the reader's `room`.
	split(ctx context.Context, e *event) error
	// joinMove may merge the delete and the insert that come from a changed key.
	joinMove(from, to *change)
	// needsValues reports whether the pending change with the given index must have its unchanged TOAST values.
	needsValues(i int) bool
	// withoutRow handles a change that needs values, and whose row no longer exists.
	withoutRow(c *change)
	// emitChange appends the record of a change to the batch.
	emitChange(b *source.Batch, c *change) error
}
