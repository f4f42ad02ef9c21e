//go:build full

package sql

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
)

// Records go from CSV through Avro and Protobuf to JSON, and keep their headers and timestamps.
func TestKafka_WholeRecordsAreRekeyedAndConverted(t *testing.T) {
	t.Parallel()
	k, schemas := kafka.Shared(t), registrytest.Start(t)
	cluster := harness.Processes(t, harness.Options{Size: 1})
	cli := cluster.CommandLine()
	const metadata = "h jsonb OPTIONS (metadata 'headers'), at timestamptz OPTIONS (metadata 'timestamp')"
	const columns = "shop text, customer text, price numeric(9, 2), " + metadata
	topics := map[string]string{}
	table := func(name, columns, options string) string {
		if topics[name] == "" {
			topics[name] = k.Topic(name, 1)
		}
		return fmt.Sprintf("CREATE FOREIGN TABLE %s (%s) SERVER bus OPTIONS (topic '%s', %s);", name, columns, topics[name], options)
	}
	run := func(script string) {
		cli.Must("sql", "--set", "execution.checkpointing.dir="+cluster.CheckpointDir("records"), "-c", fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka
			OPTIONS ("bootstrap.servers" '%s', "scan.bounded.mode" 'latest-offset', "registry.url" '%s'); %s`, k.Bootstrap, schemas.URL, script))
	}
	sales := table("sales", strings.Replace(columns, "shop text", "shop text OPTIONS (metadata 'key')", 1), "format 'csv'")
	at := time.Now().Add(-time.Minute).Truncate(time.Millisecond)
	headers := []kgo.RecordHeader{{Key: "b", Value: []byte{0, 255}}, {Key: "trace", Value: []byte("7")}}
	for _, line := range []string{"ann,1.5", "ann,2"} {
		record := &kgo.Record{Topic: topics["sales"], Key: []byte("north"), Value: []byte(line), Headers: headers, Timestamp: at}
		require.NoError(t, k.Client().ProduceSync(t.Context(), record).FirstErr())
	}
	run(sales + table("avro", columns, "format 'avro-confluent'") + "INSERT INTO avro TABLE sales")
	run(table("avro", metadata, "format 'registry'") + table("proto", columns, "format 'protobuf-confluent'") + "INSERT INTO proto TABLE avro")
	run(table("proto", columns+", trace int OPTIONS (header 'trace'), pirce int", `format 'registry', "date-order" 'DMY'`) +
		table("keyed", columns+", next int OPTIONS (header 'next')", `"key.fields" 'customer'`) +
		"INSERT INTO keyed SELECT shop, customer, price, h, at, trace + 1 FROM proto WHERE pirce IS NULL")

	var got, want []string
	k.Read(topics["keyed"], 1, true).ToEnd(func(r *kgo.Record) {
		got = append(got, fmt.Sprintf("%s %s %q %v", r.Key, r.Value, r.Headers, r.Timestamp.Equal(at)))
	})
	for _, price := range []string{"1.50", "2.00"} {
		want = append(want, `ann {"shop":"north","customer":"ann","price":`+price+`} [{"b" "\x00\xff"} {"trace" "7"} {"next" "8"}] true`)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the records are %s, want %s", got, want)
	}
	if described := cli.Must("describe", "keyed"); !strings.Contains(described, `nothing for the column "pirce"`) {
		t.Errorf("the description does not name the column that the schema lacks:\n%s", described)
	}
}
