package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// source adds one of either kind.
func (b *planner) source(s *simplev1.Step, step rounds.Step) (*stream, error) {
	src, read, err := b.sourceOf(s)
	if err != nil {
		return nil, err
	}
	out, w := b.graph.Source(step, src, read), s.GetKafkaSource().GetWatermarks()
	if w == nil {
		w = s.GetGivenSource().GetWatermarks()
	}
	if w == nil {
		return out, nil
	}
	var d durations
	strategy := chain.Watermarks{
		OutOfOrderness: d.of("out_of_orderness_ms", w.GetOutOfOrdernessMs()), Idle: d.of("idle_ms", w.GetIdleMs()), Quiet: d.of("quiet_ms", w.GetQuietMs()),
		Group: w.GetAlignmentGroup(), Drift: d.of("max_drift_ms", w.GetMaxDriftMs()),
	}
	if w.GetNeverQuiet() {
		strategy.Quiet = chain.Never
	}
	return chain.AssignWatermarks(out, strategy, nil), d.err
}

func (b *planner) sourceOf(s *simplev1.Step) (source.Source, rounds.Reader, error) {
	if given := s.GetGivenSource(); given != nil {
		src, err := newGiven(given.GetRecords())
		return src, rowsOf(&simplev1.KafkaSource{WithKeys: true}), err
	}
	k := s.GetKafkaSource()
	if k == nil {
		return nil, nil, errors.New("the step must be a source")
	}
	properties, err := b.properties(k.GetProperties())
	if err != nil {
		return nil, nil, err
	}
	src := kafka.NewTopicsSource(k.GetTopics(), properties)
	if k.GetTopicPattern() != "" {
		if src = kafka.NewTopicPatternSource(k.GetTopicPattern(), properties); len(k.GetTopics()) > 0 {
			return nil, nil, errors.New("a source must have either topics or a pattern, but this one has both")
		}
	}
	if k.GetStart() != nil {
		start, err := offsets(k.GetStart())
		if err != nil {
			return nil, nil, err
		}
		src = src.WithStartingOffsets(start)
	}
	if k.GetStop() != nil {
		stop, err := offsets(k.GetStop())
		if err != nil {
			return nil, nil, err
		}
		src = src.WithBounded(stop)
	}
	return src, rowsOf(k), nil
}

// properties are those with which this node connects for the program (rule S19).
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

// moreAtOnce is for how many rows memory is taken at a time.
const moreAtOnce = 128

// rowsOf makes rows with what a source asks for.
func rowsOf(k *simplev1.KafkaSource) rounds.Reader {
	keys, headers, positions := k.GetWithKeys(), k.GetWithHeaders(), k.GetWithPositions()
	return func() func(*slot.Run, int) row {
		var room []rounds.More
		var topic []byte
		return func(run *slot.Run, i int) (r row) {
			if r.Value = run.Value(i); keys {
				r.Key = run.Key(i)
			}
			if !headers && !positions {
				return r
			}
			if len(room) == 0 {
				room = make([]rounds.More, moreAtOnce)
			}
			r.More, room = &room[0], room[1:]
			record := run.Record(i)
			if headers {
				r.More.Has, r.More.Headers = rounds.HasHeaders, appendHeaders([]byte{}, record.Headers())
			}
			if positions {
				if string(topic) != record.Topic {
					topic = []byte(record.Topic)
				}
				r.More.Has |= rounds.HasPosition
				r.More.Topic, r.More.Partition, r.More.Offset = topic, int32(record.Partition), record.Offset
			}
			return r
		}
	}
}

// runSources runs the sources of a job that the program has submitted itself (rule S18).
func (b *planner) runSources(ctx context.Context) error {
	submitted := b.plan.GetSubmitted()
	err := b.eachStep(func(_ int, s *simplev1.Step, step rounds.Step) error {
		src, read, err := b.sourceOf(s)
		if err != nil {
			return err
		}
		if _, err := src.Spec(); err != nil {
			return err
		}
		if k := s.GetKafkaSource(); k != nil {
			read = edgeRowsOf(k)
		}
		b.graph.ForwardingSource(step.UID, src, read)
		return nil
	})
	if err != nil {
		return err
	}
	return b.env.ExecuteSources(ctx, submitted.GetJobId(), int(submitted.GetSlots()))
}

// edgeRowsOf makes rows whose bytes go on an edge as they are.
func edgeRowsOf(k *simplev1.KafkaSource) rounds.Reader {
	plain := rowsOf(&simplev1.KafkaSource{WithKeys: k.GetWithKeys()})
	if !k.GetWithHeaders() {
		return plain
	}
	return func() func(*slot.Run, int) row {
		read, list := plain(), []byte(nil)
		return func(run *slot.Run, i int) row {
			r := read(run, i)
			list = appendNullable(appendHeaders(list[:0], run.Record(i).Headers()), r.Value)
			return row{Key: r.Key, Value: list}
		}
	}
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
	if guarantee != sink.ExactlyOnce { // whose properties go into the log as they are, and are judged with the submission
		if properties, err = b.properties(properties); err != nil {
			return nil, err
		}
	}
	return kafka.NewSink(k.GetTopics()[0], properties).WithTopics(k.GetTopics()[1:]...).WithDeliveryGuarantee(guarantee), nil
}

func (b *planner) sink(step rounds.Step, k *simplev1.KafkaSink, arguments []chain.Input[row]) error {
	var in *stream
	if len(arguments) == 1 {
		in, _ = arguments[0].(*stream)
	}
	if in == nil {
		return errors.New("a Kafka sink must have exactly one argument, which must not be keyed")
	}
	to, err := b.kafkaSink(k)
	if err == nil {
		b.graph.Sink(step, in, to, serialize)
	}
	return err
}

// serialize makes a record of a row.
func serialize(r row, to *sink.Record) error {
	if r.Value == nil {
		to.Value = nil
	} else {
		to.Value = append(to.Value, r.Value...)
	}
	if to.Key = r.Key; r.More == nil {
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
