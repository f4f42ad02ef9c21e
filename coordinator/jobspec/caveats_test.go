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
	f, out := step("f", 0, from("s")), sink("out", from("join"))
	for name, c := range map[string]struct {
		operators operators
		want      []caveat
	}{
		"a copy":                       {operators{f, sink("out", from("f"))}, nil},
		"a filter":                     {operators{f, sink("out", from("f", filtered))}, []caveat{{filtersChanges, "f", "s"}}},
		"a filter on another branch":   {operators{f, sink("other", from("f", filtered)), sink("out", from("f"))}, nil},
		"a query of Debezium's":        {operators{query(from("topic")), sink("out", from("gate"))}, nil},
		"a query after a function":     {operators{f, query(from("f", mapped)), sink("out", from("gate"))}, []caveat{{lacksBefore, "f", "s"}, {queriesParts, "q", "s"}}},
		"a filter after a query":       {operators{query(from("inserts")), step("f", 0, from("gate")), sink("out", from("f", filtered))}, []caveat{{filtersChanges, "f", "q"}}},
		"a filter of inserts":          {operators{step("f", 0, from("inserts")), sink("out", from("f", filtered))}, nil},
		"a filter of Debezium's":       {operators{step("f", 0, from("topic")), sink("out", from("f", mapped, filtered))}, []caveat{{filtersChanges, "f", "topic"}}},
		"a filter after keyed state":   {operators{step("f", 1, from("s")), sink("out", from("f", filtered))}, []caveat{{lacksBefore, "f", "s"}}},
		"a sum after keyed state":      {operators{step("f", 1, from("s")), step("sum", 1, from("f")), sink("out", from("sum", rolled))}, []caveat{{lacksBefore, "f", "s"}}},
		"a sum":                        {operators{f, step("sum", 1, from("f", mapped)), sink("out", from("sum", rolled))}, []caveat{{lacksBefore, "f", "s"}, {aggregatesChanges, "sum", "s"}}},
		"the table of a join":          {operators{f, join(from("inserts"), from("f", mapped)), out}, nil},
		"a filtered table":             {operators{f, join(from("inserts"), from("f", filtered)), out}, []caveat{{filtersChanges, "f", "s"}}},
		"the stream of a join":         {operators{join(from("s"), from("shop")), out}, []caveat{{joinsChanges, "join", "s"}}},
		"one source for both sides":    {operators{join(from("inserts"), from("inserts")), out}, []caveat{{overtakesTable, "join", "inserts"}}},
		"several tables in one sink":   {operators{sink("out", from("shop"))}, nil},
		"several tables in many sinks": {operators{sink("out", from("shop")), sink("other", from("shop"))}, []caveat{{splitsTransactions, "out", "shop"}}},
	} {
		topic := &holdfastv1.Operator{Uid: "topic", Source: &holdfastv1.SourceSpec{Connector: "kafka", Properties: map[string]string{"format": "debezium-json"}}}
		sources := operators{source("s", true, "t"), source("inserts", false, "t"), source("shop", true, "a", "b"), topic}
		if got := caveatsOf(&holdfastv1.JobSpec{Operators: append(sources, c.operators...)})["out"]; !slices.Equal(got, c.want) {
			t.Errorf("%s: got the caveats %q, want %q", name, got, c.want)
		}
	}
}
