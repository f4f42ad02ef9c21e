package kafkaconf

import (
	"maps"
	"slices"
)

// ConsumerProperties returns the names of the properties that have an effect on a source, for the reference page.
func ConsumerProperties() []string {
	c := newConsumer()
	return slices.Concat(c.propertiesOf(c.table()), readBySource)
}

// ProducerProperties is like [ConsumerProperties], for the sink of a program.
func ProducerProperties() []string {
	p := newProducer()
	return p.propertiesOf(p.table())
}

// propertiesOf returns the names in a table, and those that every librdkafka client adds to it.
func (c *Connection) propertiesOf(t Table) []string {
	c.addCommonSetters(t)
	return append(slices.Collect(maps.Keys(t.Setters)), "engine")
}
