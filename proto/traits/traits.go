// Package traits returns the traits of a job's sources and sinks. Code outside the connectors asks for a trait, and never for a name.
//
// Specifications from before cluster version 11 have no traits. For those, this package derives the traits from the names of the connectors
// that release 0.2.0 had. That list is frozen: a new connector never appears here.
package traits

import (
	"strings"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// OfSource returns the traits of a source. The result is nil for a nil source, and for one that the connectors of the nodes do not read. It
// must not be changed.
func OfSource(s *holdfastv1.SourceSpec) *holdfastv1.SourceTraits {
	if s.GetTraits() != nil {
		return s.Traits
	}
	if s.GetConnector() != "filesystem" {
		return nil
	}
	watch := s.Properties["source.monitor-interval"]
	interval, _ := flinkunits.ParseDuration(watch) // the connector refuses an invalid interval
	return &holdfastv1.SourceTraits{
		Bounded:           watch == "",
		Untimed:           s.Properties["event-time"] == "",
		Lists:             true,
		ListingIntervalMs: uint64(interval.Milliseconds()),
		CountsBytes:       true,
	}
}

// OfSink returns the traits of a sink. The result is nil for a nil sink, and for one that the nodes have no connector for. It must not be
// changed.
func OfSink(k *holdfastv1.SinkSpec) *holdfastv1.SinkTraits {
	if k.GetTraits() != nil {
		return k.Traits
	}
	return ofOldSink(k.GetConnector(), k.GetProperties())
}

// OfDescribedSink is like [OfSink]. A description has no properties, so the traits that depend on a property may be missing.
func OfDescribedSink(d *holdfastv1.SinkDescription) *holdfastv1.SinkTraits {
	if d.GetTraits() != nil {
		return d.Traits
	}
	return ofOldSink(d.GetConnector(), nil)
}

func ofOldSink(connector string, properties map[string]string) *holdfastv1.SinkTraits {
	switch connector {
	case "kafka":
		return &holdfastv1.SinkTraits{MarkerProperty: "bootstrap.servers", TargetNoun: "Topic"}
	case "postgres":
		return &holdfastv1.SinkTraits{Gathered: true, MarkerProperty: "url", Upserts: properties["key"] != "", TargetNoun: "Table"}
	case "filesystem":
		byTime := strings.Contains(properties["partition-by"], "(")
		return &holdfastv1.SinkTraits{Gathered: true, Rolls: true, CompletesPartitions: byTime, TargetNoun: "Directory"}
	case "program":
		return &holdfastv1.SinkTraits{Gathered: true, InProgram: true, TargetNoun: "Function"}
	}
	return nil
}

// Drop removes the traits from a job's specification. Traits follow from the rest of a specification, so they never tell two jobs apart.
func Drop(spec *holdfastv1.JobSpec) {
	for _, o := range spec.GetOperators() {
		if o.GetSource() != nil {
			o.Source.Traits = nil
		}
		if o.GetSink() != nil {
			o.Sink.Traits = nil
		}
	}
}
