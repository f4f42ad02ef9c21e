//go:build full

package sources

import (
	"context"
	"encoding/hex"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/fakekafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

func TestFormats_FromDebeziumToAvroThatConfluentReads(t *testing.T) {
	r, registry := newRig(t), registrytest.Start(t)
	broker, err := fakekafka.New(kfake.NumBrokers(1), kfake.SeedTopics(1, "in", "out"))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	require.NoError(t, err)
	defer client.Close()
	for _, value := range [][]byte{[]byte(`{"op":"t"}`), []byte(`{"op":"c","after":{"customer":"ann","at":7},"ts_ms":5}`), nil} {
		require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "in", Key: []byte(`{"customer":"ann"}`), Value: value}).FirstErr())
	}

	properties := kafka.Properties{"bootstrap.servers": broker.ListenAddrs()[0]}
	in := kafka.NewTopicsSource([]string{"in"}, properties).WithStartingOffsets(kafka.Earliest()).WithBounded(kafka.Latest()).
		WithFormat(format.Debezium(format.JSON()))
	out := kafka.NewSink("out", properties).WithFormat(format.Registry(registry.URL).With("registry.auto-register", "true").
		With("registry.schema", `{"type":"record","name":"Order","fields":[{"name":"customer","type":"string"},{"name":"at","type":"long"}]}`))
	r.env.EnableCheckpointing(50 * time.Millisecond)
	r.env.OnRecordError(holdfast.Skip())
	after := holdfast.MapFunc[holdfast.Change[order], order](func(c holdfast.Change[order]) (order, error) { return *c.After, nil })
	holdfast.SinkTo(holdfast.Map(holdfast.FromSource(r.env, "in", in, holdfast.FromRow[holdfast.Change[order]]), "after", after), "out", out, holdfast.ToRow[order])
	r.finish()

	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience())
	defer cancel()
	args := []string{registry.URL}
	for len(args) == 1 && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { args = append(args, hex.EncodeToString(r.Value)) })
	}
	rowstest.Equal(t, "the topic", rowstest.Python(t, `import sys, rowstest
from confluent_kafka.schema_registry import SchemaRegistryClient, avro
read = avro.AvroDeserializer(SchemaRegistryClient({"url": sys.argv[1]}))
rowstest.show(read(bytes.fromhex(message)) for message in sys.argv[2:])`, args...), []string{`{"customer":"ann","at":7}`})
	if n := r.cluster.MustDescribe(job).Summary.Skipped; n != 1 {
		t.Errorf("%d records were skipped, want only the truncation", n)
	}
}
