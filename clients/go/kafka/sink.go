package kafka

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// Sink writes records to topics.
type Sink struct {
	topics     []string // the first is the default for records that name no topic
	properties Properties
	guarantee  sink.DeliveryGuarantee
	chosen     bool // set if the program has chosen the guarantee
	sizes      *learnedSizes
	weak       *sync.Once // logs once that the program's acks setting is overridden
	token      TokenFunc  // nil if the properties say where tokens come from
	dial       DialFunc   // nil for the engine's own dialer
}

// NewSink returns a sink that writes to the given topic, unless a record names another topic. The default guarantee is the job's:
// sink.ExactlyOnce, unless its checkpoints are off or at-least-once. Execute reports invalid properties.
//
// The properties are librdkafka's producer properties, whichever [Engine] is used. Two defaults follow Kafka's Java client
// instead: enable.idempotence is true if acks allows it, so that retries neither reorder nor duplicate records, and partitioner is
// murmur2_random, unless the job has already written with a different partitioner.
//
// With sink.ExactlyOnce, the nodes write instead of the program, and the properties configure the nodes' producer. The program lends
// them its passwords, tokens and credential files, which are never stored. A property may also name a secret of the nodes, as
// ${env:HOLDFAST_SECRET_NAME} or ${file:PATH}.
func NewSink(topic string, properties Properties) *Sink {
	return &Sink{topics: []string{topic}, properties: maps.Clone(properties), weak: new(sync.Once), sizes: &learnedSizes{by: map[string]int32{}}}
}

// WithDeliveryGuarantee returns a copy of the sink with the given delivery guarantee.
func (s *Sink) WithDeliveryGuarantee(g sink.DeliveryGuarantee) *Sink {
	c := *s
	c.guarantee, c.chosen = g, true
	return &c
}

// FollowsJob reports whether the sink has the guarantee of its job, because the program has chosen none.
func (s *Sink) FollowsJob() bool { return !s.chosen }

// ForJob returns the sink with the guarantee of its job, unless the program has chosen one. The job calls ForJob.
func (s *Sink) ForJob(g sink.DeliveryGuarantee) sink.Sink {
	c := *s
	if !s.chosen {
		c.guarantee = g
	}
	return &c
}

// WithTopics returns a copy of the sink whose records may also name the given topics. Only sink.ExactlyOnce requires this, because
// the nodes must know the topics in advance.
func (s *Sink) WithTopics(topics ...string) *Sink {
	c := *s
	c.topics = slices.Concat(s.topics, topics)
	return &c
}

// topic returns the default topic, for records that name none.
func (s *Sink) topic() string { return s.topics[0] }

// shownOfSink lists the sink properties that appear in the job's specification. They distinguish one job from another and contain
// no secrets.
var shownOfSink = []string{"bootstrap.servers", "compression.type", "partitioner"}

// Spec implements sink.Sink.
func (s *Sink) Spec() (sink.Spec, error) {
	if slices.Contains(s.topics, "") || s.properties["bootstrap.servers"] == "" {
		return sink.Spec{}, fmt.Errorf("%w: a topic and bootstrap.servers are needed", sink.ErrPermanent)
	}
	if s.properties["transactional.id"] != "" {
		return sink.Spec{}, fmt.Errorf("%w: transactional.id must not be set; the guarantee exactly-once manages its own transactions", sink.ErrPermanent)
	}
	if s.guarantee == sink.ExactlyOnce {
		return s.publishedSpec()
	}
	if s.properties["format"] != "" {
		return sink.Spec{}, fmt.Errorf("%w: a format needs the guarantee exactly-once, because the nodes encode the rows; got %s", sink.ErrPermanent, s.guarantee)
	}
	if s.properties["delivery.report.only.error"] == "true" {
		return sink.Spec{}, fmt.Errorf("%w: delivery.report.only.error is true, but the sink needs all delivery reports to know what has been written; leave it out", sink.ErrPermanent)
	}
	for _, name := range acksProperties {
		if v := s.properties[name]; v == "0" && s.guarantee != sink.None {
			return sink.Spec{}, fmt.Errorf("%w: %s is 0, but the guarantee %s needs the broker's acknowledgement; leave it out, or set it to all", sink.ErrPermanent, name, s.guarantee)
		}
	}
	if err := s.checkProducer(); err != nil {
		return sink.Spec{}, err
	}
	return sink.Spec{Connector: "kafka", Topics: s.topics, Guarantee: s.guarantee, Properties: s.properties.only(shownOfSink)}, nil
}

// Open implements sink.Sink.
func (s *Sink) Open(_ context.Context, options sink.OpenOptions) (sink.Writer, error) {
	if s.guarantee == sink.ExactlyOnce {
		return nil, fmt.Errorf("%w: an exactly-once sink has no writer in the program, because the nodes write its records", sink.ErrPermanent)
	}
	if weak := s.weakAcks(); len(weak) > 0 {
		s.weak.Do(func() {
			options.Logger.Warn("the sink uses acks=all instead of acks=1, because at-least-once must not lose records when the broker that confirmed them fails",
				"topic", s.topic(), "properties", weak)
		})
	}
	s = s.asTold(options.Properties)
	return choose(s.properties, kafkaconf.IgnoredByProducer(s.properties), sink.ErrPermanent, options.Logger,
		func() (sink.Writer, error) { return openColumnar(s, options) },
		func() (sink.Writer, error) { return s.openLibrdkafka(options) })
}

// acksProperties lists the aliases of the property acks.
var acksProperties = []string{"acks", "request.required.acks"}

// asTold returns a copy of the sink with the settings that the job imposes. The copy uses the partitioner in the job's
// specification, and waits for all replicas if confirmed records must never be lost.
func (s *Sink) asTold(specified map[string]string) *Sink {
	c := *s
	c.properties = maps.Clone(s.properties)
	c.properties["partitioner"] = cmp.Or(s.properties["partitioner"], specified["partitioner"], kafkaconf.LibrdkafkaPartitioner)
	for _, name := range s.weakAcks() {
		delete(c.properties, name)
	}
	return &c
}

// weakAcks returns the names of the properties whose values let a broker confirm records before they are replicated. If that broker
// fails, records of a completed checkpoint could be lost.
func (s *Sink) weakAcks() (names []string) {
	for _, name := range acksProperties {
		if s.guarantee == sink.AtLeastOnce && s.properties[name] == "1" {
			names = append(names, name)
		}
	}
	return names
}

// checkProducer validates the properties for the engine that will write.
func (s *Sink) checkProducer() error {
	s = s.asTold(nil)
	type nothing struct{}
	_, err := choose(s.properties, kafkaconf.IgnoredByProducer(s.properties), sink.ErrPermanent, slog.New(slog.DiscardHandler),
		func() (nothing, error) {
			k, _, err := newProducer(s)
			if err == nil {
				k.Close()
			}
			return nothing{}, err
		},
		func() (nothing, error) { return nothing{}, s.checkLibrdkafka() })
	return err
}

// notWritten returns the error for a record that can never be written to a topic. An empty topic means the sink's default topic.
func (s *Sink) notWritten(topic string, err error) error {
	return fmt.Errorf("a record for topic %q on %s was not written: %w", cmp.Or(topic, s.topic()), s.properties["bootstrap.servers"], withoutSecrets(err, s.properties))
}

// noAnswer logs that the sink is waiting for the brokers.
func (s *Sink) noAnswer(log *slog.Logger, err error) {
	log.Warn("Kafka does not answer the producer", "topic", s.topic(), "bootstrap.servers", s.properties["bootstrap.servers"],
		"error", redact(err.Error(), s.properties))
}
