// Package librdkafka provides the librdkafka engine for the Kafka source and sink. A program that imports it can select it with the
// property engine=librdkafka or with HOLDFAST_KAFKA_ENGINE:
//
//	import _ "github.com/holdfast-io/holdfast/clients/go/kafka/librdkafka"
//
// The engine uses confluent-kafka-go, which needs cgo, to read and write records. Package kafka still requests topic metadata and
// offsets through franz-go.
package librdkafka

import (
	"errors"
	"fmt"
	"maps"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/engine"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

func init() { engine.Librdkafka = librdkafka{} }

// librdkafka implements engine.Engine.
type librdkafka struct{}

// Reader implements engine.Engine.
func (librdkafka) Reader(o engine.ClientOptions) (engine.Reader, error) {
	config, logs := consumerConfig(o.Properties), make(chan kafka.LogEvent, 64)
	config["go.logs.channel.enable"], config["go.logs.channel"] = true, logs
	c, err := kafka.NewConsumer(&config)
	if err != nil {
		return nil, err
	}
	if err := c.Assign(nil); err != nil { // others are only added
		return nil, errors.Join(err, c.Close())
	}
	r := newReader(c, o)
	go forwardLogs(logs, r.closed, o.Log)
	return r, nil
}

// Writer implements engine.Engine.
func (librdkafka) Writer(o engine.WriterOptions) (sink.Writer, error) {
	config, logs := producerConfig(o.Properties), make(chan kafka.LogEvent, 64)
	config["go.logs.channel.enable"], config["go.logs.channel"] = true, logs
	p, err := kafka.NewProducer(&config)
	if err != nil {
		return nil, err
	}
	w := newWriter(p, o)
	go forwardLogs(logs, w.done, o.Log)
	go w.send()
	go w.reports()
	return w, nil
}

// forwardLogs sends librdkafka's log lines to the job's logger instead of standard error.
func forwardLogs(logs <-chan kafka.LogEvent, done <-chan struct{}, log func(text string, args ...any)) {
	for {
		select {
		case e := <-logs:
			log(e.Message, "librdkafka", e.Name, "tag", e.Tag)
		case <-done:
			return
		}
	}
}

func configOf(properties map[string]string) kafka.ConfigMap {
	config := kafka.ConfigMap{}
	for name, value := range properties {
		config[name] = value
	}
	return config
}

// consumerConfig returns the configuration of a consumer. The consumer must never choose start offsets or commit by itself.
// librdkafka requires a group id, but the consumer never joins that group.
func consumerConfig(properties map[string]string) kafka.ConfigMap {
	config := configOf(properties)
	maps.Copy(config, kafka.ConfigMap{
		"group.id": "holdfast", "enable.auto.commit": false, "enable.auto.offset.store": false, "auto.offset.reset": "error", "enable.partition.eof": true,
	})
	if config["check.crcs"] == nil {
		config["check.crcs"] = true // by default, librdkafka passes on damaged records
	}
	if config["fetch.queue.backoff.ms"] == nil {
		config["fetch.queue.backoff.ms"] = "10" // the default of one second allows only one full queue, about 100,000 records, per second
	}
	return config
}

// producerConfig returns the configuration of a producer.
func producerConfig(properties map[string]string) kafka.ConfigMap {
	config := configOf(properties)
	config["go.delivery.report.fields"] = "none"
	all := func(acks string) bool { return acks == "" || acks == "all" || acks == "-1" }
	if config["enable.idempotence"] == nil && all(properties["acks"]) && all(properties["request.required.acks"]) {
		config["enable.idempotence"] = "true" // which needs acks=all
	}
	return config
}

// brokerError converts an event's error to the equivalent error in package kerr, if the error came from a broker.
func brokerError(e kafka.Error) error {
	code := e.Code()
	switch {
	case e.IsFatal():
		return fmt.Errorf("%w: %w", engine.ErrFatal, e)
	case code == kafka.ErrAutoOffsetReset:
		code = kafka.ErrOffsetOutOfRange
	case code == kafka.ErrUnknownTopic, code == kafka.ErrUnknownPartition:
		code = kafka.ErrUnknownTopicOrPart
	case code == kafka.ErrAuthentication:
		code = kafka.ErrSaslAuthenticationFailed
	}
	if code <= 0 {
		return e // of librdkafka itself
	}
	return fmt.Errorf("%w: %s", kerr.ErrorForCode(int16(code)), e.String())
}
