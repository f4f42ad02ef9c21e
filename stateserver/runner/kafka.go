package runner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// kafkaConnector is the connector that the protocol's messages KafkaSource and KafkaSink stand for.
const kafkaConnector = "kafka"

// kafkaSourceSpec translates a KafkaSource into the specification that the connector takes.
func kafkaSourceSpec(k *simplev1.KafkaSource) connector.Spec {
	properties := map[string]string{}
	maps.Copy(properties, k.GetProperties())
	if k.GetTopicPattern() != "" {
		properties["topic-pattern"] = k.GetTopicPattern()
	}
	writeOffsets(properties, "scan.startup", k.GetStart())
	writeOffsets(properties, "scan.bounded", k.GetStop())
	return connector.Spec{Connector: kafkaConnector, Topics: k.GetTopics(), Properties: properties}
}

// writeOffsets adds the properties that describe o, which may be nil.
func writeOffsets(properties map[string]string, prefix string, o *simplev1.Offsets) {
	if o == nil {
		return
	}
	properties[prefix+".mode"] = o.GetMode()
	switch o.GetMode() {
	case "timestamp":
		properties[prefix+".timestamp-millis"] = strconv.FormatInt(o.GetTimestamp(), 10)
	case "group-offsets":
		properties[prefix+".reset-strategy"] = o.GetResetStrategy()
	case "specific-offsets":
		var list []string
		for _, p := range o.GetOffsets() {
			list = append(list, fmt.Sprintf("topic:%s,partition:%d,offset:%d", p.GetTopic(), p.GetPartition(), p.GetOffset()))
		}
		properties[prefix+".specific-offsets"] = strings.Join(list, ";")
	}
}

var guarantees = map[string]sink.DeliveryGuarantee{"": sink.None, "none": sink.None, "at-least-once": sink.AtLeastOnce, "exactly-once": sink.ExactlyOnce}

// kafkaSink returns the sink that k describes, and the function that applies the sink's format. That function is nil if the sink
// has no format, or if the publisher applies the format.
func (b *planner) kafkaSink(k *simplev1.KafkaSink) (sink.Sink, connector.Encode, error) {
	guarantee, known := guarantees[k.GetGuarantee()]
	switch {
	case !known:
		return nil, nil, fmt.Errorf("the guarantee must be none, at-least-once or exactly-once, got %.40q", k.GetGuarantee())
	case len(k.GetTopics()) == 0:
		return nil, nil, errors.New("a sink needs a topic")
	case k.GetGuarantee() != "":
		return b.openKafkaSink(k, guarantee)
	}
	s := &followingSink{open: func(g sink.DeliveryGuarantee) (sink.Sink, connector.Encode, error) { return b.openKafkaSink(k, g) }}
	s.Sink, _, _ = s.open(sink.ExactlyOnce) // which never fails
	if k.GetProperties()["format"] == "" {
		return s, nil, nil
	}
	return s, s.applyFormat, nil
}

// followingSink is a Kafka sink without a guarantee of its own. It is opened when the job's guarantee is known, because the node resolves
// the secrets of a sink that it does not publish at once.
type followingSink struct {
	sink.Sink
	open   func(sink.DeliveryGuarantee) (sink.Sink, connector.Encode, error)
	opened bool
	encode connector.Encode
	err    error
}

// FollowsJob tells the engine to call ForJob.
func (*followingSink) FollowsJob() bool { return true }

// ForJob opens the sink with the job's guarantee, once.
func (s *followingSink) ForJob(g sink.DeliveryGuarantee) sink.Sink {
	if !s.opened {
		s.opened = true
		s.Sink, s.encode, s.err = s.open(g)
	}
	return s
}

// Spec implements sink.Sink.
func (s *followingSink) Spec() (sink.Spec, error) {
	if s.err != nil {
		return sink.Spec{}, s.err
	}
	return s.Sink.Spec()
}

// Secrets implements sink.Lender.
func (s *followingSink) Secrets(ctx context.Context, mayReadFiles bool) (map[string][]byte, error) {
	if lender, ok := s.Sink.(sink.Lender); ok {
		return lender.Secrets(ctx, mayReadFiles)
	}
	return nil, nil
}

// applyFormat encodes a record, unless the publisher does.
func (s *followingSink) applyFormat(r *sink.Record) error {
	if s.encode == nil {
		return nil
	}
	return s.encode(r)
}

// openKafkaSink is like kafkaSink, for a known guarantee.
func (b *planner) openKafkaSink(k *simplev1.KafkaSink, guarantee sink.DeliveryGuarantee) (sink.Sink, connector.Encode, error) {
	topics := k.GetTopics()
	if guarantee == sink.ExactlyOnce { // the properties are validated with the submission
		return kafka.NewSink(topics[0], k.GetProperties()).WithTopics(topics[1:]...).WithDeliveryGuarantee(guarantee), nil, nil
	}
	session := b.session
	node := session.cfg.Node()
	spec := connector.Spec{Connector: kafkaConnector, Topics: topics, Properties: k.GetProperties()}
	if running := session.cfg.RunningSink; running != nil {
		spec.Properties = running(b.job, b.plan.GetRelease(), spec)
	}
	to, encode, err := node.Connectors().OpenDirect(session.working, spec, connector.DirectOptions{
		Guarantee: guarantee,
		Log:       session.log,
		MayUse: func(places []connector.Place) error {
			return node.MayUse(session.ctx, b.job, spec.Properties, places...)
		},
		Stop: func(err error) { session.end(ending{endOf(refusal{err})}) },
	})
	if encode != nil {
		to = sessionSink{to, session}
	}
	return to, encode, err
}

// sessionSink is a sink whose format may end the session.
type sessionSink struct {
	sink.Sink
	session *session
}

// Open implements sink.Sink.
func (s sessionSink) Open(ctx context.Context, options sink.OpenOptions) (sink.Writer, error) {
	w, err := s.Sink.Open(ctx, options)
	return sessionWriter{w, s.session}, err
}

// sessionWriter is a sink writer that confirms no writes once its session has ended. As a result, no checkpoint can include the row
// that ended the session.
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
