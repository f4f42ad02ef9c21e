package logical

import (
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// These are the connectors that a script can use.
const (
	Postgres   = "postgres"
	Kafka      = "kafka"
	Filesystem = "filesystem"
	// Blackhole is a sink that only counts its rows.
	Blackhole = "blackhole"
	// Program is the sink of a bare SELECT.
	Program = "program"
	// Stream is an edge from or to the program whose query this is.
	Stream = catalog.Stream
)

// Endpoint is a source or a sink. Tables with the same Endpoint share an operator.
type Endpoint struct {
	Connector  string
	Properties map[string]string
	Encoding   planv1.Encoding
	// Edition and PlainKey are the fields of the same names in the plan.
	Edition  uint32
	PlainKey bool
	// Bounded is set for a source that ends.
	Bounded bool
	// Views has the digests of the inlined views of a database, by their quoted names.
	Views map[string]string
	// Assumptions is set for the source of a database.
	Assumptions *planv1.Assumptions
	// Recomputation is set for the source of recomputed views, whose tables are the results of its queries.
	Recomputation *planv1.Recomputation
}

// Table is a table, a topic or a set of files, which a job reads or writes.
type Table struct {
	catalog.Table
	Endpoint *Endpoint
	// Topics has the names by which the connector knows the table.
	Topics []string
	// Changes is set for a source whose rows can be updated or deleted.
	Changes bool
	// IgnoresTombstones is set for a topic without a key that leaves out its tombstones.
	IgnoresTombstones bool
	// InsertsOnly is set for a table that lacks an identity, and is declared to have only inserts.
	InsertsOnly bool
	// Only is set for a table of a database until a query reads it without ONLY.
	Only bool
	// Computed has the expressions of generated columns by position. They refer to the table's other columns.
	Computed map[int]*planv1.Expr
	// EventTime is nil unless the rows of a source have event time.
	EventTime *EventTime
	// FollowsClock is set if the time of processing in the generated columns stands for event time (rule Q172). EventTime is then nil.
	FollowsClock bool
}

// Output is a query with the table that receives its rows.
type Output struct {
	// Query emits the columns of Table, and then any that only Order needs.
	Query *Node
	Table *Table
	Order []*planv1.SortKey
	// SortOffset is the position of an ORDER BY that chooses no rows for LIMIT or DISTINCT ON, or else 0.
	SortOffset int32
	// Owned is set for a materialized view.
	Owned  bool
	Offset int32
	// Surrogate gives a materialized view a surrogate key, even if it has a natural one.
	Surrogate bool
	// HasConflictClause is set for an INSERT with ON CONFLICT. DoNothing is set if that keeps the first row of each key.
	HasConflictClause bool
	DoNothing         *planv1.DoNothing
	// Stamps has the columns that the gate computes from the clock.
	Stamps []*planv1.Stamp
}
