package jobspec

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func byKey(uid, keyType string) *holdfastv1.OperatorInput {
	return &holdfastv1.OperatorInput{OperatorUid: uid, Partitioning: hash, KeyType: keyType}
}

// scored returns a job with a scorer in another program.
func scored(change func(scorer *holdfastv1.Operator)) *holdfastv1.JobSpec {
	scorer := step("scorer", 1, byKey("a", "string"))
	scorer.Elsewhere = &holdfastv1.Elsewhere{InputType: "json", OutputType: "float64"}
	scorer.States = []*holdfastv1.StateDescriptor{{Name: "seen", Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64"}}
	change(scorer)
	return graph(source("a", 1), scorer, step("b", 1, input("scorer", forward)))
}

func TestElsewhere_Refused(t *testing.T) {
	for want, change := range map[string]func(*holdfastv1.Operator){
		`takes values of the unknown type "pickle"`:     func(o *holdfastv1.Operator) { o.Elsewhere.InputType = "pickle" },
		`emits values of the unknown type ""`:           func(o *holdfastv1.Operator) { o.Elsewhere.OutputType = "" },
		`its keys have the type "json"`:                 func(o *holdfastv1.Operator) { o.Inputs[0].KeyType = "json" },
		`its keys have the type ""`:                     func(o *holdfastv1.Operator) { o.Inputs[0].KeyType = "" },
		`its records leave the subtask that reads them`: func(o *holdfastv1.Operator) { o.Inputs[0].Partitioning = coPartitioned },
		`it cannot be a source or a sink, or have operator state`: func(o *holdfastv1.Operator) {
			o.Sink = &holdfastv1.SinkSpec{Connector: "kafka", Topics: []string{"out"}}
		},
		`operator "scorer" has keyed state but no keyed input; put a KeyB`: func(o *holdfastv1.Operator) { o.Inputs[0] = input("a", rebalance) },
	} {
		if _, e := Normalize(scored(change), coordinator.MaxVersion); !strings.Contains(e.GetMessage(), want) {
			t.Errorf("got %q, want %q", e.GetMessage(), want)
		}
	}
	same := func(*holdfastv1.Operator) {}
	if _, e := Normalize(scored(same), coordinator.MaxVersion); e != nil {
		t.Error(e)
	}
}

func TestAttach_ComparesTypesAndNothingElse(t *testing.T) {
	spec, e := Normalize(scored(func(*holdfastv1.Operator) {}), coordinator.MaxVersion)
	if e != nil {
		t.Fatal(e)
	}
	fits := &holdfastv1.AttachedOperator{
		Uid: "scorer", Types: &holdfastv1.Elsewhere{InputType: "json", OutputType: "float64"},
		States: []*holdfastv1.StateDescriptor{{Name: "seen", Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64"}},
	}
	for want, change := range map[string]func(*holdfastv1.AttachedOperator){
		"":                    func(*holdfastv1.AttachedOperator) {},
		"no keys of its own":  func(o *holdfastv1.AttachedOperator) { o.KeyType, o.States = "string", nil },
		"another program has": func(o *holdfastv1.AttachedOperator) { o.Uid = "b" },
		`operator "scorer" of job "graph" takes values of the type json, but the function of this program takes "string"`:     func(o *holdfastv1.AttachedOperator) { o.Types.InputType = "string" },
		`operator "scorer" of job "graph" emits values of the type float64, but the function of this program returns "int64"`: func(o *holdfastv1.AttachedOperator) { o.Types.OutputType = "int64" },
		`operator "scorer" of job "graph" has keys of the type string, but the function of this program takes "int64"`:        func(o *holdfastv1.AttachedOperator) { o.KeyType = "int64" },
		`operator "scorer" of job "graph" has no state "other", which the function of this program uses: declare it where the job declares the operator`: func(o *holdfastv1.AttachedOperator) {
			o.States[0].Name = "other"
		},
		`operator "scorer" of job "graph" declares the state "seen" differently from the function of this program: its type is "int64", but in this program it is "string"`: func(o *holdfastv1.AttachedOperator) {
			o.States[0].Type = "string"
		},
	} {
		wanted := proto.CloneOf(fits)
		change(wanted)
		found, missing, e := Attach(spec, []*holdfastv1.AttachedOperator{wanted})
		switch {
		case strings.HasPrefix(want, "operator"):
			if e.GetMessage() != want || e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC {
				t.Errorf("got  %s %s\nwant %s", e.GetReason(), e.GetMessage(), want)
			}
		case wanted.Uid == "b":
			if missing != "b" || len(found) > 0 {
				t.Errorf("%s: found %v, missing %q", want, found, missing)
			}
		case e != nil || missing != "" || len(found) != 1 || found[0].Uid != "scorer":
			t.Errorf("%q: found %v, missing %q, %v", want, found, missing, e)
		}
	}
}
