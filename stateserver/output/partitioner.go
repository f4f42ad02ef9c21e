package output

import (
	"cmp"
	"fmt"
	"maps"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// partitionerProperty is the name of the property that selects how a sink chooses partitions.
const partitionerProperty = "partitioner"

// SinksOf returns the sink that an operator had in an earlier specification, or nil if the operator had none.
type SinksOf func(uid string) *holdfastv1.SinkSpec

// SinksIn returns a SinksOf that looks in a list of operators.
func SinksIn(operators []*holdfastv1.Operator) SinksOf {
	return func(uid string) *holdfastv1.SinkSpec {
		for _, o := range operators {
			if o.Uid == uid {
				return o.Sink
			}
		}
		return nil
	}
}

// SettlePartitioners fills in the partitioner of each sink in `spec` for which the program sets none. A sink keeps its partitioner
// from the first specification in `before` that contains the sink. A new sink gets Kafka's default.
// The warnings name the sinks that keep a partitioner other than the default.
//
// The property stays absent wherever that means the same partitioner, so that a process joins a job that was stored without it.
func SettlePartitioners(spec *holdfastv1.JobSpec, before ...SinksOf) (warnings []string) {
	for _, o := range spec.Operators {
		k := o.Sink
		if !traits.WritesTopics(traits.OfSink(k)) {
			continue
		}
		old := firstSink(o.Uid, before)
		said := k.Properties[partitionerProperty]
		p := cmp.Or(said, partitionerOf(old), kafkaconf.DefaultPartitioner)
		if said == "" && p != kafkaconf.DefaultPartitioner {
			warnings = append(warnings, fmt.Sprintf("sink %q keeps the partitioner %s, which the job has used so far; Kafka's Java producer uses %s. Set the property partitioner to choose",
				o.Uid, p, kafkaconf.DefaultPartitioner))
		}
		properties := maps.Clone(k.Properties)
		if properties == nil {
			properties = map[string]string{}
		}
		absent := connector.Published(k) && old == nil || old != nil && old.Properties[partitionerProperty] == ""
		delete(properties, partitionerProperty)
		if !absent || p != partitionerOf(&holdfastv1.SinkSpec{Connector: k.Connector, Traits: k.Traits, DeliveryGuarantee: k.DeliveryGuarantee}) {
			properties[partitionerProperty] = p
		}
		k.Properties = properties
	}
	return warnings
}

func firstSink(uid string, before []SinksOf) *holdfastv1.SinkSpec {
	for _, sinks := range before {
		if k := sinks(uid); traits.WritesTopics(traits.OfSink(k)) {
			return k
		}
	}
	return nil
}

// partitionerOf returns the name of the partitioner that a sink uses, or "" if there is no sink.
func partitionerOf(k *holdfastv1.SinkSpec) string {
	if k == nil {
		return ""
	}
	return cmp.Or(migration.Partitioner(k), kafkaconf.DefaultPartitioner)
}
