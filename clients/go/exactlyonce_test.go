package holdfast

import (
	"log/slog"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

var nowhere = kafka.Properties{"bootstrap.servers": "127.0.0.1:1"}

// copyingJob returns the specification of a job that copies a source to a sink. `set` is called once the graph is complete.
func copyingJob(t *testing.T, from source.Source, to sink.Sink, set func(*StreamExecutionEnvironment)) (*holdfastv1.JobSpec, map[string]*holdfastv1.Operator) {
	t.Helper()
	env := GetExecutionEnvironment(WithAddresses("127.0.0.1:1"), WithLogger(slog.New(slog.DiscardHandler)))
	values := FromSource(env, "in", from, func(r Record) (string, error) { return string(r.Value), nil })
	SinkTo(values, "out", to, SimpleStringSerializer)
	set(env)
	spec, err := env.job.Spec("copy")
	require.NoError(t, err)
	operators := map[string]*holdfastv1.Operator{}
	for _, o := range spec.GetOperators() {
		operators[o.GetUid()] = o
	}
	return spec, operators
}

// ownSource is a source of the user that embeds a Kafka source.
type ownSource struct{ *kafka.Source }

func TestExactlyOnce_ChangesOnlyDefaults(t *testing.T) {
	const once, none = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE, holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE
	in, out := kafka.NewSource("in", nowhere), kafka.NewSink("out", nowhere)
	latest := kafka.NewSource("in", kafka.Properties{"bootstrap.servers": "127.0.0.1:1", "auto.offset.reset": "latest"})
	on := (*StreamExecutionEnvironment).EnableExactlyOnce
	for _, c := range []struct {
		name      string
		from      source.Source
		to        sink.Sink
		set       func(*StreamExecutionEnvironment)
		interval  uint64
		reset     string
		guarantee holdfastv1.DeliveryGuarantee
	}{
		{"on", in, out, on, 1000, "earliest", once},
		{"off, with the same connectors", in, out, func(*StreamExecutionEnvironment) {}, 0, "latest", none},
		{"on the nodes", in.OnNodes(), out, on, 1000, "earliest", once},
		{"explicit settings", latest, out.WithDeliveryGuarantee(sink.None), on, 1000, "latest", none},
		{"a source of the user", ownSource{in}, out, on, 1000, "latest", once},
		{"an interval", in, out, func(e *StreamExecutionEnvironment) {
			e.EnableCheckpointing(time.Minute)
			e.EnableExactlyOnce()
		}, 60_000, "earliest", once},
	} {
		spec, operators := copyingJob(t, c.from, c.to, c.set)
		interval, reset := spec.GetCheckpoint().GetIntervalMs(), operators["in"].GetSource().GetProperties()["auto.offset.reset"]
		if g := operators["out"].GetSink().GetDeliveryGuarantee(); interval != c.interval || reset != c.reset || g != c.guarantee {
			t.Errorf("%s: got %d ms, %s and %s; want %d ms, %s and %s", c.name, interval, reset, g, c.interval, c.reset, c.guarantee)
		}
	}
}

func TestExactlyOnce_FromTheConfigurationAndForDeadLetters(t *testing.T) {
	t.Setenv("HOLDFAST_PIPELINE_EXACTLY_ONCE", "true")
	const want = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
	for _, action := range []RecordErrorAction{DeadLetter(kafka.NewSink("failed", nowhere)), DeadLetterTopic("failed")} {
		_, operators := copyingJob(t, kafka.NewSource("in", nowhere), kafka.NewSink("out", nowhere), func(e *StreamExecutionEnvironment) { e.OnRecordError(action) })
		if got := operators["in-dead-letters"].GetSink().GetDeliveryGuarantee(); got != want {
			t.Errorf("dead letters have %s, want %s", got, want)
		}
	}
}

func TestDeadLetterTopic_HasTheGuaranteeOfTheSinks(t *testing.T) {
	for guarantee, want := range map[sink.DeliveryGuarantee]holdfastv1.DeliveryGuarantee{
		sink.ExactlyOnce: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE,
		sink.AtLeastOnce: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE,
	} {
		to := kafka.NewSink("out", nowhere).WithDeliveryGuarantee(guarantee)
		_, operators := copyingJob(t, kafka.NewSource("in", nowhere), to, func(e *StreamExecutionEnvironment) {
			e.EnableCheckpointing(time.Second)
			e.OnRecordError(DeadLetterTopic("failed"))
		})
		if got := operators["in-dead-letters"].GetSink().GetDeliveryGuarantee(); got != want {
			t.Errorf("beside a sink with %s, dead letters have %s, want %s", guarantee, got, want)
		}
	}
}
