package runner

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// `sink` adds a step that writes to Kafka or to another connector.
func (b *planner) sink(step rounds.Step, s *simplev1.Step, arguments []chain.Input[row]) error {
	var in *stream
	if len(arguments) == 1 {
		in, _ = arguments[0].(*stream)
	}
	if in == nil {
		return errors.New("a sink must have exactly one argument, which must not be keyed")
	}
	if c := s.GetConnectorSink(); c != nil {
		b.graph.Sink(step, in, connectorSink(c, step.UID), func(r row, to *sink.Record) error { return serialize(row{Key: r.Key, Value: r.Value}, to) })
		return nil
	}
	to, encode, err := b.kafkaSink(s.GetKafkaSink())
	if err != nil {
		return err
	}
	if encode == nil {
		b.graph.Sink(step, in, to, serialize)
		return nil
	}
	b.graph.Sink(step, in, to, func(r row, record *sink.Record) error {
		if err := serialize(r, record); err != nil {
			return err
		}
		return encode(record)
	})
	return nil
}

// connectorSink returns the sink of the operator with the given uid. The sink's properties are validated with the submission.
func connectorSink(c *simplev1.ConnectorSink, uid string) sink.Sink {
	s := chain.ConnectorSink{Connector: c.GetConnector(), Target: c.GetTarget(), Properties: c.GetProperties()}
	if traits.OfNamedSink(s.Connector).GetInProgram() {
		s.Target = uid
	}
	return s
}

// letterSink returns the sink for dead letters that a plan or a step names, or nil.
func (b *planner) letterSink(k *simplev1.KafkaSink, c *simplev1.ConnectorSink) (sink.Sink, error) {
	switch {
	case k != nil && c != nil:
		return nil, errors.New("only one of dead_letters and dead_letter_rows may be set")
	case traits.OfNamedSink(c.GetConnector()).GetInProgram():
		return nil, errors.New("dead letters cannot go to a sink of the program; use files, PostgreSQL or Kafka")
	case c != nil:
		return connectorSink(c, ""), nil
	case k == nil:
		return nil, nil
	}
	to, encode, err := b.kafkaSink(k)
	if err == nil && encode != nil {
		err = errors.New("the sink must not have a format, because dead letters keep the bytes that were read")
	}
	if err != nil {
		return nil, fmt.Errorf("dead letters: %w", err)
	}
	return to, nil
}

// serialize converts a row to a sink record.
func serialize(r row, to *sink.Record) error {
	if r.Value == nil {
		to.Value = nil
	} else {
		to.Value = append(to.Value, r.Value...)
	}
	to.Key = r.Key
	if r.More == nil {
		return nil
	}
	if r.Has(rounds.HasTopic) {
		to.Topic = string(r.More.Topic)
	}
	if r.Has(rounds.HasPartition) {
		to.Partition = &r.More.Partition
	}
	if r.Has(rounds.HasTimestamp) && r.More.Timestamp >= 0 {
		to.Timestamp = time.UnixMilli(r.More.Timestamp)
	}
	return eachHeader(r.More.Headers, func(name, value []byte) {
		to.Headers = append(to.Headers, sink.Header{Key: string(name), Value: value})
	})
}
