package kafka

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// OnNodes returns a source that the nodes read: they connect to Kafka and pass the records to the program. The nodes then use the
// source's properties, as they do for an exactly-once sink, so the properties cannot name files but may refer to secrets.
//
// The program deserializes the records in a separate operator, UID-records, which starts a new chain. Such a source therefore
// cannot be followed by KeyByCoPartitioned. A timestamp assigner must directly follow the source, and each record is then
// deserialized and timestamped twice.
func (s *Source) OnNodes() *Source {
	c := *s
	c.onNodes = true
	return &c
}

// ForNodes returns the source description that is sent to the nodes, or nil if the program reads the source itself.
// holdfast.FromSource calls this method.
func (s *Source) ForNodes() *simplev1.KafkaSource {
	if !s.onNodes {
		return nil
	}
	start := s.starting
	if at, err := s.startingOffsets(); s.table && err == nil && at.mode == modeEarliest {
		start = &at
	}
	return &simplev1.KafkaSource{
		Topics: s.topics, TopicPattern: s.patternText(), Properties: s.properties.with(s.format), Start: start.forNodes(), Stop: s.stopping.forNodes(),
		WithKeys: true, WithHeaders: true,
	}
}

func (o *OffsetsInitializer) forNodes() *simplev1.Offsets {
	if o == nil {
		return nil
	}
	m := &simplev1.Offsets{Mode: string(o.mode), ResetStrategy: string(o.reset), Timestamp: o.timestamp}
	for _, tp := range slices.SortedFunc(maps.Keys(o.offsets), compare) {
		m.Offsets = append(m.Offsets, &simplev1.PartitionOffset{Topic: tp.Topic, Partition: tp.Partition, Offset: o.offsets[tp]})
	}
	return m
}

// checkOnNodes rejects options that a node cannot provide for the program. The nodes validate the properties themselves.
func (s *Source) checkOnNodes() error {
	if s.token != nil {
		return fmt.Errorf("%w: nodes cannot call the function of WithOAuthBearerToken; set sasl.oauthbearer.token.endpoint.url, or leave OnNodes out", source.ErrPermanent)
	}
	return nil
}
