package runner

import (
	"cmp"
	"errors"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// `source` adds step i, which is a source of any kind.
func (b *planner) source(i int, s *simplev1.Step, step rounds.Step) (*stream, error) {
	src, err := b.sourceOf(i, s, step.UID)
	if err != nil {
		return nil, err
	}
	k := s.GetKafkaSource()
	out := b.graph.Source(step, src, rowsOf(hasKeys(s), k.GetWithHeaders(), k.GetWithPositions() || s.GetConnectorSource().GetWithPositions()))
	out.Node.Timed = chain.HasTimeColumn(s)
	w := cmp.Or(k.GetWatermarks(), s.GetGivenSource().GetWatermarks(), s.GetConnectorSource().GetWatermarks(), s.GetProgramSource().GetWatermarks())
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

func (b *planner) sourceOf(i int, s *simplev1.Step, uid string) (source.Source, error) {
	switch kind := s.GetKind().(type) {
	case *simplev1.Step_KafkaSource:
		b.env.Unresolved[uid] = kafka.NewTopicsSource(kind.KafkaSource.GetTopics(), kind.KafkaSource.GetProperties())
		return b.session.cfg.Node().Source(b.session.ctx, b.job, kafkaSourceSpec(kind.KafkaSource))
	case *simplev1.Step_GivenSource:
		return newGiven(kind.GivenSource.GetRecords())
	case *simplev1.Step_ConnectorSource:
		return b.connectorSource(uid, kind.ConnectorSource)
	case *simplev1.Step_ProgramSource:
		return b.programSource(i, uid, kind.ProgramSource)
	}
	return nil, errors.New("the step must be a source")
}

func (b *planner) connectorSource(uid string, c *simplev1.ConnectorSource) (source.Source, error) {
	spec := sourceSpec(c)
	spec.Owner.OperatorUID = uid
	src, err := b.session.cfg.Node().Source(b.session.ctx, b.job, spec)
	if stateful, ok := src.(source.Stateful); ok && c.GetWatermarks() != nil {
		src = ordered{stateful}
	}
	return src, err
}

func sourceSpec(c *simplev1.ConnectorSource) connector.Spec {
	return connector.Spec{Connector: c.GetConnector(), Topics: c.GetPaths(), Properties: c.GetProperties(), RowType: c.GetRowType()}
}

// `ordered` wraps a source for which the program has set watermarks. By setting watermarks, the program promises that the records
// are ordered by time, so the source does not hold event time back.
type ordered struct{ source.Stateful }

// HoldsTime implements source.Stateful.
func (ordered) HoldsTime() bool { return false }

// withTimestamps reports whether a step is a source whose functions get the source's timestamps.
func withTimestamps(s *simplev1.Step) bool {
	return s.GetKafkaSource().GetWithTimestamps() || s.GetConnectorSource().GetWithTimestamps() || s.GetProgramSource().GetWithTimestamps()
}

// moreAtOnce is how many rounds.More values are allocated together, to avoid one allocation for each row.
const moreAtOnce = 128

// rowsOf returns a reader that builds rows with the fields that a source asks for.
func rowsOf(keys, headers, positions bool) rounds.Reader {
	return func() func(*slot.Run, int) row {
		var room []rounds.More
		var topic []byte
		return func(run *slot.Run, i int) (r row) {
			r.Value = run.Value(i)
			if keys {
				r.Key = run.Key(i)
			}
			if !headers && !positions {
				return r
			}
			if len(room) == 0 {
				room = make([]rounds.More, moreAtOnce)
			}
			r.More, room = &room[0], room[1:]
			if headers {
				r.More.Has, r.More.Headers = rounds.HasHeaders, appendHeaders([]byte{}, run.Headers(i))
			}
			if positions {
				at := run.Origin(i)
				if string(topic) != at.Split.GetTopic() {
					topic = []byte(at.Split.GetTopic())
				}
				r.More.Has |= rounds.HasPosition
				r.More.Topic, r.More.Partition, r.More.Offset = topic, int32(at.Split.GetPartition()), at.Offset
			}
			return r
		}
	}
}
