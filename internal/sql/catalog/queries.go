package catalog

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Describer is a Database that can recompute views.
type Describer interface {
	// DescribeView checks a query without running it. If the database refuses the query, the error is a *refusal.Error with an offset in Text.
	DescribeView(ctx context.Context, q Query) (*Description, error)
}

// Query is a query as its database runs it.
type Query struct {
	// Setup creates the temporary objects that Text uses.
	Setup []string
	Text  string
	// Names replaces the names of the first columns.
	Names    []string
	Settings map[string]string
}

// Description is what a database knows of a query.
type Description struct {
	// Columns are all of the kind OTHER.
	Columns []*planv1.Column
	// Reads has the relations that the query names, directly or through views. Views themselves are not among them.
	Reads []Name
	// Hidden says why the result may change although those relations do not.
	Hidden []string
	// Doubts says why some of its functions cannot be delegated.
	Doubts []string
	// Recursive is set if the query or one of its views has WITH RECURSIVE.
	Recursive bool
}

// NoTables is the only topic of a source that recomputes views and watches no table. Such a source has no replication slot.
const NoTables = "(no tables)"

// IsTable reports whether a relation of a source has the rows of a table.
func IsTable(r *planv1.Relation) bool { return r.Premises == nil && r.Recomputation == nil }

// Watched returns the tables whose changes make a separate source recompute views. In its records, they are numbered after its relations.
func Watched(s *planv1.Source) (all []*planv1.Relation) {
	for _, r := range s.Relations {
		for _, table := range r.Recomputation.GetWatched() {
			if !slices.ContainsFunc(all, func(known *planv1.Relation) bool { return proto.Equal(known, table) }) {
				all = append(all, table)
			}
		}
	}
	return all
}
