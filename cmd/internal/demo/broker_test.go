package demo

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
)

// serveWords returns a topic at once, while its broker may still be starting.
func serveWords(t *testing.T) Topic {
	topic := Topic{Broker: testport.Free(t, 1)[0], Name: "words", Patience: await.Patience()}
	ended := make(chan error, 1)
	go func() { ended <- ServeBroker(t.Context(), topic.Broker, []string{topic.Name}, func(string) {}) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	return topic
}

func TestTopic_ReadsCommittedRecordsInOrder(t *testing.T) {
	topic := serveWords(t)
	require.NoError(t, topic.Write(t.Context(), []string{"kelp", "reef"}))

	client, err := kgo.NewClient(kgo.SeedBrokers(topic.Broker), kgo.DefaultProduceTopic(topic.Name), kgo.TransactionalID("aborted"))
	require.NoError(t, err)
	defer client.Close()
	require.NoError(t, client.BeginTransaction())
	require.NoError(t, client.ProduceSync(t.Context(), kgo.StringRecord("aborted")).FirstErr())
	require.NoError(t, client.EndTransaction(t.Context(), kgo.TryAbort))

	require.NoError(t, topic.Write(t.Context(), []string{"moss", "tide"}))
	var out strings.Builder
	require.NoError(t, topic.Read(t.Context(), 3, &out))
	if want := "kelp\nreef\nmoss\n"; out.String() != want {
		t.Errorf("read %q, want %q", out.String(), want)
	}
}

func TestTopic_ExplainsFailures(t *testing.T) {
	topic := serveWords(t)
	require.NoError(t, topic.Write(t.Context(), []string{"kelp"}))
	unknown := Topic{Broker: topic.Broker, Name: "other", Patience: topic.Patience}
	hasty := Topic{Broker: topic.Broker, Name: topic.Name, Patience: 100 * time.Millisecond}
	absent := Topic{Broker: testport.Free(t, 1)[0], Name: topic.Name, Patience: 100 * time.Millisecond}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for want, err := range map[string]error{
		`write to the topic "other": UNKNOWN_TOPIC`: unknown.Write(t.Context(), []string{"kelp"}),
		"no broker answers at " + absent.Broker:     absent.Write(t.Context(), []string{"kelp"}),
		"address already in use":                    ServeBroker(ended, topic.Broker, []string{"words"}, func(string) {}),
		"must be HOST:PORT":                         ServeBroker(ended, "words", []string{"counts"}, func(string) {}),
		"loopback address":                          ServeBroker(ended, ":0", []string{"words"}, func(string) {}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	await.Until(t, await.Patience(), "a read that finds too few records", func() bool {
		err := hasty.Read(t.Context(), 2, &strings.Builder{})
		return err != nil && strings.Contains(err.Error(), `expected 2 records in the topic "words", but found 1`)
	})
}
