package coordinator

import (
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// advertise registers a node whose sources and sinks have these names.
func advertise(l *Log, node string, connectors ...string) {
	c := RegisterHost(node, "", "", "memory")
	c.GetRegisterNode().SourceConnectors = connectors
	c.GetRegisterNode().SinkConnectors = connectors
	l.Must(c)
}

// withDefaults fills in the defaults of a specification that has no traits yet.
func withDefaults(spec *holdfastv1.JobSpec) *holdfastv1.JobSpec {
	return Submit(spec, "", "").GetSubmitJob().Spec
}

// writingTo returns a job with a gathered sink that has traits.
func writingTo(connector string) *holdfastv1.JobSpec {
	spec := withDefaults(WithSink(CounterSpec("job")))
	k := spec.Operators[len(spec.Operators)-1].Sink
	k.Connector = connector
	k.Traits = &holdfastv1.SinkTraits{Gathered: true}
	return spec
}

func TestSubmit_ConnectorMustBeOnEveryNode(t *testing.T) {
	reading := withDefaults(CounterSpec("reader"))
	reading.Operators[0].Source = &holdfastv1.SourceSpec{Connector: "own", Traits: &holdfastv1.SourceTraits{}}
	for want, spec := range map[string]*holdfastv1.JobSpec{`source "source"`: reading, `sink "sink"`: writingTo("own")} {
		l := NewLog(t)
		l.SetVersion(feature.ConnectorTraits.Version())
		advertise(l, "n1", "filesystem", "own")
		advertise(l, "n2", "filesystem")
		advertise(l, "n3") // it has not advertised yet
		submit := SubmitNormalized(spec, "id")
		want += `: the connector "own" is not on node name-n2, and every node may have to run it; run a build that has the connector there`
		r := l.Refused(submit, holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC)
		if r.Error.Message != want {
			t.Errorf("got  %s\nwant %s", r.Error.Message, want)
		}
		advertise(l, "n2", "filesystem", "own")
		l.Must(submit)
	}
}

func TestRegisterNode_ConnectorsNeedTheirVersion(t *testing.T) {
	l := NewLog(t)
	l.SetVersion(feature.ConnectorTraits.Version() - 1)
	advertise(l, "n1", "own")
	n := l.M.NodeOf("n1")
	if len(n.SourceConnectors)+len(n.SinkConnectors) > 0 {
		t.Errorf("the record has connectors, which a node of the previous release would not store: %v", n)
	}
}

func TestSubmit_TraitsDoNotMakeANewVersion(t *testing.T) {
	l := NewLog(t)
	l.SetVersion(feature.ConnectorTraits.Version())
	old := writingTo("postgres")
	old.Operators[len(old.Operators)-1].Sink.Traits = nil
	l.Must(SubmitNormalized(old, "first"))
	r := l.Must(SubmitNormalized(writingTo("postgres"), "second"))
	if !r.Joined {
		t.Errorf("a process did not join its job, which was submitted before there were traits: %v", r)
	}
}
