package coordinator

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// TableOrder is a pair of sources that feed the two sides of a table join, and may read the same database.
type TableOrder struct {
	Join, Stream, Table *holdfastv1.Operator
	// Kept is set if the stream's source waits for the table's source (rule P10 of the PostgreSQL source). It cannot wait for a source
	// that may wait in turn: for the stream, or for an alignment group.
	Kept bool
}

// TableOrders returns a TableOrder for each such pair of sources in a job. Its operators point into s, and are not copies.
func TableOrders(s *holdfastv1.JobSpec) (all []TableOrder) {
	for _, join := range s.GetOperators() {
		if join.Definition.GetKind() != holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN {
			continue
		}
		for _, table := range sourcesOfSide(s, join, true) {
			for _, stream := range sourcesOfSide(s, join, false) {
				if traits.OfSource(table.Source).GetHoldsSlot() && stream.Source.Connector == table.Source.Connector {
					kept := table.Watermarks.GetAlignmentGroup() == "" && !awaitsSource(all, table, stream)
					all = append(all, TableOrder{join, stream, table, kept})
				}
			}
		}
	}
	return all
}

// sourcesOfSide returns the sources whose records reach one side of a join. The tables of earlier joins cause no records.
func sourcesOfSide(s *holdfastv1.JobSpec, join *holdfastv1.Operator, table bool) (sources []*holdfastv1.Operator) {
	feeds := map[string]bool{}
	for _, o := range slices.Backward(s.Operators) {
		for _, in := range o.Inputs {
			if o == join && in.Table == table || feeds[o.Uid] && !in.Table {
				feeds[in.OperatorUid] = true
			}
		}
		if o.Source != nil && feeds[o.Uid] {
			sources = append(sources, o)
		}
	}
	return sources
}

// awaitsSource reports whether one source is the other, or waits for the other through any number of joins.
func awaitsSource(orders []TableOrder, source, other *holdfastv1.Operator) bool {
	reached := []*holdfastv1.Operator{source}
	for i := 0; i < len(reached); i++ {
		for _, o := range orders {
			if o.Kept && o.Stream == reached[i] && !slices.Contains(reached, o.Table) {
				reached = append(reached, o.Table)
			}
		}
	}
	return slices.Contains(reached, other)
}

// keptOrders returns the pairs in which a source waits. The sources on older nodes would not say how far they are.
func (view *View) keptOrders(s *holdfastv1.JobSpec) []TableOrder {
	if !view.Has(feature.OrderedTables) {
		return nil
	}
	return slices.DeleteFunc(TableOrders(s), func(o TableOrder) bool { return !o.Kept })
}

// JoinedTables returns the sources for which a source of a job waits, and reports whether another source waits for that source.
func (view *View) JoinedTables(jobID, sourceUID string) (tables []*holdfastv1.Operator, awaited bool) {
	for _, o := range view.keptOrders(view.byID[jobID].GetSpec()) {
		if o.Stream.Uid == sourceUID {
			tables = append(tables, proto.CloneOf(o.Table))
		}
		awaited = awaited || o.Table.Uid == sourceUID
	}
	return tables, awaited
}

// AwaitedOperators maps the uid of each operator whose records reach the table of a waiting join to such a join (rule T12 of
// integration/models/README.md). The values point into s, and are not copies.
func AwaitedOperators(s *holdfastv1.JobSpec) map[string]*holdfastv1.Operator {
	awaited := map[string]*holdfastv1.Operator{}
	for _, o := range slices.Backward(s.GetOperators()) {
		if sink := o.Watermarks.GetFollowsSink(); sink != "" && awaited[o.Uid] != nil {
			awaited[sink] = awaited[o.Uid]
		}
		for _, in := range o.Inputs {
			switch {
			case in.Table && o.Definition.GetWaitsForTable():
				awaited[in.OperatorUid] = o
			case awaited[o.Uid] != nil:
				awaited[in.OperatorUid] = awaited[o.Uid]
			}
		}
	}
	return awaited
}
