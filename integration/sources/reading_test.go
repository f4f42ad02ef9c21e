//go:build full

package sources

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

type sale struct {
	AmountCents int64 `json:"amount_cents"`
}

func printSales(r *rig, uid string, sales *holdfast.DataStream[sale]) {
	line := holdfast.MapFunc[sale, string](func(s sale) (string, error) { return fmt.Sprint(uid, " ", s.AmountCents), nil })
	holdfast.Map(sales, uid+"-lines", line).PrintTo(r.out)
}

func TestReading_TopicsAndFilesMatchNamesAndLeaveOutTombstones(t *testing.T) {
	r := newRig(t)
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "in"))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...))
	require.NoError(t, err)
	defer client.Close()
	for _, value := range [][]byte{[]byte(`{"amountCents":1}`), nil, []byte(`null`), []byte(`{"amount_cents":"2"}`), nil} {
		require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "in", Value: value}).FirstErr())
	}
	rowstest.Python(t, `import sys, fastavro
with open(sys.argv[1], "wb") as file:
    schema = {"type": "record", "name": "Sale", "fields": [{"name": "amountCents", "type": "long"}]}
    fastavro.writer(file, schema, [{"amountCents": 1}, {"amountCents": 2}], "deflate")`, r.dir+"/sales.avro")

	topic := kafka.NewSource("in", kafka.Properties{"bootstrap.servers": broker.ListenAddrs()[0]}).
		WithStartingOffsets(kafka.Earliest()).WithBounded(kafka.Latest())
	printSales(r, "program", holdfast.FromSource(r.env, "program", topic, holdfast.JSON[sale]))
	printSales(r, "format", holdfast.FromSource(r.env, "format", topic.WithFormat(format.JSON()), holdfast.FromRow[sale]))
	printSales(r, "avro", holdfast.FromSource(r.env, "avro", filesystem.NewSource(r.dir+"/sales.avro", format.Avro()), holdfast.FromRow[sale]))
	r.finish("program 1", "program 2", "format 1", "format 2", "avro 1", "avro 2")
}
