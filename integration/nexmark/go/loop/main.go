// Command loop runs one query of the benchmark in a plain loop: it reads Kafka with franz-go, decodes each event with the same
// function as the job, and keeps its state in Go maps. It takes no checkpoints and survives no failure, so it shows how fast a
// Go program with guarantees could be at best.
package main

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/nexmark/go/program"
)

func main() { program.Main(consume) }

func consume(run *program.Run) error {
	newQuery, ok := queries[run.Query]
	if !ok {
		return fmt.Errorf("there is no query %q; README.md of the benchmark lists them", run.Query)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(run.Servers), kgo.ConsumeTopics(run.Topic))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx := context.Background()
	topics, err := kadm.NewClient(client).ListTopics(ctx, run.Topic)
	if err == nil {
		err = topics.Error()
	}
	if err != nil {
		return fmt.Errorf("look up the topic %s: %w", run.Topic, err)
	}
	l := &loop{query: newQuery(run.Emit), newest: make([]int64, len(topics[run.Topic].Partitions))}
	for left := run.Events; left > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for record := range fetches.RecordsAll() {
			left--
			run.Read()
			e, err := holdfast.JSON[event](holdfast.Record{Value: record.Value})
			if err != nil {
				return err
			}
			l.add(int(record.Partition), e)
		}
		l.advance()
	}
	l.finish()
	return nil
}

// outOfOrderness is subtracted from the time of the slowest partition to get the watermark, in milliseconds.
const outOfOrderness = 4000

// loop passes events and watermarks to a query.
type loop struct {
	query query
	// newest has the time of the newest event of each partition.
	newest []int64
}

func (l *loop) add(partition int, e event) {
	l.newest[partition] = max(l.newest[partition], e.Time)
	l.query.add(e)
}

func (l *loop) advance() { l.query.advance(slices.Min(l.newest) - outOfOrderness) }
func (l *loop) finish()  { l.query.advance(math.MaxInt64) }
