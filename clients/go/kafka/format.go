package kafka

import (
	"maps"

	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

// WithFormat returns a source whose records the nodes read and decode, as with [Source.OnNodes]. Deserialize them with
// holdfast.FromRow. Package decoding does the same in the program, with less processor time.
func (s *Source) WithFormat(f format.Format) *Source {
	c := s.OnNodes()
	c.format = f
	return c
}

// WithFormat returns a sink whose rows the nodes encode, with the guarantee sink.ExactlyOnce. Serialize its values with holdfast.ToRow.
func (s *Sink) WithFormat(f format.Format) *Sink {
	c := s.WithDeliveryGuarantee(sink.ExactlyOnce)
	c.properties = s.properties.with(f)
	return c
}

// The method with returns a copy that also has the properties of a format.
func (p Properties) with(f map[string]string) Properties {
	all := Properties{}
	maps.Copy(all, p)
	maps.Copy(all, f)
	return all
}
