package jobspec

import (
	"slices"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestCaveats_NameWhatDoesNotFollowChanges(t *testing.T) {
	type (
		operator  = *holdfastv1.Operator
		operators = []operator
		input     = *holdfastv1.OperatorInput
	)
	const (
		mapped   = holdfastv1.FunctionKind_FUNCTION_KIND_MAP
		filtered = holdfastv1.FunctionKind_FUNCTION_KIND_FILTER
		rolled   = holdfastv1.FunctionKind_FUNCTION_KIND_ROLLING_AGGREGATE
		events   = holdfastv1.FunctionKind_FUNCTION_KIND_EVENTS
	)
	source := func(uid string, changes bool, tables ...string) operator {
		return &holdfastv1.Operator{Uid: uid, Source: &holdfastv1.SourceSpec{Topics: tables, Traits: &holdfastv1.SourceTraits{Changes: changes, HoldsSlot: true}}}
	}
	from := func(uid string, kinds ...holdfastv1.FunctionKind) input {
		return &holdfastv1.OperatorInput{OperatorUid: uid, Functions: kinds}
	}
	step := func(uid string, states int, in input) operator {
		return &holdfastv1.Operator{Uid: uid, States: make([]*holdfastv1.StateDescriptor, states), Inputs: []input{in}}
	}
	join := func(stream, table input) operator {
		o := step("join", 1, stream)
		table.Table = true
		o.Inputs, o.Definition = append(o.Inputs, table), &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN}
		return o
	}
	sink := func(uid string, in input) operator {
		return &holdfastv1.Operator{Uid: uid, Inputs: []input{in}, Sink: &holdfastv1.SinkSpec{}}
	}
	query := func(in input) operator {
		return &holdfastv1.Operator{Uid: "gate", Inputs: []input{in}, Sql: &holdfastv1.SqlOperator{Query: "q", EmitsChanges: true}}
	}
	window := func(in input) operator {
		o := step("window", 1, in)
		o.Definition = &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_WINDOW, Windows: &holdfastv1.WindowDefinition{SizeMs: 1}}
		return o
	}
	through := &holdfastv1.Operator{Uid: "through", Source: &holdfastv1.SourceSpec{}, Watermarks: &holdfastv1.WatermarkStrategy{FollowsSink: "to"}}
	f, out := step("f", 0, from("s")), sink("out", from("join"))
	for name, c := range map[string]struct {
		operators operators
		want      []caveat
	}{
		"a copy":                       {operators{f, sink("out", from("f"))}, nil},
		"a filter":                     {operators{f, sink("out", from("f", filtered))}, nil},
		"a filter before a map":        {operators{step("f", 0, from("topic")), sink("out", from("f", filtered, mapped))}, nil},
		"a filter after a map":         {operators{step("f", 0, from("topic")), sink("out", from("f", filtered, mapped, filtered))}, []caveat{{filtersRows, "f", "topic"}}},
		"a filter long after a map":    {operators{step("f", 0, from("topic")), step("g", 0, from("f", mapped)), sink("out", from("g", filtered))}, []caveat{{filtersRows, "g", "topic"}}},
		"a filter of several tables":   {operators{step("f", 0, from("shop")), sink("out", from("f", filtered))}, []caveat{{filtersTables, "f", "shop"}}},
		"a filter of their events":     {operators{step("f", 0, from("shop")), sink("out", from("f", events, mapped, filtered))}, nil},
		"a filter before events":       {operators{step("f", 0, from("shop")), sink("out", from("f", filtered, events))}, []caveat{{filtersTables, "f", "shop"}}},
		"a query of Debezium's":        {operators{query(from("topic")), sink("out", from("gate"))}, nil},
		"a query after a function":     {operators{f, query(from("f", mapped)), sink("out", from("gate"))}, []caveat{{lacksBefore, "f", "s"}, {queriesParts, "q", "s"}}},
		"a sum after a query":          {operators{query(from("inserts")), step("sum", 1, from("gate")), sink("out", from("sum", rolled))}, []caveat{{aggregatesChanges, "sum", "q"}}},
		"a filter of inserts":          {operators{step("f", 0, from("inserts")), sink("out", from("f", mapped, filtered))}, nil},
		"a filter after keyed state":   {operators{step("f", 1, from("s")), sink("out", from("f", mapped, filtered))}, []caveat{{lacksBefore, "f", "s"}}},
		"a sum after keyed state":      {operators{step("f", 1, from("s")), step("sum", 1, from("f")), sink("out", from("sum", rolled))}, []caveat{{lacksBefore, "f", "s"}}},
		"a sum":                        {operators{step("sum", 1, from("topic")), sink("out", from("sum", rolled))}, []caveat{{aggregatesChanges, "sum", "topic"}}},
		"a sum after a topic":          {operators{sink("to", from("topic")), through, step("sum", 1, from("through")), sink("out", from("sum", rolled))}, []caveat{{aggregatesChanges, "sum", "topic"}}},
		"a sum of events":              {operators{f, step("sum", 1, from("f", events)), sink("out", from("sum", rolled))}, nil},
		"a window of Debezium's":       {operators{window(from("topic")), sink("out", from("window"))}, []caveat{{countsChanges, "window", "topic"}}},
		"a window of events":           {operators{f, window(from("f", events)), sink("out", from("window"))}, nil},
		"the table of a join":          {operators{f, join(from("inserts"), from("f", filtered, mapped)), out}, nil},
		"the stream of a join":         {operators{join(from("s"), from("shop")), out}, []caveat{{joinsChanges, "join", "s"}}},
		"one source for both sides":    {operators{join(from("inserts"), from("inserts")), out}, []caveat{{overtakesTable, "join", "inserts"}}},
		"several tables in one sink":   {operators{sink("out", from("shop"))}, nil},
		"several tables in many sinks": {operators{sink("out", from("shop")), sink("other", from("shop"))}, []caveat{{splitsTransactions, "out", "shop"}}},
	} {
		topic := &holdfastv1.Operator{Uid: "topic", Source: &holdfastv1.SourceSpec{Connector: "kafka", Properties: map[string]string{"format": "debezium-json"}}}
		sources := operators{source("s", true, "t"), source("inserts", false, "t"), source("shop", true, "a", "b"), topic}
		flow := flowOfChanges(&holdfastv1.JobSpec{Operators: append(sources, c.operators...)})
		if got := slices.Concat(flow.caveats["out"], flow.refusals); !slices.Equal(got, c.want) {
			t.Errorf("%s: got the caveats and refusals %q, want %q", name, got, c.want)
		}
	}
}
