package jobspec

import (
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	forward       = holdfastv1.Partitioning_PARTITIONING_FORWARD
	hash          = holdfastv1.Partitioning_PARTITIONING_HASH
	coPartitioned = holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
	rebalance     = holdfastv1.Partitioning_PARTITIONING_REBALANCE
	broadcast     = holdfastv1.Partitioning_PARTITIONING_BROADCAST
)

func source(uid string, parallelism uint32) *holdfastv1.Operator {
	return &holdfastv1.Operator{Uid: uid, Parallelism: parallelism, Source: &holdfastv1.SourceSpec{Connector: "kafka", Topics: []string{"in"}}}
}

func input(uid string, p holdfastv1.Partitioning) *holdfastv1.OperatorInput {
	return &holdfastv1.OperatorInput{OperatorUid: uid, Partitioning: p}
}

func step(uid string, parallelism uint32, inputs ...*holdfastv1.OperatorInput) *holdfastv1.Operator {
	return &holdfastv1.Operator{Uid: uid, Parallelism: parallelism, Inputs: inputs}
}

func graph(operators ...*holdfastv1.Operator) *holdfastv1.JobSpec {
	return &holdfastv1.JobSpec{Name: "graph", Checkpoint: &holdfastv1.CheckpointConfig{IntervalMs: 1000}, Operators: operators}
}

func TestNormalize_RecordsMayMove(t *testing.T) {
	for name, spec := range map[string]*holdfastv1.JobSpec{
		"by key at 2":         graph(source("a", 2), step("b", 2, input("a", hash))),
		"by key to more":      graph(source("a", 1), step("b", 4, input("a", hash))),
		"another parallelism": graph(source("a", 1), step("b", 4, input("a", forward))),
		"two sources":         graph(source("a", 1), source("c", 1), step("b", 1, input("a", forward), input("c", forward))),
		"rebalanced":          graph(source("a", 1), step("b", 1, input("a", rebalance))),
		"broadcast":           graph(source("a", 1), step("b", 1, input("a", broadcast))),
	} {
		t.Run(name, func(t *testing.T) {
			s, e := Normalize(spec, coordinator.MaxVersion)
			if e != nil {
				t.Fatal(e)
			}
			if again, e := Normalize(s, coordinator.MaxVersion); e != nil || again.String() != s.String() {
				t.Errorf("normalizing twice changes the specification: %v", e)
			}
		})
	}
}

// A client that says nothing of a partitioning says FORWARD, whatever the parallelism.
func TestNormalize_ForwardToAnotherParallelismIsRebalanced(t *testing.T) {
	s, e := Normalize(graph(source("a", 2), step("b", 3, input("a", forward))), coordinator.MaxVersion)
	if e != nil || s.Operators[1].Inputs[0].Partitioning != rebalance {
		t.Fatalf("%v, %v", s, e)
	}
}

func TestNormalize_RefusedGraphs(t *testing.T) {
	typed := func(in *holdfastv1.OperatorInput, keys string) *holdfastv1.OperatorInput {
		in.KeyType = keys
		return in
	}
	narrow := step("b", 8, input("a", hash))
	narrow.MaxParallelism = 4
	for name, c := range map[string]struct {
		spec *holdfastv1.JobSpec
		want string
	}{
		"unknown input": {graph(source("a", 1), step("b", 2, input("x", rebalance))), `operator "b" reads from "x", but no operator has this uid`},
		"cycle":         {graph(source("a", 1), step("b", 2, input("c", hash)), step("c", 2, input("b", hash))), `operator "b" reads from "c", which is not before it: list operators after their inputs; a job may not have a cycle`},
		"co-partitioned after an exchange": {graph(source("a", 2), step("b", 2, input("a", hash)), step("c", 2, input("b", coPartitioned))),
			`operator "c": its input from "b" is declared as partitioned by the key already (co-partitioned), which is possible only after a source and at the same parallelism; use KeyBy (key_by)`},
		"co-partitioned at another parallelism": {graph(source("a", 2), step("c", 4, input("a", coPartitioned))),
			`operator "c": its input from "a" is declared as partitioned by the key already (co-partitioned), which is possible only after a source and at the same parallelism; use KeyBy (key_by)`},
		"co-partitioned of two sources": {graph(source("a", 2), source("b", 2), step("c", 2, input("a", coPartitioned), input("b", coPartitioned))),
			`operator "c": its input from "a" is declared as partitioned by the key already (co-partitioned), which is possible only after a source and at the same parallelism; use KeyBy (key_by)`},
		"region of 513": {graph(source("a", 1), step("b", 512, input("a", hash))),
			"513 subtasks of the job exchange records and so restart together, but the limit is 512; lower the parallelism, or make several jobs"},
		"keys of two types": {graph(source("a", 1), source("b", 1), step("c", 2, typed(input("a", hash), "string"), typed(input("b", hash), "int64"))),
			`operator "c" gets keys of the type string on one input and of int64 on another, so equal keys would not share their state; use the same key type for both`},
		"max parallelism below": {graph(source("a", 1), narrow), `operator "b": max parallelism 4 is not between the parallelism 8 and 32768`},
	} {
		t.Run(name, func(t *testing.T) {
			_, e := Normalize(c.spec, coordinator.MaxVersion)
			if e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC || e.GetMessage() != c.want || e.GetMetadata()["field"] == "" {
				t.Errorf("got  %v\nwant %s", e, c.want)
			}
		})
	}
	if _, e := Normalize(graph(source("a", 512), step("b", 512, input("a", forward)), source("c", 1), step("d", 511, input("c", hash))), coordinator.MaxVersion); e != nil {
		t.Errorf("a chain of 512 beside a region of 512: %v", e)
	}
}
