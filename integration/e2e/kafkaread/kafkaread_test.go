//go:build full

package kafkaread_test

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	clientkafka "github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/e2e/kafkaread"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/testseed"
)

var engines = map[string]kafkaread.Open{"columnar": kafkaread.Source(clientkafka.Columnar)}

// topics returns how many are compared, if HOLDFAST_TEST_TOPICS has no other number.
func topics(t *testing.T, usual int) int {
	t.Helper()
	s := os.Getenv("HOLDFAST_TEST_TOPICS")
	if s == "" {
		return usual
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatalf("HOLDFAST_TEST_TOPICS: %v", err)
	}
	return n
}

// brokers are those of a cluster, which compact soon from now on.
func brokers(t *testing.T, k *kafka.Cluster) kafkaread.Brokers {
	t.Helper()
	soon := []kadm.AlterConfig{{Name: "log.cleaner.backoff.ms", Value: new("50")}}
	all, err := kadm.NewClient(k.Client()).AlterBrokerConfigs(t.Context(), soon)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range all {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return kafkaread.Brokers{Servers: strings.Split(k.Bootstrap, ",")}
}

func TestEngines_ReadTheSame(t *testing.T) {
	kafkaread.Compare(t, brokers(t, kafka.Shared(t)), topics(t, 8), testseed.First(), engines)
}
