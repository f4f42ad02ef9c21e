package runner

import (
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/kafka/decoding"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

func (b *planner) kafkaSource(k *simplev1.KafkaSource) (source.Source, error) {
	format, own := messageformat.Split(k.GetProperties())
	properties, err := b.properties(own)
	if err != nil {
		return nil, err
	}
	src := kafka.NewTopicsSource(k.GetTopics(), properties)
	if k.GetTopicPattern() != "" {
		src = kafka.NewTopicPatternSource(k.GetTopicPattern(), properties)
		if len(k.GetTopics()) > 0 {
			return nil, errors.New("a source must have either topics or a pattern, but this one has both")
		}
	}
	if k.GetStart() != nil {
		start, err := offsets(k.GetStart())
		if err != nil {
			return nil, err
		}
		src = src.WithStartingOffsets(start)
	}
	if k.GetStop() != nil {
		stop, err := offsets(k.GetStop())
		if err != nil {
			return nil, err
		}
		src = src.WithBounded(stop)
	}
	if format != nil {
		return b.decodingSource(src, format)
	}
	return src, nil
}

// decodingSource returns a Kafka source whose records are rows (rule S23).
func (b *planner) decodingSource(src *kafka.Source, properties map[string]string) (source.Source, error) {
	format, err := messageformat.ForSource(properties)
	if err != nil {
		return nil, err
	}
	env, err := b.registry(properties, format.Registry(), false)
	return decoding.NewSource(src, properties, decoding.WithHTTPClient(env.HTTP), decoding.WithSecrets(env.Resolve)), err
}

// registry returns the way to a format's registry, if the job may use it and the format's secrets.
func (b *planner) registry(format map[string]string, url string, registers bool) (registry.Env, error) {
	node := b.session.cfg.Node()
	err := node.MayUse(b.session.ctx, b.job, format, connector.RegistryPlaces(url, registers)...)
	if err == nil {
		_, err = node.Connectors().Env.Secrets.Resolve(format) // refuses a secret that the node lacks
	}
	return node.Connectors().Env.Registry(), err
}

// properties returns the properties with which this node connects to Kafka for the program (rule S19).
func (b *planner) properties(given map[string]string) (kafka.Properties, error) {
	p, err := b.session.cfg.Node().Secrets(b.session.ctx, b.job, given)
	if err != nil {
		return nil, err
	}
	p[kafkaconf.Confined], p["engine"] = "true", string(kafka.Columnar)
	return p, nil
}

func offsets(o *simplev1.Offsets) (none kafka.OffsetsInitializer, _ error) {
	switch o.GetMode() {
	case "earliest-offset":
		return kafka.Earliest(), nil
	case "latest-offset":
		return kafka.Latest(), nil
	case "timestamp":
		return kafka.Timestamp(o.GetTimestamp()), nil
	case "group-offsets":
		if o.GetResetStrategy() == "" {
			return kafka.CommittedOffsets(kafka.ResetNone), nil
		}
		return kafka.CommittedOffsets(kafka.OffsetResetStrategy(o.GetResetStrategy())), nil
	case "specific-offsets":
		each := map[kafka.TopicPartition]int64{}
		for _, p := range o.GetOffsets() {
			each[kafka.TopicPartition{Topic: p.GetTopic(), Partition: p.GetPartition()}] = p.GetOffset()
		}
		return kafka.Offsets(each), nil
	}
	return none, fmt.Errorf("the mode of offsets must be earliest-offset, latest-offset, group-offsets, timestamp or specific-offsets, got %.40q", o.GetMode())
}

var guarantees = map[string]sink.DeliveryGuarantee{"": sink.None, "none": sink.None, "at-least-once": sink.AtLeastOnce, "exactly-once": sink.ExactlyOnce}

func (b *planner) kafkaSink(k *simplev1.KafkaSink) (_ *kafka.Sink, err error) {
	guarantee, known := guarantees[k.GetGuarantee()]
	switch {
	case !known:
		return nil, fmt.Errorf("the guarantee must be none, at-least-once or exactly-once, got %.40q", k.GetGuarantee())
	case len(k.GetTopics()) == 0:
		return nil, errors.New("a sink needs a topic")
	}
	properties := k.GetProperties()
	if guarantee != sink.ExactlyOnce { // exactly-once properties go into the log unresolved, and are validated with the submission
		if properties, err = b.properties(properties); err != nil {
			return nil, err
		}
	}
	return kafka.NewSink(k.GetTopics()[0], properties).WithTopics(k.GetTopics()[1:]...).WithDeliveryGuarantee(guarantee), nil
}
