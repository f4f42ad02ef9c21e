package migration

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// Up to cluster version 14, a job named the release whose behaviour it had in JobSpec.defaults, and each source and sink named the
// release whose defaults it had in a property. Those names are editions. The replicated machine uses the functions of this file to
// apply the entries of those versions, so their results never change.

// Property is the property in which a source or sink names its edition.
const Property = "defaults"

// The editions. Today's sources and sinks have the defaults of Release030, and today's jobs the behaviour of Release040.
const (
	Release020 = "0.2.0"
	Release030 = "0.3.0"
	Release040 = "0.4.0"
)

// sourceHasEdition reports whether the nodes run a source from the job's specification. Kafka's sources are a part of the program.
func sourceHasEdition(s *holdfastv1.SourceSpec) bool {
	t := traits.OfSource(s)
	return t != nil && !t.ReadsTopics
}

// sinkHasEdition reports whether the nodes publish rows for a sink.
func sinkHasEdition(k *holdfastv1.SinkSpec) bool {
	published := k.GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
	return published && (traits.OfSink(k).GetGathered() || k.Properties["format"] != "")
}

// EditionOf returns the edition that an operator's source or sink names, or "". The operator may be nil.
func EditionOf(o *holdfastv1.Operator) string {
	var source, sink string
	if sourceHasEdition(o.GetSource()) {
		source = o.Source.Properties[Property]
	}
	if sinkHasEdition(o.GetSink()) {
		sink = o.Sink.Properties[Property]
	}
	return cmp.Or(source, sink)
}

// LacksEdition reports whether a source or sink of the job has yet to name its edition.
func LacksEdition(spec *holdfastv1.JobSpec) bool {
	return slices.ContainsFunc(spec.GetOperators(), func(o *holdfastv1.Operator) bool {
		return (sourceHasEdition(o.Source) || sinkHasEdition(o.Sink)) && EditionOf(o) == ""
	})
}

// writeEdition names an edition in an operator's source or sink, unless that already names one. An empty edition changes nothing.
func writeEdition(o *holdfastv1.Operator, edition string) {
	if sourceHasEdition(o.GetSource()) {
		o.Source.Properties = withEdition(o.Source.Properties, edition)
	}
	if sinkHasEdition(o.GetSink()) {
		o.Sink.Properties = withEdition(o.Sink.Properties, edition)
	}
}

// InJob returns a copy of a job's specification in which every source and sink names an edition: its own, or else the given one.
func InJob(spec *holdfastv1.JobSpec, edition string) *holdfastv1.JobSpec {
	spec = proto.CloneOf(spec)
	for _, o := range spec.GetOperators() {
		writeEdition(o, edition)
	}
	return spec
}

// InSink is like [InJob] for one sink, which may be nil. It returns k itself if there is nothing to write.
func InSink(k *holdfastv1.SinkSpec, edition string) *holdfastv1.SinkSpec {
	if !sinkHasEdition(k) || k.Properties[Property] != "" {
		return k
	}
	k = proto.CloneOf(k)
	k.Properties = withEdition(k.Properties, edition)
	return k
}

// withEdition returns properties that name an edition: their own, or else the given one, which may be empty. The given map is not changed.
func withEdition(properties map[string]string, edition string) map[string]string {
	if properties[Property] != "" || edition == "" {
		return properties
	}
	out := map[string]string{}
	maps.Copy(out, properties)
	out[Property] = edition
	return out
}

// SinkOfJob returns a sink with the defaults that depend on the edition of its job. It returns k itself if there are none.
func SinkOfJob(k *holdfastv1.SinkSpec, edition string) *holdfastv1.SinkSpec {
	if edition != Release030 || k.GetConnector() != "filesystem" || k.Properties["partition-by"] == "" || k.Properties[partitionValues] != "" {
		return k
	}
	k = proto.CloneOf(k)
	k.Properties[partitionValues] = "written"
	return k
}

// EditionsDiffer reports whether two jobs both name an edition, and not the same.
func EditionsDiffer(a, b *holdfastv1.JobSpec) bool {
	return a.Defaults != "" && b.Defaults != "" && a.Defaults != b.Defaults
}
