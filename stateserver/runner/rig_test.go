package runner_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/fakekafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// cluster starts nodes that a loaded machine does not take for dead, and that soon give a broken stream up.
func cluster(t testing.TB, size int, tune ...func(*daemon.Config)) *harness.Cluster {
	return harness.InProcess(t, harness.Options{Size: size, KeepState: time.Hour, Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.SessionTimeout, cfg.ReconnectGrace = 20*time.Second, 50*time.Millisecond
		if size > 1 {
			cfg.Raft.HeartbeatTimeout, cfg.Raft.ElectionTimeout, cfg.Raft.LeaderLease = time.Second, 0, 0
			cfg.StatusInterval = 500 * time.Millisecond
		}
		for _, f := range tune {
			f(cfg)
		}
	}})
}

// long leaves out of quick runs what takes seconds.
func long(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
}

// broker is an embedded Kafka whose topics have two partitions.
type broker struct {
	t       testing.TB
	address string
	client  *kgo.Client
	// `options` are those of readers.
	options []kgo.Opt
}

func newBroker(t testing.TB, topics []string, opts ...kfake.Opt) *broker {
	return startBroker(t, fakekafka.New, topics, opts...)
}

func startBroker(t testing.TB, start func(...kfake.Opt) (*kfake.Cluster, error), topics []string, opts ...kfake.Opt) *broker {
	c, err := start(append(opts, kfake.NumBrokers(1), kfake.SeedTopics(2, topics...))...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	b := &broker{t: t, address: c.ListenAddrs()[0]}
	if b.client, err = kgo.NewClient(kgo.SeedBrokers(b.address)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.client.Close)
	return b
}

// plan puts the broker where a plan has BROKER, and where it has BOUNDED the offsets of all that is there.
func (b *broker) plan(text string) string {
	return strings.NewReplacer(
		"BROKER", fmt.Sprintf(`properties { key: "bootstrap.servers" value: %q }`, b.address),
		"BOUNDED", `start { mode: "earliest-offset" } stop { mode: "latest-offset" }`,
	).Replace(text)
}

func (b *broker) write(records ...*kgo.Record) {
	require.NoError(b.t, b.client.ProduceSync(context.Background(), records...).FirstErr())
}

// words writes n records of so many keys, each with its key as its value, and returns what a counter makes of them.
func (b *broker) words(topic string, n, keys int) (counts []string) {
	var records []*kgo.Record
	for i := range n {
		word := fmt.Appendf(nil, "w%d", i%keys)
		records, counts = append(records, &kgo.Record{Topic: topic, Key: word, Value: word}), append(counts, fmt.Sprintf("%s=%d", word, i/keys+1))
	}
	b.write(records...)
	return counts
}

// read reads committed records until it has at least n.
func (b *broker) read(topic string, n int) (all []*kgo.Record) {
	b.t.Helper()
	k, err := kgo.NewClient(append(b.options, kgo.SeedBrokers(b.address), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(50*time.Millisecond))...)
	require.NoError(b.t, err)
	defer k.Close()
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience())
	defer cancel()
	for len(all) < n {
		all = append(all, k.PollFetches(ctx).Records()...)
		if ctx.Err() != nil {
			b.t.Fatalf("the topic %s has %d records, want %d", topic, len(all), n)
		}
	}
	return all
}

func values(records []*kgo.Record) (all []string) {
	for _, r := range records {
		all = append(all, string(r.Value))
	}
	return all
}

// same compares lines in any order.
func same(t testing.TB, got []string, want ...string) {
	t.Helper()
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if slices.Equal(got, want) {
		return
	}
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	t.Errorf("%d lines, want %d; after %d that agree: %.200q, want %.200q", len(got), len(want), i, got[i:min(i+10, len(got))], want[i:min(i+10, len(want))])
}

func contains(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q does not say %q", text, part)
		}
	}
}

type functions = map[string]func(*record) error

// counter returns the functions of the steps "key" and "counter".
func counter() functions {
	return functions{
		"key":     func(r *record) error { r.emit(0, r.value, string(r.value)); return nil },
		"counter": func(r *record) error { r.emit(0, r.key, fmt.Sprintf("%s=%d", r.key, r.count())); return nil },
	}
}

// counterSteps come after a source.
const counterSteps = `
	steps { uid: "key" inputs { step: 0 } function {} }
	steps { uid: "counter" inputs { step: 1 partitioning: PARTITIONING_BY_KEY key_type: "string" }
		function { states { name: "count" kind: STATE_KIND_VALUE type: "int64" } } }
	steps { uid: "print" inputs { step: 2 } function { sink: true } }`

const interval, parallelism = "execution.checkpointing.interval", "parallelism.default"
