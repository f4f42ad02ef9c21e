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
	lacksBefore = "The function in %s gets no former row (`before`) with updates and deletes of %s, unless the table has REPLICA IDENTITY FULL. " +
		"If it needs that row, keep each row in keyed state"
	overtakesTable = "In the table join %s, a row of %s may arrive before the table's changes of its own transaction. " +
		"Read the table with a source that feeds nothing else and has no watermark alignment"
	splitsTransactions = "The sink %s commits apart from the other sinks of %s, so a reader of several targets can see a part of a transaction. " +
		"Write what must agree to one table"
	queriesParts = "The query %s gets the changes of %s through the program, so its result can show a part of a transaction. " +
		"Give the source's own stream to sql()"
)

// The formats of the caveats for which a job is refused.
const (
	filtersRows = "the filter in %q follows a function that has converted the changes of %q, so it cannot delete a row that stops matching; " +
		"filter before that function, or with sql()"
	filtersTables = "the filter in %q gets the changes of several tables from %q, so it cannot tell a row that stops matching from a row of " +
		"another table; give each table a source of its own"
	aggregatesChanges = "the rolling aggregate %q would count each update of %q again, and subtract no deleted row; aggregate with sql()"
	joinsChanges      = "the table join %q would join each change of %q once, and miss later updates and deletes of its table; join with sql()"
	countsChanges     = "operator %q would take the updates and deletes of %q for new records; use sql()"
)

// orEvents ends each refusal of changes.
const orEvents = ". If you mean each change as an event of its own, first call as_events() (asEvents in Java and TypeScript, AsEvents in Go)"

// changeFlow says which changes reach the operators of a job, and what becomes of them.
type changeFlow struct {
	operators map[string]*holdfastv1.Operator
	// `takes` has, for each operator, the source whose changes it gets as records. `emits` is the same for its output.
	takes, emits map[string]*holdfastv1.Operator
	// `converted` has the operators that get changes from a function, which may have made anything of them.
	converted map[string]bool
	caveats   map[string][]caveat
	refusals  []caveat
}

// CheckFollowsChanges refuses a normalized job in which an operator cannot handle the updates and deletes that it gets. Release 0.6.0
// accepted such jobs, so the check is not for a process that joins its job.
func CheckFollowsChanges(s *holdfastv1.JobSpec) *holdfastv1.Error {
	refusals := flowOfChanges(s).refusals
	if len(refusals) == 0 {
		return nil
	}
	return invalid(fmt.Sprintf("operators[%q].inputs", refusals[0].operator), refusals[0].String()+orEvents)
}

// SinkKeys returns the key of each sink, by its uid, that gets the changes of a source without any function having converted them.
func SinkKeys(s *holdfastv1.JobSpec, sourceUID string) map[string][]string {
	f, keys := flowOfChanges(s), map[string][]string{}
	for _, o := range s.GetOperators() {
		if key := o.Sink.GetProperties()["key"]; key != "" && f.takes[o.Uid].GetUid() == sourceUID && !f.converted[o.Uid] {
			keys[o.Uid] = strings.Split(key, ",")
		}
	}
	return keys
}

// IsFiltered reports whether the changes of a source reach a filter.
func IsFiltered(s *holdfastv1.JobSpec, sourceUID string) bool {
	f := flowOfChanges(s)
	filters := func(in *holdfastv1.OperatorInput) bool {
		return f.takes[in.OperatorUid].GetUid() == sourceUID && slices.Contains(in.Functions, holdfastv1.FunctionKind_FUNCTION_KIND_FILTER)
	}
	return slices.ContainsFunc(s.GetOperators(), func(o *holdfastv1.Operator) bool { return slices.ContainsFunc(o.Inputs, filters) })
}

// caveatsOf returns, for each operator, the caveats of everything upstream.
func caveatsOf(s *holdfastv1.JobSpec) map[string][]caveat { return flowOfChanges(s).caveats }

func flowOfChanges(s *holdfastv1.JobSpec) *changeFlow {
	f := &changeFlow{
		operators: map[string]*holdfastv1.Operator{}, takes: map[string]*holdfastv1.Operator{}, emits: map[string]*holdfastv1.Operator{},
		converted: map[string]bool{}, caveats: map[string][]caveat{},
	}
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
		if sink := o.Watermarks.GetFollowsSink(); f.takes[sink] != nil {
			f.emits[o.Uid], f.converted[o.Uid] = f.takes[sink], f.converted[sink]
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
	return f
}

// follow passes changes and caveats along one input of an operator.
func (f *changeFlow) follow(o *holdfastv1.Operator, in *holdfastv1.OperatorInput) {
	f.checkFunctions(in)
	for _, c := range slices.Concat(f.caveats[in.OperatorUid], f.caveatsOfFunctions(in)) {
		if !in.Table || c.format != lacksBefore { // a table is kept by key, and clients convert its changes with a function
			f.add(o, c)
		}
	}
	source := f.emits[in.OperatorUid]
	if source == nil || in.Table || hasEvents(in) {
		return
	}
	f.takes[o.Uid] = source
	f.converted[o.Uid] = f.converted[o.Uid] || f.converted[in.OperatorUid] || slices.Contains(in.Functions, holdfastv1.FunctionKind_FUNCTION_KIND_MAP)
	if !appliesChanges(o) {
		f.emits[o.Uid] = source
	}
	switch kind := o.Definition.GetKind(); {
	case kind == holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN:
		f.refusals = append(f.refusals, caveat{joinsChanges, o.Uid, source.Uid})
	case o.Definition.GetWindows() != nil, kind == holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN, kind == holdfastv1.OperatorKind_OPERATOR_KIND_BUILT_IN:
		f.refusals = append(f.refusals, caveat{countsChanges, o.Uid, source.Uid})
	}
}

// checkFunctions notes the refusals of the functions that the records of an input have just passed.
func (f *changeFlow) checkFunctions(in *holdfastv1.OperatorInput) {
	from, source := f.operators[in.OperatorUid], f.takes[in.OperatorUid]
	if source == nil {
		return
	}
	converted := f.converted[from.Uid]
	for _, kind := range in.Functions {
		switch {
		case kind == holdfastv1.FunctionKind_FUNCTION_KIND_ROLLING_AGGREGATE:
			f.refusals = append(f.refusals, caveat{aggregatesChanges, from.Uid, source.Uid})
		case kind == holdfastv1.FunctionKind_FUNCTION_KIND_EVENTS || appliesChanges(from):
			return
		case kind != holdfastv1.FunctionKind_FUNCTION_KIND_FILTER:
			converted = true
		case converted:
			f.refusals = append(f.refusals, caveat{filtersRows, from.Uid, source.Uid})
		case len(source.Source.GetTopics()) > 1 || source.Source.GetTopicPattern() != "":
			f.refusals = append(f.refusals, caveat{filtersTables, from.Uid, source.Uid})
		}
	}
}

// followIntoQuery passes caveats through an operator of a query. A query applies the changes that it gets, and may emit its own.
func (f *changeFlow) followIntoQuery(o *holdfastv1.Operator) {
	for _, in := range o.Inputs {
		f.checkFunctions(in)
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
func (f *changeFlow) caveatsOfFunctions(in *holdfastv1.OperatorInput) []caveat {
	from, source := f.operators[in.OperatorUid], f.takes[in.OperatorUid]
	if !traits.OfSource(source.GetSource()).GetChanges() || hasEvents(in) {
		return nil
	}
	if slices.Contains(in.Functions, holdfastv1.FunctionKind_FUNCTION_KIND_MAP) || appliesChanges(from) {
		return []caveat{{lacksBefore, from.Uid, source.Uid}}
	}
	return nil
}

// `add` gives an operator a caveat, unless it has one of that kind for the same source.
func (f *changeFlow) add(o *holdfastv1.Operator, c caveat) {
	if !slices.ContainsFunc(f.caveats[o.Uid], func(had caveat) bool { return had.format == c.format && had.source == c.source }) {
		f.caveats[o.Uid] = append(f.caveats[o.Uid], c)
	}
}

func (c caveat) String() string { return fmt.Sprintf(c.format, c.operator, c.source) }
