package coordinator

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/specv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	forward       = holdfastv1.Partitioning_PARTITIONING_FORWARD
	byKey         = holdfastv1.Partitioning_PARTITIONING_HASH
	declaredKeys  = holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
	rebalance     = holdfastv1.Partitioning_PARTITIONING_REBALANCE
	broadcast     = holdfastv1.Partitioning_PARTITIONING_BROADCAST
	countsByState = "count"
)

func source(uid string, parallelism uint32) *holdfastv1.Operator {
	return &holdfastv1.Operator{Uid: uid, Parallelism: parallelism, MaxParallelism: 128, Source: &holdfastv1.SourceSpec{Connector: "kafka", Topics: []string{"in"}}}
}

// step returns an operator with inputs given as "uid" and how they are partitioned, in turns.
func step(uid string, parallelism uint32, inputs ...any) *holdfastv1.Operator {
	o := &holdfastv1.Operator{Uid: uid, Parallelism: parallelism, MaxParallelism: 128}
	for i := 0; i < len(inputs); i += 2 {
		o.Inputs = append(o.Inputs, &holdfastv1.OperatorInput{OperatorUid: inputs[i].(string), Partitioning: inputs[i+1].(holdfastv1.Partitioning)})
		if o.Inputs[i/2].Partitioning == byKey {
			o.States = []*holdfastv1.StateDescriptor{{Name: countsByState, Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64"}}
		}
	}
	return o
}

func newChain(o *holdfastv1.Operator) *holdfastv1.Operator {
	o.NewChain = true
	return o
}

// graphSpec returns a normalized specification with these operators.
func graphSpec(t testing.TB, name string, operators ...*holdfastv1.Operator) *holdfastv1.JobSpec {
	t.Helper()
	s, refused := specv1.Normalize(CounterSpec(name))
	if refused != "" {
		t.Fatal(refused)
	}
	s.Operators = operators
	return s
}

func TestGraph_Vertices(t *testing.T) {
	for name, c := range map[string]struct {
		operators []*holdfastv1.Operator
		// want names each vertex with its chain, its parallelism and region, and the edges into it.
		want string
	}{
		"one chain":      {[]*holdfastv1.Operator{source("a", 1), step("b", 1, "a", forward), step("c", 1, "b", byKey)}, "a,b,c x1 r0"},
		"co-partitioned": {[]*holdfastv1.Operator{source("a", 3), step("b", 3, "a", declaredKeys)}, "a,b x3 r0"},
		"by key at 2":    {[]*holdfastv1.Operator{source("a", 2), step("b", 2, "a", byKey), step("c", 2, "b", forward)}, "a x2 r1; b,c x2 r1 1:a->b0"},
		"wider":          {[]*holdfastv1.Operator{source("a", 1), step("b", 4, "a", byKey)}, "a x1 r1; b x4 r1 1:a->b0"},
		"two sources": {[]*holdfastv1.Operator{source("a", 1), source("b", 1), step("c", 1, "a", byKey, "b", byKey)},
			"a x1 r1; b x1 r1; c x1 r1 1:a->c0 2:b->c1"},
		"twice from one chain":    {[]*holdfastv1.Operator{source("a", 1), step("b", 1, "a", forward), step("c", 1, "a", forward, "b", byKey)}, "a,b,c x1 r0"},
		"one that starts a chain": {[]*holdfastv1.Operator{source("a", 1), newChain(step("b", 1, "a", forward)), step("c", 1, "b", byKey)}, "a x1 r1; b,c x1 r1 1:a->b0"},
		"one input of two leaves": {[]*holdfastv1.Operator{source("a", 2), step("b", 2, "a", forward, "a", broadcast)}, "a x2 r1; b x2 r1 1:a->b0 2:a->b1"},
		"regions that meet late": {[]*holdfastv1.Operator{source("a", 1), source("b", 1), source("alone", 1), step("c", 2, "a", byKey), step("d", 2, "b", rebalance), step("e", 1, "c", rebalance, "d", rebalance)},
			"a x1 r1; b x1 r1; alone x1 r0; c x2 r1 1:a->c0; d x2 r1 2:b->d0; e x1 r1 3:c->e0 4:d->e1"},
		"two regions": {[]*holdfastv1.Operator{source("a", 1), source("b", 1), step("c", 2, "a", byKey), step("d", 2, "b", byKey)},
			"a x1 r1; b x1 r2; c x2 r1 1:a->c0; d x2 r2 2:b->d0"},
	} {
		t.Run(name, func(t *testing.T) {
			s := graphSpec(t, "graph", c.operators...)
			if e := CheckGraph(s, 5); e != nil {
				t.Fatal(e)
			}
			var got []string
			for _, v := range BuildVertices(s, 5) {
				text := fmt.Sprintf("%s x%d r%d", strings.Join(v.Chain, ","), len(v.Subtasks), v.Region)
				for _, e := range v.Inputs {
					text += fmt.Sprintf(" %d:%s->%s%d", e.Id, e.FromUid, e.OperatorUid, e.Input)
				}
				got = append(got, text)
				if v.SplitsRecorded == (len(v.Inputs) == 0) {
					t.Errorf("%s: splits recorded: %t", text, v.SplitsRecorded)
				}
			}
			if got := strings.Join(got, "; "); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

// Who has the function of an operator elsewhere has that of no other one, so its records come and go on edges.
func TestGraph_ElsewhereIsAVertexOfItsOwn(t *testing.T) {
	scorer := step("scorer", 1, "b", byKey)
	scorer.Elsewhere = &holdfastv1.Elsewhere{InputType: "json", OutputType: "json"}
	again := step("again", 1, "scorer", forward)
	again.Elsewhere = scorer.Elsewhere
	s := graphSpec(t, "graph", source("a", 1), step("b", 1, "a", forward), scorer, again, step("c", 1, "again", forward), step("d", 1, "c", byKey))
	if e := CheckGraph(s, 6); e != nil {
		t.Fatal(e)
	}
	var chains []string
	for _, v := range BuildVertices(s, 6) {
		chains = append(chains, strings.Join(v.Chain, ","))
	}
	if got := strings.Join(chains, " "); got != "a,b scorer again c,d" {
		t.Errorf("the chains are %s", got)
	}
}

func TestGraph_Refused(t *testing.T) {
	for name, operators := range map[string][]*holdfastv1.Operator{
		"unknown input":             {source("a", 1), step("b", 1, "x", byKey)},
		"forward to another number": {source("a", 1), step("b", 2, "a", forward)},
		"co-partitioned elsewhere":  {source("a", 1), step("b", 2, "a", declaredKeys)},
		"too large a region":        {source("a", 1), step("b", 512, "a", byKey)},
		"no input":                  {source("a", 1), step("b", 1)},
	} {
		for _, o := range operators {
			o.MaxParallelism = 512
		}
		if e := CheckGraph(graphSpec(t, "graph", operators...), 5); e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC {
			t.Errorf("%s: %v", name, e)
		}
	}
}
