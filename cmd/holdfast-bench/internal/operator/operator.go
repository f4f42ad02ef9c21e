// Package operator is the job of `holdfast bench publish`: it hands on each record of a
// topic as it is. It says one line on standard output when the first one has come, and
// continues until it is ended.
//
// With -intake it is a turn of `holdfast bench intake` instead: it reads a topic to its end and
// prints what that took. With -count it is one of `holdfast bench count`, and counts a topic by
// key.
package operator

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

// Run returns a process of the operator; args are its flags.
func Run(ctx context.Context, args []string) error {
	set := flag.NewFlagSet("operator", flag.ContinueOnError)
	servers := set.String("bootstrap-servers", "", "Kafka brokers")
	input := set.String("input", "", "topic to read")
	output := set.String("output", "", "topic to write to")
	job := set.String("job", "", "name of the job")
	text := set.String("guarantee", "none", "none, at-least-once or exactly-once")
	exchanges := set.Int("exchanges", 0, "how often records move between two subtasks on their way")
	interval := set.Duration("interval", time.Second, "time between checkpoints")
	directory := set.String("directory", "", "of its checkpoints")
	reader := set.String("intake", "", "only read the input, with "+strings.Join(readers(), ", "))
	records := set.Int64("records", 0, "how many the input of -intake or -count has")
	count := countFlags(set)
	if err := set.Parse(args); err != nil {
		return err
	}
	if *reader != "" {
		return measureIntake(ctx, *reader, *servers, *input, *records)
	}
	if count.peer != "" {
		count.servers, count.topic, count.job, count.directory, count.interval, count.span.to = *servers, *input, *job, *directory, *interval, *records
		return count.run(ctx, quiet())
	}
	guarantee, err := guaranteeOf(*text)
	if err != nil {
		return err
	}
	env := holdfast.GetExecutionEnvironment(holdfast.WithLogger(quiet()))
	env.EnableCheckpointing(*interval)
	env.SetCheckpointStorage(*directory)
	env.SetStateBackend(holdfast.MemoryStateBackend{})
	source := kafka.NewSource(*input, kafka.Properties{"bootstrap.servers": *servers, "auto.offset.reset": "earliest"})
	began := sync.OnceFunc(func() { fmt.Println("{}") })
	read := holdfast.FromSource(env, "input", source, func(r holdfast.Record) (string, error) {
		began()
		return string(r.Value), nil
	})
	for i := range *exchanges {
		keyed := holdfast.KeyBy(read, func(v string) string { return v })
		same := holdfast.FlatMapFunc[string, string](func(v string, out holdfast.Collector[string]) error { out.Collect(v); return nil })
		read = holdfast.FlatMap(keyed, fmt.Sprintf("same-%d", i+1), same).SetParallelism(2)
	}
	to := kafka.NewSink(*output, kafka.Properties{"bootstrap.servers": *servers}).WithDeliveryGuarantee(guarantee)
	holdfast.SinkTo(read, "output", to, holdfast.SimpleStringSerializer)
	return env.Execute(ctx, *job)
}

func guaranteeOf(text string) (sink.DeliveryGuarantee, error) {
	for _, g := range []sink.DeliveryGuarantee{sink.None, sink.AtLeastOnce, sink.ExactlyOnce} {
		if g.String() == text {
			return g, nil
		}
	}
	return 0, fmt.Errorf("no guarantee has the name %s", strconv.Quote(text))
}
