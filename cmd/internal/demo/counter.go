package demo

import (
	"context"
	"fmt"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
)

// Count is the demo's worker. It counts the words of its topic until ctx ends, as clients/go/examples/checkpoint does.
func Count(ctx context.Context, brokers []string) error {
	env := holdfast.GetExecutionEnvironment()
	env.EnableCheckpointing(time.Second)
	words := holdfast.FromSource(env, "kafka-source", &wordSource{brokers}, holdfast.SimpleStringSchema)
	keyed := holdfast.KeyBy(words, func(word string) string { return word })
	holdfast.FlatMap(keyed, stateUID, &wordCounter{}).Print()
	return env.Execute(ctx, jobName)
}

// wordCounter prints each word with its count.
type wordCounter struct{ count *holdfast.ValueState[int64] }

// Open implements holdfast.RichFunction.
func (c *wordCounter) Open(ctx holdfast.RuntimeContext) (err error) {
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: stateName})
	return err
}

// FlatMap implements holdfast.FlatMapFunction.
func (c *wordCounter) FlatMap(word string, out holdfast.Collector[string]) error {
	n, err := c.count.Value()
	if err != nil {
		return err
	}
	out.Collect(fmt.Sprintf("%s: (%s,%d)", time.Now().Format("2006-01-02T15:04:05.000"), word, n+1))
	return c.count.Update(n + 1)
}
