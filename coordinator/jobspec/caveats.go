package jobspec

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// A caveat is a way in which results do not follow the updates and deletes of a source.
type caveat struct {
	// `format` takes the uids of the operator and of the source.
	format           string
	operator, source string
}

// The formats of caveats. Each says what does not follow, and what to write instead.
const (
	filtersChanges = "The filter in %s does not follow updates and deletes of %s: a row that stops matching stays downstream. " +
		"Filter with sql(), or instead of dropping such a change, map it to a delete"
	aggregatesChanges = "The rolling aggregate %s takes each change of %s for a new value, so by itself it does not follow updates and deletes. " +
		"Aggregate with sql(), or give it the differences, from each row's last value in keyed state"
	joinsChanges = "The table join %s joins each change of %s once, so its results do not follow later updates and deletes of the table. " +
		"Join with sql(), or connect the two streams and keep the rows of both in keyed state"
	lacksBefore = "The function in %s gets no former row (`before`) with updates and deletes of %s, unless the table has REPLICA IDENTITY FULL. " +
		"If it needs that row, keep each row in keyed state"
	overtakesTable = "In the table join %s, a row of %s may arrive before the table's changes of its own transaction. " +
		"Read the table with a source that feeds nothing else and has no watermark alignment"
	splitsTransactions = "The sink %s commits apart from the other sinks of %s, so a reader of several targets can see a part of a transaction. " +
		"Write what must agree to one table"
	queriesParts = "The query %s gets the changes of %s through the program, so its result can show a part of a transaction. " +
		"Give the source's own stream to sql()"
)

// changeFlow says which changes reach the operators of a job, and what becomes of them.
type changeFlow struct {
	operators map[string]*holdfastv1.Operator
	// `takes` has, for each operator, the source whose changes it gets as records. `emits` is the same for its output.
	takes, emits map[string]*holdfastv1.Operator
	caveats      map[string][]caveat
}

// caveatsOf returns, for each operator, the caveats of everything upstream.
func caveatsOf(s *holdfastv1.JobSpec) map[string][]caveat {
	f := changeFlow{map[string]*holdfastv1.Operator{}, map[string]*holdfastv1.Operator{}, map[string]*holdfastv1.Operator{}, map[string][]caveat{}}
	orders, sinks := coordinator.TableOrders(s), map[*holdfastv1.Operator][]string{}
	for _, o := range s.GetOperators() {
		f.operators[o.Uid] = o
		if o.Sql != nil {
			f.followIntoQuery(o)
			continue
		}
		if traits.OfSource(o.Source).GetChanges() || strings.HasPrefix(o.Source.GetProperties()["format"], "debezium-") {
			f.emits[o.Uid] = o
		}
		for _, in := range o.Inputs {
			f.follow(o, in)
		}
		for _, order := range orders {
			if order.Join == o && !order.Kept && order.Stream.Source.Properties["url"] == order.Table.Source.Properties["url"] {
				f.add(o, caveat{overtakesTable, o.Uid, order.Stream.Uid})
			}
		}
		if source := f.takes[o.Uid]; source != nil && o.Sink != nil && !takesDeadLetters(o) && len(source.Source.GetTopics()) > 1 {
			sinks[source] = append(sinks[source], o.Uid)
		}
	}
	for source, uids := range sinks {
		for i := 0; i < len(uids) && len(uids) > 1 && traits.OfSource(source.Source).GetChanges(); i++ {
			f.add(f.operators[uids[i]], caveat{splitsTransactions, uids[i], source.Uid})
		}
	}
	return f.caveats
}

// follow passes changes and caveats along one input of an operator.
func (f *changeFlow) follow(o *holdfastv1.Operator, in *holdfastv1.OperatorInput) {
	for _, c := range slices.Concat(f.caveats[in.OperatorUid], f.caveatsOfFunctions(in)) {
		if !in.Table || c.format != lacksBefore { // a table is kept by key, and clients convert its changes with a function
			f.add(o, c)
		}
	}
	source := f.emits[in.OperatorUid]
	if source == nil || in.Table {
		return
	}
	f.takes[o.Uid] = source
	if !appliesChanges(o) {
		f.emits[o.Uid] = source
	}
	if o.Definition.GetKind() == holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN {
		f.add(o, caveat{joinsChanges, o.Uid, source.Uid})
	}
}

// followIntoQuery passes caveats through an operator of a query. A query applies the changes that it gets, and may emit its own.
func (f *changeFlow) followIntoQuery(o *holdfastv1.Operator) {
	for _, in := range o.Inputs {
		for _, c := range slices.Concat(f.caveats[in.OperatorUid], f.caveatsOfFunctions(in)) {
			f.add(o, c)
		}
		if source := f.emits[in.OperatorUid]; traits.OfSource(source.GetSource()).GetChanges() {
			f.add(o, caveat{queriesParts, o.Sql.Query, source.Uid})
		}
	}
	if o.Sql.EmitsChanges {
		f.emits[o.Uid] = &holdfastv1.Operator{Uid: o.Sql.Query}
	}
}

// caveatsOfFunctions returns the caveats of the functions that the records of an input have just passed.
func (f *changeFlow) caveatsOfFunctions(in *holdfastv1.OperatorInput) (all []caveat) {
	from, source := f.operators[in.OperatorUid], f.takes[in.OperatorUid]
	has := func(kind holdfastv1.FunctionKind) bool { return slices.Contains(in.Functions, kind) }
	switch {
	case source == nil:
		return nil
	case has(holdfastv1.FunctionKind_FUNCTION_KIND_ROLLING_AGGREGATE):
		return []caveat{{aggregatesChanges, from.Uid, source.Uid}}
	case has(holdfastv1.FunctionKind_FUNCTION_KIND_FILTER) && !appliesChanges(from):
		all = append(all, caveat{filtersChanges, from.Uid, source.Uid})
	}
	if (has(holdfastv1.FunctionKind_FUNCTION_KIND_MAP) || appliesChanges(from)) && traits.OfSource(source.Source).GetChanges() {
		all = append(all, caveat{lacksBefore, from.Uid, source.Uid})
	}
	return all
}

// `add` gives an operator a caveat, unless it has one of that kind for the same source.
func (f *changeFlow) add(o *holdfastv1.Operator, c caveat) {
	if !slices.ContainsFunc(f.caveats[o.Uid], func(had caveat) bool { return had.format == c.format && had.source == c.source }) {
		f.caveats[o.Uid] = append(f.caveats[o.Uid], c)
	}
}

func (c caveat) String() string { return fmt.Sprintf(c.format, c.operator, c.source) }
