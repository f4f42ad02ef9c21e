package holdfast

import (
	"log/slog"
	"strings"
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

// ownSink is a sink of the user that embeds a Kafka sink.
type ownSink struct{ *kafka.Sink }

func TestExactlyOnce_IsTheDefault(t *testing.T) {
	const once, none = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE, holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE
	in, out := kafka.NewSource("in", nowhere), kafka.NewSink("out", nowhere)
	latest := kafka.NewSource("in", kafka.Properties{"bootstrap.servers": "127.0.0.1:1", "auto.offset.reset": "latest"})
	forgetful := kafka.NewSource("in", kafka.Properties{"bootstrap.servers": "127.0.0.1:1", "auto.offset.reset": "latest", "enable.auto.commit": "false"})
	const twice = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE
	nothing := func(*StreamExecutionEnvironment) {}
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
		{"no setting", in, out, nothing, 1000, "earliest", once},
		{"disabled, with the same connectors", in, out, (*StreamExecutionEnvironment).DisableCheckpointing, 0, "latest", none},
		{"latest", latest, out, nothing, 1000, "latest", once},
		{"Flink's rules", forgetful, out, nothing, 0, "latest", none},
		{"Flink's rules, and on", forgetful, out, on, 1000, "latest", once},
		{"Flink's rules, and a mode", forgetful, out, func(e *StreamExecutionEnvironment) { e.EnableCheckpointing(time.Minute, AtLeastOnce) }, 60_000, "latest", twice},
		{"a sink of the user", in, ownSink{out}, nothing, 1000, "earliest", twice},
		{"on the nodes", in.OnNodes(), out, on, 1000, "earliest", once},
		{"explicit settings", latest, out.WithDeliveryGuarantee(sink.None), on, 1000, "latest", none},
		{"a source of the user", ownSource{kafka.NewSource("in", nowhere)}, out, nothing, 1000, "earliest", once},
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

func TestExactlyOnce_ForDeadLetters(t *testing.T) {
	const want = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
	for _, action := range []RecordErrorAction{DeadLetter(kafka.NewSink("failed", nowhere)), DeadLetterTopic("failed")} {
		_, operators := copyingJob(t, kafka.NewSource("in", nowhere), kafka.NewSink("out", nowhere), func(e *StreamExecutionEnvironment) { e.OnRecordError(action) })
		if got := operators["in-dead-letters"].GetSink().GetDeliveryGuarantee(); got != want {
			t.Errorf("dead letters have %s, want %s", got, want)
		}
	}
}

func TestExactlyOnce_FromTheConfiguration(t *testing.T) {
	for variable, want := range map[string]holdfastv1.DeliveryGuarantee{
		"HOLDFAST_PIPELINE_EXACTLY_ONCE=false":                holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE,
		"HOLDFAST_EXECUTION_CHECKPOINTING_MODE=AT_LEAST_ONCE": holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE,
		"HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=0":         holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE,
		"HOLDFAST_PIPELINE_FLINK_SEMANTICS=true":              holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE,
	} {
		t.Run(variable, func(t *testing.T) {
			name, value, _ := strings.Cut(variable, "=")
			t.Setenv(name, value)
			_, operators := copyingJob(t, kafka.NewSource("in", nowhere), kafka.NewSink("out", nowhere), func(e *StreamExecutionEnvironment) {
				e.OnRecordError(DeadLetterTopic("failed"))
			})
			for _, uid := range []string{"out", "in-dead-letters"} {
				if got := operators[uid].GetSink().GetDeliveryGuarantee(); got != want {
					t.Errorf("%s has %s, want %s", uid, got, want)
				}
			}
		})
	}
}
