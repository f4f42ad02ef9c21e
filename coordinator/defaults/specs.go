package defaults

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// The replicated machine uses the functions of this file. A change of their results needs a new cluster version.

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

// Of returns the edition that an operator's source or sink names, or "". The operator may be nil.
func Of(o *holdfastv1.Operator) string {
	var source, sink string
	if sourceHasEdition(o.GetSource()) {
		source = o.Source.Properties[Property]
	}
	if sinkHasEdition(o.GetSink()) {
		sink = o.Sink.Properties[Property]
	}
	return cmp.Or(source, sink)
}

// Open reports whether a source or sink of the job has yet to name its edition.
func Open(spec *holdfastv1.JobSpec) bool {
	return slices.ContainsFunc(spec.GetOperators(), func(o *holdfastv1.Operator) bool {
		return (sourceHasEdition(o.Source) || sinkHasEdition(o.Sink)) && Of(o) == ""
	})
}

// Write names an edition in an operator's source or sink, unless that already names one. An empty edition changes nothing.
func Write(o *holdfastv1.Operator, edition string) {
	if sourceHasEdition(o.GetSource()) {
		o.Source.Properties = With(o.Source.Properties, edition)
	}
	if sinkHasEdition(o.GetSink()) {
		o.Sink.Properties = With(o.Sink.Properties, edition)
	}
}

// InJob returns a copy of a job's specification in which every source and sink names an edition: its own, or else the given one.
func InJob(spec *holdfastv1.JobSpec, edition string) *holdfastv1.JobSpec {
	spec = proto.CloneOf(spec)
	for _, o := range spec.GetOperators() {
		Write(o, edition)
	}
	return spec
}

// InSink is like [InJob] for one sink, which may be nil. It returns k itself if there is nothing to write.
func InSink(k *holdfastv1.SinkSpec, edition string) *holdfastv1.SinkSpec {
	if !sinkHasEdition(k) || k.Properties[Property] != "" {
		return k
	}
	k = proto.CloneOf(k)
	k.Properties = With(k.Properties, edition)
	return k
}

// With returns properties that name an edition: their own, or else the given one, which may be empty. The given map is not changed.
func With(properties map[string]string, edition string) map[string]string {
	if properties[Property] != "" || edition == "" {
		return properties
	}
	out := map[string]string{}
	maps.Copy(out, properties)
	out[Property] = edition
	return out
}

// Drop removes the editions from a job's specification. A program does not know the editions that the cluster has written, so only
// [Differ] tells two versions apart by them.
func Drop(spec *holdfastv1.JobSpec) {
	if spec != nil {
		spec.Defaults = ""
	}
	for _, o := range spec.GetOperators() {
		if sourceHasEdition(o.Source) {
			delete(o.Source.Properties, Property)
		}
		if sinkHasEdition(o.Sink) {
			delete(o.Sink.Properties, Property)
		}
	}
}
