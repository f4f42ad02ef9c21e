// Command job runs one query of the benchmark on Holdfast. ../../README.md describes the queries and the arguments.
package main

import (
	"context"
	"fmt"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/nexmark/go/program"
)

func main() { program.Main(execute) }

func execute(run *program.Run) error {
	if query, ok := connectorQueries[run.Query]; ok {
		return executeTwice(run, query)
	}
	query, ok := queries[run.Query]
	if !ok {
		return fmt.Errorf("there is no query %q; README.md of the benchmark lists them", run.Query)
	}
	env := environmentOf(run)
	all := holdfast.FromSource(env, "events", topicOf(run), func(r holdfast.Record) (event, error) {
		run.Read()
		return holdfast.JSON[event](r)
	})
	tally(run, query(input{timed(all), func() events {
		return timed(holdfast.FromSource(env, "persons", boundedTopic(run, run.Topic+"-persons"), holdfast.JSON[event]))
	}}))
	return env.Execute(context.Background(), run.Job)
}

func timed(all events) events {
	times := holdfast.ForBoundedOutOfOrderness[event](4 * time.Second).WithTimestampAssigner(func(e event, _ int64) int64 { return e.Time })
	return holdfast.AssignTimestampsAndWatermarks(all, times)
}

func environmentOf(run *program.Run) *holdfast.StreamExecutionEnvironment {
	env := holdfast.GetExecutionEnvironment()
	env.EnableCheckpointing(time.Second)
	env.EnableIncrementalCheckpoints(true)
	env.SetRestartStrategy(holdfast.NoRestart())
	env.SetStateBackend(holdfast.NamedStateBackend{Name: run.Backend})
	env.SetCheckpointStorage(run.Dir)
	env.SetParallelism(run.Parallelism)
	return env
}

func topicOf(run *program.Run) *kafka.Source { return boundedTopic(run, run.Topic) }

func boundedTopic(run *program.Run, topic string) *kafka.Source {
	return kafka.NewSource(topic, kafka.Properties{"bootstrap.servers": run.Servers}).WithStartingOffsets(kafka.Earliest()).WithBounded(kafka.Latest())
}

// tally adds the numbers to the result of the run.
func tally(run *program.Run, results numbers) {
	holdfast.Filter(results, "tally", holdfast.FilterFunc[int64](func(n int64) (bool, error) {
		run.Emit(n)
		return false, nil
	})).Print()
}
