package coordinator

import (
	"strings"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// The properties that a sink's description shows.
const (
	bootstrapServers = "bootstrap.servers"
	databaseURL      = "url"
)

// Gathered reports whether all subtasks of a sink share one sink id, so that their output is published together (rule K1).
func Gathered(k *holdfastv1.SinkSpec) bool { return traits.OfSink(k).GetGathered() }

// `publishable` reports whether the cluster version allows the nodes to publish a sink.
func (m *Machine) publishable(k *holdfastv1.SinkSpec) bool {
	switch {
	case k.GetTraits() != nil:
		return m.Has(feature.ConnectorTraits)
	case Gathered(k):
		return m.Has(feature.Connectors)
	}
	return traits.OfSink(k) != nil
}

// MarkerPlace names the brokers, the database or the directory that keeps a sink's marker.
func MarkerPlace(k *holdfastv1.SinkSpec) string {
	property := traits.OfSink(k).GetMarkerProperty()
	if property == "" {
		return strings.Join(k.GetTopics(), ",")
	}
	return k.Properties[property]
}

// sinkIDOf returns the id of the sink that takes the output of an operator's subtask.
func sinkIDOf(j jobState, o *holdfastv1.Operator, index uint32) string {
	if Gathered(o.Sink) {
		return j.JobId + "/" + o.Uid + "/all"
	}
	return SinkID(j.JobId, o.Uid, index)
}
