package kafka

import (
	"maps"

	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

// WithFormat returns a source whose records the nodes read and decode, as with [Source.OnNodes]. Deserialize the records with
// holdfast.FromRow. Package decoding does the same in the program, using less CPU time.
func (s *Source) WithFormat(f format.Format) *Source {
	c := s.OnNodes()
	c.format = f
	return c
}

// WithFormat returns a sink whose rows the nodes encode, with the guarantee sink.ExactlyOnce. Serialize the values with
// holdfast.ToRow.
func (s *Sink) WithFormat(f format.Format) *Sink {
	c := s.WithDeliveryGuarantee(sink.ExactlyOnce)
	c.properties = s.properties.with(f)
	return c
}

// `with` returns a copy of the properties with the format properties in f added.
func (p Properties) with(f map[string]string) Properties {
	all := Properties{}
	maps.Copy(all, p)
	maps.Copy(all, f)
	return all
}
