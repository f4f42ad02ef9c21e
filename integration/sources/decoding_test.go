//go:build full

package sources

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/kafka/decoding"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

// avroOrders returns a topic that Confluent's serializer has written, with one record that is not Avro.
func avroOrders(t *testing.T, registry string) *kafka.Source {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "in"))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...))
	require.NoError(t, err)
	defer client.Close()
	for _, line := range rowstest.Python(t, `import sys
from confluent_kafka.schema_registry import SchemaRegistryClient, avro
from confluent_kafka.serialization import SerializationContext
write = avro.AvroSerializer(SchemaRegistryClient({"url": sys.argv[1]}),
    '{"type":"record","name":"Order","fields":[{"name":"customer","type":"string"},{"name":"at","type":"long"}]}')
print(b"plain text".hex())
for at in 100, 900, 1100: print(write({"customer": "ann", "at": at}, SerializationContext("in", "value")).hex())`, registry) {
		value, err := hex.DecodeString(strings.TrimSpace(line))
		require.NoError(t, err)
		require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "in", Value: value}).FirstErr())
	}
	return kafka.NewTopicsSource([]string{"in"}, kafka.Properties{"bootstrap.servers": broker.ListenAddrs()[0]}).
		WithStartingOffsets(kafka.Earliest()).WithBounded(kafka.Latest())
}

func TestDecoding_InTheProgramAsOnTheNodes(t *testing.T) {
	registry := registrytest.Start(t)
	topic, f := avroOrders(t, registry.URL), format.Registry(registry.URL).With("event-time", "at")
	for name, src := range map[string]source.Source{"nodes": topic.WithFormat(f), "program": decoding.NewSource(topic, f)} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.env.OnRecordError(holdfast.Skip())
			r.perSecond(holdfast.FromSource(r.env, "in", src, holdfast.FromRow[order]))
			r.finish("ann 0 2", "ann 1000 1")
			d := r.cluster.MustDescribe(job)
			if shown := d.Spec.Operators[0].Source.Properties["format"]; d.Summary.Skipped != 1 || shown != "registry" {
				t.Errorf("%d records were skipped, and the source shows the format %q", d.Summary.Skipped, shown)
			}
		})
	}
}

func TestDecoding_LogsInWithTheProgramsSecret(t *testing.T) {
	r, registry := newRig(t), registrytest.Start(t)
	topic, token := avroOrders(t, registry.URL), filepath.Join(t.TempDir(), "token")
	registry.Require("Bearer sesame")
	require.NoError(t, os.WriteFile(token, []byte("sesame\n"), 0o600))
	f := format.Registry(registry.URL).With("event-time", "at").With("registry.token", "${file:"+token+"}")
	r.env.OnRecordError(holdfast.Skip())
	r.perSecond(holdfast.FromSource(r.env, "in", decoding.NewSource(topic, f), holdfast.FromRow[order]))
	r.finish("ann 0 2", "ann 1000 1")

	for want, src := range map[string]source.Source{
		"NO_SUCH_TOKEN is not set": decoding.NewSource(topic, f.With("registry.token", "${env:NO_SUCH_TOKEN}")),
		"neither OnNodes":          decoding.NewSource(topic.OnNodes(), f),
		"csv":                      decoding.NewSource(topic, format.CSV()),
	} {
		r.newProgram()
		r.perSecond(holdfast.FromSource(r.env, "in", src, holdfast.FromRow[order]))
		r.refused(want)
	}
}
