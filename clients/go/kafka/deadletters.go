package kafka

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/sink"
)

// connectionProperties lists the prefixes of the properties that a dead-letter producer inherits from its source.
var connectionProperties = []string{
	"bootstrap.servers", "client.", "security.", "sasl.", "ssl.", "https.", "enable.ssl.", "enable.sasl.", "socket.", "broker.", engineProperty,
}

// letterBytes is the producer's size limit for dead letters, set higher than the usual topic limit. A dead letter is larger than
// the record that failed, and only the topic's own limit should apply.
const letterBytes = "10000000"

// DeadLetterSink returns a sink for a topic on the cluster that the source reads. holdfast.DeadLetterTopic uses it.
func (s *Source) DeadLetterSink(topic string, guarantee sink.DeliveryGuarantee) sink.Sink {
	p := maps.Clone(s.properties)
	maps.DeleteFunc(p, func(name, _ string) bool {
		return !slices.ContainsFunc(connectionProperties, func(begin string) bool { return strings.HasPrefix(name, begin) })
	})
	p["message.max.bytes"] = letterBytes
	if s.onNodes && slices.ContainsFunc(slices.Collect(maps.Values(p)), isReference) {
		guarantee = sink.ExactlyOnce // only the nodes have the secret
	}
	if guarantee == sink.ExactlyOnce {
		delete(p, engineProperty)
		delete(p, "client.rack") // only consumers have it
	}
	to := NewSink(topic, p)
	to.guarantee, to.chosen, to.token = guarantee, guarantee != sink.ExactlyOnce, s.token
	return to
}
