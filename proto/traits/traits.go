// Package traits returns the traits of a job's sources and sinks. Code outside the connectors checks a trait, never a connector's
// name.
//
// Specifications from before cluster version 11 have no traits. For those, this package derives the traits from the names of the connectors
// that release 0.2.0 had. That list is frozen: a new connector never appears here.
package traits

import (
	"strings"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ConnectionFailed is a key in the metadata of a sink's problem. It marks a failure to connect or to log in, which another node may not have.
const ConnectionFailed = "connection_failed"

// OfSource returns the traits of a source. It returns nil if s is nil, or if the nodes have no connector for s. The caller must not
// modify the result.
func OfSource(s *holdfastv1.SourceSpec) *holdfastv1.SourceTraits {
	if s.GetTraits() != nil {
		return s.Traits
	}
	switch s.GetConnector() {
	case "kafka":
		return &holdfastv1.SourceTraits{ReadsTopics: true, Bounded: s.Properties["scan.bounded.mode"] != ""}
	case "filesystem":
		return ofOldFileSource(s)
	}
	return nil
}

// Ends reports whether a source is known to end. That includes the sources that the clients provide for examples and tests.
func Ends(s *holdfastv1.SourceSpec) bool {
	switch s.GetConnector() {
	case "file", "given":
		return true
	case "datagen":
		return s.GetProperties()["records"] != "0"
	}
	return OfSource(s).GetBounded()
}

// Rereads reports whether a source is known to keep its input after a checkpoint, so that older state can read that input again.
func Rereads(s *holdfastv1.SourceSpec) bool {
	switch s.GetConnector() {
	case "file", "given", "datagen", "program":
		return true
	}
	return OfSource(s).GetReadsTopics() || OfSource(s).GetLists()
}

func ofOldFileSource(s *holdfastv1.SourceSpec) *holdfastv1.SourceTraits {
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

// OfSink returns the traits of a sink. It returns nil if k is nil, or if the nodes have no connector for k. The caller must not
// modify the result.
func OfSink(k *holdfastv1.SinkSpec) *holdfastv1.SinkTraits {
	if k.GetTraits() != nil {
		return k.Traits
	}
	return ofOldSink(k.GetConnector(), k.GetProperties())
}

// OfDescribedSink is like [OfSink], but takes a sink's description. A description has no properties, so the traits that depend on a
// property may be missing.
func OfDescribedSink(d *holdfastv1.SinkDescription) *holdfastv1.SinkTraits {
	if d.GetTraits() != nil {
		return d.Traits
	}
	return ofOldSink(d.GetConnector(), nil)
}

// OfNamedSink returns the traits that a connector's name implies, for code that shapes a job before the job has traits. The result
// is nil for connectors that were added after release 0.2.0.
func OfNamedSink(connector string) *holdfastv1.SinkTraits { return ofOldSink(connector, nil) }

// WritesTopics reports whether a sink with these traits, which may be nil, writes records to Kafka topics.
func WritesTopics(t *holdfastv1.SinkTraits) bool { return t != nil && !t.Gathered }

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

// Drop removes what never tells two jobs apart from a job's specification: the traits, which follow from the rest, and the kinds of
// functions, which older clients do not send.
func Drop(spec *holdfastv1.JobSpec) {
	for _, o := range spec.GetOperators() {
		for _, in := range o.GetInputs() {
			if in != nil {
				in.Functions = nil
			}
		}
		if o.GetSource() != nil {
			o.Source.Traits = nil
		}
		if o.GetSink() != nil {
			o.Sink.Traits = nil
		}
	}
}
