package holdfast

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func between(name string) *kafka.Topic {
	return kafka.NewTopic(name, kafka.Properties{"bootstrap.servers": "k:1", "group.id": "g", "compression.type": "lz4"})
}

func itself(v string) string { return v }

func TestThrough_MakesTwoChains(t *testing.T) {
	for mode, guarantee := range map[CheckpointingMode]holdfastv1.DeliveryGuarantee{
		ExactlyOnce: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE,
		AtLeastOnce: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE,
	} {
		env := GetExecutionEnvironment()
		env.SetParallelism(2)
		env.EnableCheckpointing(time.Second, mode)
		first := Map(KeyBy(numbers(env, "s"), constant), "m", &stateful{names: []string{"a"}})
		Map(KeyBy(Rebalance(first), itself).Through(between("t")), "n", &stateful{names: []string{"b"}}).SetParallelism(3)
		spec, err := env.job.Spec("job")
		require.NoError(t, err)
		var uids []string
		for _, o := range spec.Operators {
			uids = append(uids, o.Uid)
		}
		if want := []string{"s", "m", "m-through-sink", "m-through", "n"}; !reflect.DeepEqual(uids, want) {
			t.Fatalf("the operators are %q", uids)
		}
		written, read, behind := spec.Operators[2], spec.Operators[3], spec.Operators[4]
		if s := written.Sink; s.DeliveryGuarantee != guarantee || s.Topics[0] != "t" || s.Properties["partitioner"] != "murmur2" || s.Properties["group.id"] != "" {
			t.Errorf("the sink is %v", s)
		}
		if written.Parallelism != 2 || written.Inputs[0].Partitioning != holdfastv1.Partitioning_PARTITIONING_FORWARD {
			t.Errorf("what writes is %v", written)
		}
		if read.Parallelism != 3 || read.Source.Properties["isolation.level"] != "read_committed" || behind.Inputs[0].Partitioning != holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED {
			t.Errorf("what reads is %v, with %v behind it", read, behind)
		}
	}
}

// What fails behind a topic is written by the subtasks that read it.
func TestThrough_DeadLettersHaveItsParallelism(t *testing.T) {
	env := GetExecutionEnvironment()
	env.EnableCheckpointing(time.Second)
	env.OnRecordError(DeadLetter(kafka.NewSink("letters", kafka.Properties{"bootstrap.servers": "k:1"})))
	Map(KeyBy(numbers(env, "s").SetParallelism(2), itself).Through(between("t")), "n", &stateful{names: []string{"b"}}).SetParallelism(3)
	spec, err := env.job.Spec("job")
	require.NoError(t, err)
	for _, o := range spec.Operators {
		want := map[string]uint32{"s": 2, "s-through-sink": 2, "s-dead-letters": 2, "s-through": 3, "n": 3, "s-through-dead-letters": 3}[o.Uid]
		if o.Parallelism != want {
			t.Errorf("%s has the parallelism %d, want %d", o.Uid, o.Parallelism, want)
		}
	}
}

func TestThrough_Refusals(t *testing.T) {
	for want, build := range map[string]func(env *StreamExecutionEnvironment){
		"the topic of Through is nil": func(env *StreamExecutionEnvironment) { KeyBy(numbers(env, "s"), itself).Through(nil) },
		"the job has none; enable them (EnableCheckpointing": func(env *StreamExecutionEnvironment) {
			env.DisableCheckpointing()
			KeyBy(numbers(env, "s"), itself).Through(between("t"))
		},
		`the output of operator "m" cannot go through a topic: chan int`: func(env *StreamExecutionEnvironment) {
			made := Map(numbers(env, "s"), "m", MapFunc[string, chan int](func(string) (chan int, error) { return nil, nil }))
			KeyBy(made, func(chan int) string { return "" }).Through(between("t"))
		},
		`the topic "t", which operator "k" uses as well`: func(env *StreamExecutionEnvironment) {
			KeyBy(numbers(env, "s"), itself).Through(between("t"))
			SinkTo(numbers(env, "o"), "k", kafka.NewSink("t", kafka.Properties{"bootstrap.servers": "k:1"}), SimpleStringSerializer)
		},
		`the topic "t", which operator "r" uses as well`: func(env *StreamExecutionEnvironment) {
			KeyBy(numbers(env, "s"), itself).Through(between("t"))
			FromSource(env, "r", kafka.NewTopicPatternSource("t.?", kafka.Properties{"bootstrap.servers": "k:1"}), SimpleStringSchema)
		},
		`the topic "t", which operator "s-through-2-sink" uses as well`: func(env *StreamExecutionEnvironment) {
			s := numbers(env, "s")
			KeyBy(s, itself).Through(between("t"))
			KeyBy(s, itself).Through(between("t"))
		},
	} {
		env := GetExecutionEnvironment()
		env.EnableCheckpointing(time.Second)
		build(env)
		if _, err := env.job.Spec("job"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTopic_TheNodesHavePropertiesOfTheirOwn(t *testing.T) {
	topic := kafka.NewTopic("t", kafka.Properties{"bootstrap.servers": "k:1", "sasl.username": "u", "sasl.password": "x"}).
		WithPublisherProperties(kafka.Properties{"sasl.password": "${env:HOLDFAST_SECRET_K}"})
	s, err := topic.Sink(sink.ExactlyOnce).Spec()
	if err != nil || s.Properties["sasl.password"] != "${env:HOLDFAST_SECRET_K}" || s.Properties["sasl.username"] != "u" {
		t.Errorf("got %v, %v", s.Properties, err)
	}
}

func TestThrough_LendsThePasswordOfItsTopic(t *testing.T) {
	env := GetExecutionEnvironment()
	KeyBy(numbers(env, "s"), itself).Through(kafka.NewTopic("t", kafka.Properties{"bootstrap.servers": "k:1", "sasl.password": "hunter2"}))
	spec, err := env.job.Spec("job")
	require.NoError(t, err)
	lent := ""
	for _, n := range env.job.Nodes {
		if lender, ok := n.SinkConnector().(sink.Lender); ok {
			secrets, err := lender.Secrets(t.Context(), true)
			require.NoError(t, err)
			lent = string(secrets["sasl.password"])
		}
	}
	if lent != "hunter2" || strings.Contains(spec.String(), "hunter2") {
		t.Errorf("the program lends %q, and the job is %v", lent, spec)
	}
}
