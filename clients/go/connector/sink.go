package connector

import (
	"context"
	"maps"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// Sink writes rows exactly once, through a connector that runs on the nodes. Its methods return modified copies.
type Sink struct{ to chain.ConnectorSink }

// NewSink returns a sink of the named connector. The connector defines what a target is, such as a URL or a table. A sink with the
// property "key" upserts, and any other sink appends. Serialize the values with holdfast.ToRow.
func NewSink(connector, target string, properties Properties) *Sink {
	return &Sink{chain.ConnectorSink{Connector: connector, Target: target, Properties: maps.Clone(properties)}}
}

// With sets a property.
func (s *Sink) With(property, value string) *Sink {
	to := s.to
	to.Properties = with(to.Properties, property, value)
	return &Sink{to}
}

// Spec implements sink.Sink.
func (s *Sink) Spec() (sink.Spec, error) { return s.to.Spec() }

// Open implements sink.Sink. It fails, because the nodes write the rows.
func (s *Sink) Open(ctx context.Context, o sink.OpenOptions) (sink.Writer, error) {
	return s.to.Open(ctx, o)
}
