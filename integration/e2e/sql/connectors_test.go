//go:build full

package sql

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
)

func produce(t *testing.T, k *kafka.Cluster, topic string, values ...string) {
	t.Helper()
	for _, v := range values {
		require.NoError(t, k.Client().ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(v)}).FirstErr())
	}
}

func TestKafka_TopicsAreSourcesAndSinks(t *testing.T) {
	t.Parallel()
	k := kafka.Shared(t)
	r := newRigWith(t, harness.Options{Size: 1})
	r.db.Query(t, sales)
	clicks, rare, doubled, changes := k.Topic("clicks", 2), k.Topic("rare", 2), k.Topic("doubled", 1), k.Topic("changes", 1)
	declared := fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');
		CREATE FOREIGN TABLE clicks (sale_id int) SERVER bus OPTIONS (topic '%s');
		CREATE FOREIGN TABLE rare (shop int PRIMARY KEY, n bigint) SERVER bus OPTIONS (topic '%s');
		CREATE FOREIGN TABLE doubled (n int) SERVER bus OPTIONS (topic '%s');
		CREATE FOREIGN TABLE shops (id int PRIMARY KEY, name text) SERVER bus OPTIONS (topic '%s', format 'debezium-json');
		`, k.Bootstrap, clicks, rare, doubled, changes)
	first := declared + `INSERT INTO rare SELECT shop, count(*) FROM clicks JOIN lookup(sales) ON id = sale_id GROUP BY 1 HAVING count(*) < 3;
		INSERT INTO doubled SELECT 2 * sale_id FROM clicks`
	r.refuses("secret", r.command("first", strings.Replace(first, "OPTIONS (", `OPTIONS ("sasl.password" 'plain', `, 1))...)
	produce(t, k, clicks, `{"saleId":1}`, `{"saleId":2}`, `{"saleId":3}`)
	produce(t, k, changes, `{"op":"c","after":{"id":1,"name":"old"}}`, `{"op":"u","after":{"id":1,"name":"new"}}`)
	r.submit("first", first)
	r.submit("second", declared+`CREATE MATERIALIZED VIEW seen AS
		SELECT coalesce(name, '?') AS name, n FROM rare LEFT JOIN shops ON id = shop UNION ALL SELECT 'sum', sum(n) FROM doubled`)
	r.await("the first clicks", equal("SELECT name, n FROM seen", "VALUES ('new', 2), ('?', 1), ('sum', 12)"))

	r.cluster.Restart(0)
	produce(t, k, clicks, `{"saleId":"one"}`, `{"saleId":1}`)
	r.awaitDescribed("first", "SUSPENDED")
	r.awaitDescribed("first", "sale_id")
	r.submit("first", `SET "execution.record-errors.action" = 'skip'; `+first)
	r.await("a tombstone", equal("SELECT name, n FROM seen", "VALUES ('?', 1), ('sum', 14)"))
	r.awaitDescribed("first", "1 skipped")

	require.NoError(t, k.Client().ProduceSync(t.Context(), &kgo.Record{Topic: doubled, Key: []byte("2")}).FirstErr())
	r.awaitDescribed("second", "SUSPENDED")
	r.awaitDescribed("second", "is a tombstone")
}

func TestFiles_ABoundedResultGoesToEveryFormat(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1, Files: true})
	dir := strings.TrimPrefix(r.cluster.FilesDir(), "file://")
	require.NoError(t, os.WriteFile(dir+"/in.csv", []byte("\ufeffzip;day;price\r\n0150;2026-03-01;1,50\r\n0150;2026-03-02;2,25\r\n9000;;\r\n"), 0o644))
	for _, format := range []string{"csv", "json", "parquet"} {
		r.submit(format, fmt.Sprintf(`CREATE SERVER disk FOREIGN DATA WRAPPER filesystem;
			CREATE FOREIGN TABLE totals (zip text, last date, total numeric(10, 2)) SERVER disk OPTIONS (path '%s/%s', format '%[2]s');
			INSERT INTO totals SELECT zip, max(day), sum(price) FROM read_csv('%[1]s/in.csv') GROUP BY 1`, dir, format))
		query := fmt.Sprintf("SELECT zip, last + 1 AS next, total::numeric * 2 AS twice FROM read_%s('%s/%[1]s') ORDER BY 1 DESC", format, dir)
		const want = `{"zip":"9000","next":null,"twice":null}` + "\n" + `{"zip":"0150","next":"2026-03-03","twice":7.50}` + "\n"
		if got := r.cluster.CommandLine().Must(r.command("reader", query, "-o", "json")...); got != want {
			t.Errorf("%s gives\n%swant\n%s", format, got, want)
		}
	}
}

func TestFiles_ALeadingZeroAfterTheSampleSuspends(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1, Files: true})
	dir := strings.TrimPrefix(r.cluster.FilesDir(), "file://")
	require.NoError(t, os.WriteFile(dir+"/a.csv", []byte("city,zip\nBerlin,10115\n"), 0o644))
	r.submit("zips", fmt.Sprintf(`CREATE MATERIALIZED VIEW zips AS
		SELECT zip FROM read_csv('%s/*.csv', "source.monitor-interval" => '1 s', "source.settle-time" => '0 s')`, dir))
	require.NoError(t, os.WriteFile(dir+"/b.new", []byte("city,zip\nDresden,01067\n"), 0o644))
	require.NoError(t, os.Rename(dir+"/b.new", dir+"/b.csv"))
	r.awaitDescribed("zips", "SUSPENDED")
	r.awaitDescribed("zips", "column zip")
	r.awaitDescribed("zips", "CREATE FOREIGN TABLE")
}

func TestLookup_TheEndOfAFileBeginsACheckpoint(t *testing.T) {
	t.Parallel()
	k := kafka.Shared(t)
	c := harness.Processes(t, harness.Options{Size: 1, Files: true})
	file := filepath.Join(c.FilesDir(), "users.csv")
	require.NoError(t, os.WriteFile(file, []byte("id\n1\n"), 0o600))
	c.CommandLine().Must("sql", "--name", "known", "--set", "execution.checkpointing.interval=24 h",
		"--set", "execution.checkpointing.dir="+c.CheckpointDir("known"), "-c", fmt.Sprintf(`
		CREATE SERVER bus FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" '%s');
		CREATE SERVER disk FOREIGN DATA WRAPPER filesystem OPTIONS (format 'csv');
		CREATE SERVER nowhere FOREIGN DATA WRAPPER blackhole;
		CREATE FOREIGN TABLE clicks (id int) SERVER bus OPTIONS (topic '%s');
		CREATE FOREIGN TABLE users (id int) SERVER disk OPTIONS (path '%s');
		CREATE FOREIGN TABLE known (id int) SERVER nowhere;
		INSERT INTO known SELECT id FROM clicks JOIN lookup(users) USING (id)`, k.Bootstrap, k.Topic("clicks", 1), file))
	c.WaitCheckpoint("known", 0)
}
