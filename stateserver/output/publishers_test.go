package output

import (
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestCheckSinkProperties(t *testing.T) {
	spec := func(guarantee holdfastv1.DeliveryGuarantee, props map[string]string) *holdfastv1.JobSpec {
		return &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "out", Sink: &holdfastv1.SinkSpec{DeliveryGuarantee: guarantee, Properties: props}}}}
	}
	good := map[string]string{"bootstrap.servers": "b:9092", "client.id": "${env:HOLDFAST_SECRET_P}"}
	if _, e := CheckProperties(spec(exactly, good)); e != nil {
		t.Errorf("%v: %v", good, e)
	}
	if _, e := CheckProperties(spec(atLeast, map[string]string{"queue.buffering.max.ms": "5"})); e != nil {
		t.Errorf("a property that the client knows: %v", e)
	}
	for name, bad := range map[string]map[string]string{
		"no brokers":     {},
		"unknown name":   {"bootstrap.servers": "b:9092", "no.such.property": "1"},
		"other variable": {"bootstrap.servers": "${env:PATH}"},
	} {
		_, e := CheckProperties(spec(exactly, bad))
		if e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC || !strings.Contains(e.GetMessage(), `sink "out"`) {
			t.Errorf("%s: %v", name, e)
		}
	}
}

// TestCheckSinkProperties_AllAtOnce: what is wrong with several sinks is one error; what has no effect is a warning for each
// sink, and not in the specification.
func TestCheckSinkProperties_AllAtOnce(t *testing.T) {
	sinkOf := func(uid string, properties map[string]string) *holdfastv1.Operator {
		properties["bootstrap.servers"] = "b:9092"
		return &holdfastv1.Operator{Uid: uid, Sink: &holdfastv1.SinkSpec{DeliveryGuarantee: exactly, Properties: properties}}
	}
	spec := &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{
		sinkOf("a", map[string]string{"linger.ms": "5", "retries": "3"}), sinkOf("b", map[string]string{"partitioner": "murmur2"}),
	}}
	warnings, e := CheckProperties(spec)
	if e != nil || len(warnings) != 1 || !strings.HasPrefix(warnings[0], `sink "a": linger.ms, retries: no effect`) || len(spec.Operators[0].Sink.Properties) != 1 {
		t.Errorf("warnings %q, %v, %v", warnings, e, spec)
	}
	spec.Operators[0].Sink.Properties["acks"] = "1"
	spec.Operators[1].Sink.Properties["no.such.property"] = "1"
	_, e = CheckProperties(spec)
	if m := e.GetMessage(); !strings.Contains(m, `sink "a": acks = "1"`) || !strings.Contains(m, `; sink "b": `) {
		t.Errorf("the error is %v", e)
	}
}
