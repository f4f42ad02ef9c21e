package capture

import (
	"context"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Rules says what one kind of job needs of the database. The check of the set-up uses it too, without a reader.
type Rules interface {
	// CheckSettings refuses a server whose settings do not suit the job.
	CheckSettings(s Server) error
	// Describe reads a table from the catalog, and checks that the job can read the table.
	Describe(ctx context.Context, db *Session, name string) (*Table, error)
	// Reads reports whether the job needs the values of a column.
	Reads(t *Table, column string) bool
	// Compare returns the gap between the former shape of a table and the table now, or nil.
	Compare(was *Shape, t *Table) *Gap
	// QueryRows runs a query of a table's rows, in a transaction of the policy's mode. An error may end that transaction.
	QueryRows(ctx context.Context, db *Session, t *Table, q RowQuery, take func(values [][]byte)) error
	// CheckNewJob refuses a new job that could not get its slot, or could not read the rows that its tables have.
	CheckNewJob(ctx context.Context, db *Session, tables []*Table) error
	// OpenReader returns a reader of the source's only split, with its consumer.
	OpenReader(options source.OpenOptions) (source.Reader, error)
}

// A Policy has the values in which the kinds of jobs differ.
type Policy struct {
	// Parameters has settings for all sessions.
	Parameters map[string]string
	// RowsMode is the access mode of the transactions that read rows.
	RowsMode string
	// Probed is set if the submission checks the set-up, and Prepares if no pooler can stand before the database.
	Probed, Prepares bool
	// Heals is set if every gap counts as accepted, and Streams if the server may send large transactions before their commits.
	Heals, Streams bool
	// TakesWideRows is set if a query may return rows as large as the changes of the slot, because the consumer replaces long values.
	TakesWideRows bool
	// Prunes is set if the source's own publications must lose the tables that the job does not read.
	Prunes bool
	// Separate is set if the consumer gives each table a status of its own. The source may then have several copies of a table.
	Separate bool
	// Temporary is set if the source must leave nothing in the database. Each lost connection is then a gap.
	Temporary bool
}

// A Consumer turns the rows and changes of a reader into the records of one kind of job, and decides what a gap means to that job.
type Consumer interface {
	// These methods add the consumer's own work to the steps of the reader.

	// Fill makes one batch, usually with the reader's Step. Its error is the result of Poll.
	Fill(ctx context.Context, b *source.Batch, limit int) error
	// ReadTable begins to read the next rows of a table.
	ReadTable(ctx context.Context, t *Followed) error
	// Receive gets the next changes of the slot, and reports whether they may be emitted at once.
	Receive(ctx context.Context, limit int, until LSN) (ready bool, _ error)
	// Reset drops everything that depends on the reader's connections.
	Reset()

	// These decide how the job meets changes of the catalog, and changes that the slot has not delivered.

	// CheckDefinitions checks what the job assumes besides its tables. The reader calls it when it connects, before it changes anything.
	CheckDefinitions(ctx context.Context, tables []*Table) error
	// NoteTable takes each new description of a table.
	NoteTable(t *Table)
	// OnGap returns the error with which the reader disconnects at a gap.
	OnGap(g *Gap) error
	// Resume returns the state with which a table continues after connecting. `accepted` is the table's gap, or nil. `moved` is set if
	// the position is new.
	Resume(t *Followed, was *Progress, accepted *Gap, moved bool, since LSN) *Progress

	// These convert rows and events into records.

	// NewLayout returns the layout for tuples with the given columns.
	NewLayout(ctx context.Context, t *Table, columns []Column) (*Layout, error)
	// ChunkEncoder returns a function that appends the record for a row of the next chunk to dst. An error discards the chunk.
	ChunkEncoder(t *Followed) func(dst []byte, row Tuple) (Record, error)
	// Split appends the changes of an event to the reader's Room.
	Split(ctx context.Context, e *Event) error
	// JoinMove may merge the delete and the insert that come from a changed key.
	JoinMove(from, to *Change)
	// NeedsValues reports whether the pending change with the given index must have its unchanged TOAST values.
	NeedsValues(i int) bool
	// WithoutRow handles a change that needs values, and whose row no longer exists.
	WithoutRow(c *Change)
	// EmitChange appends the record of a change to the batch.
	EmitChange(b *source.Batch, c *Change) error
}
