package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// encodingSink is a Kafka sink with a format that the runner writes itself, because it is not exactly-once. It keeps the schemas that it
// found when the program connected.
type encodingSink struct {
	*kafka.Sink
	session  *session
	topics   []string
	encoders sync.Pool // subtasks share the sink
}

func (b *planner) encodingSink(k *simplev1.KafkaSink) (_ *encodingSink, err error) {
	s, plain := &encodingSink{session: b.session, topics: k.GetTopics()}, proto.CloneOf(k)
	var properties map[string]string
	properties, plain.Properties = messageformat.Split(k.GetProperties())
	if s.Sink, err = b.kafkaSink(plain); err != nil {
		return nil, err
	}
	format, err := messageformat.ForSink(properties, s.topics)
	if err != nil {
		return nil, err
	}
	if format.DeadLetters != "" {
		return nil, errors.New("dead-letter.topic needs the guarantee exactly-once; with other guarantees, rejected rows go to the job's dead letters")
	}
	env, err := b.registry(properties, format.Registry(), format.Register)
	if err != nil {
		return nil, err
	}
	return s, messageformat.AwaitRegistry(b.session.working, b.session.log, func() error {
		schemas, err := format.Fetch(b.session.working, env)
		s.encoders.New = func() any { return schemas.NewEncoder() }
		return err
	})
}

// serialize makes a record of a row. A rejected row is a failed record, but a schema that does not fit ends the program (rule K9).
func (s *encodingSink) serialize(r row, to *sink.Record) error {
	if err := serialize(r, to); err != nil {
		return err
	}
	topic := slices.Index(s.topics, cmp.Or(to.Topic, s.topics[0]))
	if topic < 0 {
		return fmt.Errorf("a sink with a format must declare the topic %.100q", to.Topic)
	}
	e := s.encoders.Get().(*messageformat.Encoder)
	defer s.encoders.Put(e)
	key, value, err := e.Encode(topic, to.Key, to.Value)
	if err != nil && errors.As(err, new(*rows.Mismatch)) {
		s.session.end(ending{endOf(refusal{fmt.Errorf("a row does not fit the schema of the topic %q: %w", s.topics[topic], err)})})
	}
	to.Key = slices.Clone(key)
	if value != nil {
		to.Value = append(to.Value[:0], value...)
	}
	return err
}

// Open implements sink.Sink.
func (s *encodingSink) Open(ctx context.Context, options sink.OpenOptions) (sink.Writer, error) {
	w, err := s.Sink.Open(ctx, options)
	return sessionWriter{w, s.session}, err
}

// sessionWriter confirms nothing once its session has ended, so no checkpoint passes the row that ended it.
type sessionWriter struct {
	sink.Writer
	session *session
}

// Safe implements sink.Writer.
func (w sessionWriter) Safe() (uint64, error) {
	if err := context.Cause(w.session.ctx); err != nil {
		return 0, err
	}
	return w.Writer.Safe()
}
