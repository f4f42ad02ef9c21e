package connector

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// KeyProperty names the key columns of a sink that upserts. Clients shape the job's graph by this property before the job has any
// traits, so no connector may give the property another meaning.
const KeyProperty = "key"

// SourceTraits returns the traits of a source, or nil if the table does not have the source's connector.
func (t *Table) SourceTraits(spec Spec) *holdfastv1.SourceTraits {
	k := t.Sources[spec.Connector]
	if k == nil {
		return nil
	}
	return k.Traits(spec)
}

// SinkTraits returns the traits of an exactly-once sink. It fails if the table does not have the sink's connector.
func (t *Table) SinkTraits(spec *holdfastv1.SinkSpec) (*holdfastv1.SinkTraits, error) {
	k, err := find(t.Sinks, spec.GetConnector())
	if err != nil {
		return nil, err
	}
	return k.Traits(ForSink(spec)), nil
}

// WriteTraits replaces the traits of an operator's source or sink. Sources and sinks that the program runs itself get none.
func (t *Table) WriteTraits(o *holdfastv1.Operator) error {
	if s := o.GetSource(); s != nil {
		s.Traits = t.SourceTraits(Spec{Connector: s.Connector, Topics: s.Topics, Properties: s.Properties})
	}
	if o.GetSink() == nil {
		return nil
	}
	o.Sink.Traits = nil
	if !Published(o.Sink) {
		return nil
	}
	traits, err := t.SinkTraits(o.Sink)
	if err != nil {
		return fmt.Errorf("sink %q has the guarantee EXACTLY_ONCE, which needs a connector of the nodes: %w", o.Uid, err)
	}
	o.Sink.Traits = traits
	return nil
}
