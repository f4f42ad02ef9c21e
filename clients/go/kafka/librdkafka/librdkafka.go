// Package librdkafka is the engine of that name for the Kafka source and sink. A program that imports it can
// choose it, with the property engine=librdkafka or HOLDFAST_KAFKA_ENGINE:
//
//	import _ "github.com/holdfast-io/holdfast/clients/go/kafka/librdkafka"
//
// It is confluent-kafka-go, which needs cgo, and reads and writes records. Questions about topics and offsets
// are asked by package kafka, with franz-go.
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

// forwardLogs keeps what librdkafka says out of standard error.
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

// consumerConfig returns what a consumer is given. Its own idea of where to start or what to commit must never take
// effect. There is no consumer without a group; nobody is a member of this one.
func consumerConfig(properties map[string]string) kafka.ConfigMap {
	config := configOf(properties)
	maps.Copy(config, kafka.ConfigMap{
		"group.id": "holdfast", "enable.auto.commit": false, "enable.auto.offset.store": false, "auto.offset.reset": "error", "enable.partition.eof": true,
	})
	if config["fetch.queue.backoff.ms"] == nil {
		config["fetch.queue.backoff.ms"] = "10" // librdkafka's own second lets it fetch only one full queue a second, about 100,000 records
	}
	return config
}

// producerConfig returns what a producer is given.
func producerConfig(properties map[string]string) kafka.ConfigMap {
	config := configOf(properties)
	config["go.delivery.report.fields"] = "none"
	all := func(acks string) bool { return acks == "" || acks == "all" || acks == "-1" }
	if config["enable.idempotence"] == nil && all(properties["acks"]) && all(properties["request.required.acks"]) {
		config["enable.idempotence"] = "true" // which needs acks=all
	}
	return config
}

// brokerError returns the error of an event as package kerr has it, if it is one that a broker has sent.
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
