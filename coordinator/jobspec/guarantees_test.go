package jobspec

import (
	"slices"
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestGuarantees_HoldFromEndToEnd(t *testing.T) {
	const (
		none    = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE
		atLeast = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE
		once    = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
	)
	type (
		operator  = *holdfastv1.Operator
		operators = []operator
	)
	source := func(connector, uid string, properties ...string) operator {
		s := &holdfastv1.SourceSpec{Connector: connector, Topics: []string{uid}, Properties: map[string]string{}}
		for pair := range slices.Chunk(properties, 2) {
			s.Properties[pair[0]] = pair[1]
		}
		return &holdfastv1.Operator{Uid: uid, Source: s}
	}
	function := func(uid string, inputs ...string) operator {
		o := &holdfastv1.Operator{Uid: uid}
		for _, in := range inputs {
			o.Inputs = append(o.Inputs, &holdfastv1.OperatorInput{OperatorUid: in, Table: in == "table"})
		}
		return o
	}
	sink := func(connector, uid string, g holdfastv1.DeliveryGuarantee, input string) operator {
		o := function(uid, input)
		o.Sink = &holdfastv1.SinkSpec{Connector: connector, Topics: []string{strings.TrimSuffix(uid, "-sink")}, DeliveryGuarantee: g}
		return o
	}
	const reset, mode = "auto.offset.reset", "scan.startup.mode"
	in, latest, out := source("kafka", "in", reset, "earliest"), source("kafka", "in", reset, "latest"), sink("kafka", "out", once, "in")
	join := operators{function("table", "rows"), function("join", "in", "table"), sink("kafka", "out", once, "join")}
	for name, c := range map[string]struct {
		checkpoint *holdfastv1.CheckpointConfig
		operators  operators
		want       []string // a line that ends in a space is only the beginning
	}{
		"exactly once":   {nil, operators{in, out}, []string{"out: exactly once"}},
		"no checkpoints": {&holdfastv1.CheckpointConfig{}, operators{in, sink("kafka", "out", none, "in")}, []string{"out: may lose records: checkpoints are off; set execution.checkpointing.interval"}},
		"the mode": {
			&holdfastv1.CheckpointConfig{IntervalMs: 1, Mode: holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE},
			operators{in, out},
			[]string{"out: may repeat records: checkpoints are in the mode AT_LEAST_ONCE; "},
		},
		"weak sinks": {nil, operators{in, sink("kafka", "a", none, "in"), sink("kafka", "b", atLeast, "in"), sink("own", "c", atLeast, "in"), function("print", "in")}, []string{
			"a: may lose records: the sink a has no guarantee; set no ", "b: may repeat records: the sink b has the guarantee at-least-once; give it the guarantee exactly-once",
			"c: may repeat records: the sink c has the guarantee at-least-once; use a committed sink", "print: may repeat records: the program prints ",
		}},
		"only the sources upstream count": {nil, operators{latest, source("filesystem", "files"), out, sink("postgres", "rows", once, "files")}, []string{
			"out: may lose records: the source in starts at the latest offset; set auto.offset.reset to earliest", "rows: exactly once",
		}},
		"losing is worse than repeating": {nil, operators{latest, function("print", "in")}, []string{"print: may lose records: the source in "}},
		"a start overrides the reset":    {nil, operators{source("kafka", "in", reset, "latest", mode, "earliest-offset"), out}, []string{"out: exactly once"}},
		"the latest offsets":             {nil, operators{source("kafka", "in", reset, "earliest", mode, "latest-offset"), out}, []string{"out: may lose records: the source in "}},
		"a timestamp":                    {nil, operators{source("kafka", "in", reset, "latest", mode, "timestamp"), out}, []string{"out: exactly once, from the starting offsets of the source in"}},
		"a group":                        {nil, operators{source("kafka", "in", reset, "earliest", "group.id", "g"), out}, []string{"out: exactly once, from the offsets that the group g has committed"}},
		"a group that resets to the end": {nil, operators{source("kafka", "in", reset, "latest", "group.id", "g"), out}, []string{"out: may lose records: the source in starts at the latest offset where "}},
		"uncommitted records":            {nil, operators{source("kafka", "in", "isolation.level", "read_uncommitted"), out}, []string{"out: may repeat records: the source in reads aborted "}},
		"a table":                        {nil, append(operators{in, source("kafka", "rows", reset, "latest")}, join...), []string{"out: exactly once"}},
		"a table from the end":           {nil, append(operators{in, source("kafka", "rows", reset, "latest", mode, "group-offsets")}, join...), []string{"out: may lose records: the source rows "}},
		"through a topic": {nil, operators{latest, sink("kafka", "topic-sink", once, "in"), source("kafka", "topic", mode, "earliest-offset"), sink("kafka", "out", once, "topic")}, []string{
			"topic-sink: may lose records: the source in ", "out: may lose records: the source in ",
		}},
		"a loop": {nil, operators{in, sink("kafka", "in-sink", once, "in")}, []string{"in-sink: exactly once"}},
		"own connectors": {nil, operators{source("program", "in"), sink("program", "out", once, "in")}, []string{
			"out: exactly once, if the sink's function ignores a batch whose id it has already written, if the source in can read its records again after a failure",
		}},
		"dead letters": {nil, operators{in, function("write", "in"), sink("kafka", "write-dead-letters", atLeast, "write")}, []string{
			"write: may repeat records: the program ", "write-dead-letters: may repeat records: the sink write-dead-letters has the guarantee at-least-once; give dead letters ",
		}},
	} {
		spec := &holdfastv1.JobSpec{Checkpoint: c.checkpoint, Operators: c.operators}
		if c.checkpoint == nil {
			spec.Checkpoint = &holdfastv1.CheckpointConfig{IntervalMs: 1000}
		}
		got := Guarantees(spec)
		matches := func(g *holdfastv1.SinkGuarantee, want string) bool {
			line, verdicts := g.OperatorUid+": "+g.Text, map[holdfastv1.DeliveryGuarantee]string{none: "may lose", atLeast: "may repeat", once: "exactly once"}
			return strings.HasPrefix(g.Text, verdicts[g.Guarantee]) && (line == want || strings.HasSuffix(want, " ") && strings.HasPrefix(line, want))
		}
		if !slices.EqualFunc(got, c.want, matches) {
			t.Errorf("%s: got %v, want %q", name, got, c.want)
		}
	}
}
