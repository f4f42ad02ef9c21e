package fetch_test

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/fetch"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/integration/e2e/kafkaread"
	"github.com/holdfast-io/holdfast/internal/testseed"
)

// randomTopics is how many are compared; HOLDFAST_TEST_TOPICS has another number.
const randomTopics = 12

func TestReader_GivesWhatOthersGive(t *testing.T) {
	topics := randomTopics
	if testing.Short() {
		topics /= 3
	}
	if s := os.Getenv("HOLDFAST_TEST_TOPICS"); s != "" {
		var err error
		if topics, err = strconv.Atoi(s); err != nil {
			t.Fatalf("HOLDFAST_TEST_TOPICS: %v", err)
		}
	}
	c, err := kfake.NewCluster(kfake.NumBrokers(3))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	kafkaread.Compare(t, kafkaread.Brokers{Servers: c.ListenAddrs(), Compact: c.Compact}, topics, testseed.First(), map[string]kafkaread.Open{"fetch": open})
}

// open returns a reader with limits of its own each time.
func open(_ context.Context, rng *rand.Rand, servers []string, committed bool, splits []source.Split) (kafkaread.Engine, error) {
	o := fetch.Options{ReadCommitted: committed, PartitionBytes: 1 << (6 + rng.IntN(12)), MaxWait: 20 * time.Millisecond}
	if !committed { // kfake forgets the aborted transactions of an answer that this limit ends
		o.MaxBytes = 1 << (8 + rng.IntN(12))
	}
	k, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.MaxVersions(fetch.MaxVersions()))
	if err != nil {
		return nil, err
	}
	e := &opened{Reader: fetch.NewReader(context.Background(), k, o, slog.New(slog.DiscardHandler)), kafka: k, most: 1 << rng.IntN(12), bytes: 1 << rng.IntN(20)}
	e.Add(splits)
	return e, nil
}

type opened struct {
	*fetch.Reader
	kafka       *kgo.Client
	most, bytes int
}

// Poll implements kafkaread.Engine.
func (e *opened) Poll(ctx context.Context, b *source.Batch) error {
	return e.Reader.Poll(ctx, b, e.most, e.bytes)
}

// Close implements kafkaread.Engine.
func (e *opened) Close() {
	e.Reader.Close()
	e.kafka.Close()
}
