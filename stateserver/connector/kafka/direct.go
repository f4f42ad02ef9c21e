package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	client "github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// OpenDirect implements [connector.Direct].
func (*Sink) OpenDirect(ctx context.Context, spec connector.Spec, o connector.DirectOptions, env *connector.Env) (sink.Sink, connector.Encode, error) {
	format, err := formatOf(spec)
	if err != nil {
		return nil, nil, err
	}
	if err := o.MayUse(placesOf(format)); err != nil {
		return nil, nil, err
	}
	formatProperties, own := messageformat.Split(spec.Properties)
	properties, err := clientProperties(own, env)
	if err != nil {
		return nil, nil, err
	}
	to := client.NewSink(spec.Topics[0], properties).WithTopics(spec.Topics[1:]...).WithDeliveryGuarantee(o.Guarantee).WithDialer(nodeDialer(env, own, properties))
	if format == nil {
		return to, nil, nil
	}
	if format.DeadLetters != "" {
		return nil, nil, errors.New("dead-letter.topic needs the guarantee exactly-once; with other guarantees, rejected rows go to the job's dead letters")
	}
	if _, err := env.Secrets.Resolve(formatProperties); err != nil { // the node lacks a secret
		return nil, nil, err
	}
	e := &recordEncoder{topics: spec.Topics, stop: o.Stop}
	err = messageformat.AwaitRegistry(ctx, o.Log, func() error {
		schemas, err := format.Fetch(ctx, env.Registry())
		e.encoders.New = func() any { return schemas.NewEncoder() }
		return err
	})
	return to, e.encode, err
}

// recordEncoder encodes single records, with the schemas that were found when the sink was opened.
type recordEncoder struct {
	topics   []string
	stop     func(error)
	encoders sync.Pool // subtasks share the sink
}

// encode implements [connector.Encode]. A rejected row is a failed record, but a schema that does not fit stops the job (rule K9).
func (r *recordEncoder) encode(record *sink.Record) error {
	topic := slices.Index(r.topics, cmp.Or(record.Topic, r.topics[0]))
	if topic < 0 {
		return fmt.Errorf("a sink with a format must declare the topic %.100q", record.Topic)
	}
	e := r.encoders.Get().(*messageformat.Encoder)
	defer r.encoders.Put(e)
	key, value, err := e.Encode(topic, record.Key, record.Value)
	if err != nil && errors.As(err, new(*rows.Mismatch)) {
		r.stop(fmt.Errorf("a row does not fit the schema of the topic %q: %w", r.topics[topic], err))
	}
	record.Key = slices.Clone(key)
	if value != nil {
		record.Value = append(record.Value[:0], value...)
	}
	return err
}
