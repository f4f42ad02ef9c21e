package acceptance

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const brokers = gateway + ":9092"

// startKafka starts Apache Kafka, also at localhost:9092, where the examples look for it.
var startKafka = sync.OnceValue(func() error {
	kafka := []string{source + "/integration/kafka/kafka.sh", "", "--port", "9092", "--dir", filepath.Join(shared, "kafka")}
	kafka[1] = "up"
	_, err := try(append(kafka, "--small", "--set", "listeners=PLAINTEXT://0.0.0.0:9092,CONTROLLER://127.0.0.1:9192",
		"--set", "advertised.listeners=PLAINTEXT://"+brokers, "--set", "auto.create.topics.enable=true", "--set", "num.partitions=4")...)
	kafka[1] = "down"
	atEnd(func() { _, _ = try(append(kafka, "--hard")...) }) // else it ends with the namespace
	return err
})

// counts feeds the checkpoint example as long as a test runs, and is the oracle of its exactly-once output: the counts of each
// word are 1, 2, 3 and so on.
type counts struct {
	input, output string
	// rounds is how often each word has been written.
	rounds atomic.Int64

	mu      sync.Mutex
	counted map[string]int64
	wrong   []string
}

var words = []string{"ash", "birch", "cedar", "elm", "fir", "oak", "pine", "yew"}

func startCounts(t *testing.T, input string) *counts {
	t.Helper()
	check(t, startKafka())
	c := &counts{input: input, output: input + "-counts", counted: map[string]int64{}}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic(c.input), kgo.UnknownTopicRetries(-1),
		kgo.ConsumeTopics(c.output), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	check(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	t.Cleanup(func() {
		cancel()
		client.Close()
		running.Wait()
	})
	running.Go(func() { c.write(ctx, client) })
	running.Go(func() {
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(c.read)
		}
	})
	c.written(t, 1)
	return c
}

// arguments make the example count the words.
func (c *counts) arguments() []string {
	return []string{"-checkpoint-enable", "-key-by", "record", "-bootstrap-servers", brokers, "-topic", c.input, "-auto-offset-reset", "earliest",
		"-output-topic", c.output, "-delivery-guarantee", "exactly-once"}
}

func (c *counts) write(ctx context.Context, client *kgo.Client) {
	for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-tick {
		var round []*kgo.Record
		for _, w := range words {
			round = append(round, kgo.KeyStringRecord(w, w))
		}
		if client.ProduceSync(ctx, round...).FirstErr() != nil {
			return // written says so
		}
		c.rounds.Add(1)
	}
}

func (c *counts) written(t *testing.T, rounds int64) {
	t.Helper()
	until(t, "input", func() error {
		return unless(c.rounds.Load() >= rounds, "Kafka has taken %d rounds of %d", c.rounds.Load(), rounds)
	})
}

var countLine = regexp.MustCompile(`\((\w+),(\d+)\)`)

func (c *counts) read(r *kgo.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := countLine.FindStringSubmatch(string(r.Value))
	if m == nil {
		c.wrong = append(c.wrong, string(r.Value))
		return
	}
	n, _ := strconv.ParseInt(m[2], 10, 64)
	if n != c.counted[m[1]]+1 {
		c.wrong = append(c.wrong, fmt.Sprintf("%s after %d", m[0], c.counted[m[1]]))
	}
	c.counted[m[1]] = n
}

// keepUp waits for the counts of words that are written from now on, and looks at all before them.
func (c *counts) keepUp(t *testing.T, after string) {
	t.Helper()
	want := c.rounds.Load() + 2
	c.written(t, want)
	until(t, "output after "+after, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.wrong) > 0 {
			t.Fatalf("after %s, output is lost or twice there: %q", after, c.wrong[:min(10, len(c.wrong))])
		}
		for _, w := range words {
			if c.counted[w] < want {
				return fmt.Errorf("%s is counted %d times of %d", w, c.counted[w], want)
			}
		}
		return nil
	})
	t.Logf("after %s: each word is counted from 1 to %d, once", after, want)
}

// unless returns an error if something does not hold.
func unless(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, args...)
}
