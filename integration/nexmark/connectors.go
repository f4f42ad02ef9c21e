package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-io/holdfast/integration/nexmark/generator"
	"github.com/holdfast-io/holdfast/integration/nexmark/oracle"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// prepareOrders writes the topic and the file that the queries need. There are half as many orders as events, since most programs
// read them twice.
func (b *bench) prepareOrders(ctx context.Context, key inputKey, queries []string) (*input, error) {
	n := key.Events / 2
	in := &input{topic: fmt.Sprintf("nexmark-orders-%d-%s", n, key.orders), expected: oracle.ExpectOfOrders(n)}
	if key.orders == "csv" || slices.Contains(queries, "append") { // psql appends from a file
		in.file = filepath.Join(b.scratch, in.topic+".csv")
		if err := generator.WriteCSV(in.file, generator.Orders(n)); err != nil || key.orders == "csv" {
			return in, err
		}
	}
	encode := generator.Order.JSON
	if key.orders == "avro" {
		encode = generator.Order.Avro
	}
	return in, fill(ctx, b.servers, in.topic, n, func(produce func([]byte)) {
		for o := range generator.Orders(n) {
			produce(encode(o))
		}
	})
}

// endpoints are the files and servers, besides Kafka, that a query reads or writes.
type endpoints struct {
	// env has the variables by which a program finds them.
	env []string
	// database has the process of PostgreSQL, if the query needs one.
	database []int
	// written reads the result of a query that has a sink, and counts the files of its timed job. It then removes that job's output,
	// so that a further job can follow. It is nil for other queries.
	written func(f *fixtures) (result oracle.Result, files int)
}

const orderColumns = `id bigint, customer bigint, product text, quantity int, amount numeric(12, 2), discount float8, paid boolean, note text,
	placed timestamptz, country text`

// keySchema is the reader's schema in the query avro-key.
const keySchema = `{"type": "record", "name": "Order", "fields": [{"name": "customer", "type": "long"}]}`

// startEndpoints prepares the endpoints of a query. dir is the directory of the entrant, whose subdirectory data the nodes allow by default.
func startEndpoints(f *fixtures, query string, in *input, dir string) endpoints {
	data := filepath.Join(dir, "data")
	require.NoError(f, os.Mkdir(data, 0o755))
	if in.file != "" {
		require.NoError(f, os.Link(in.file, filepath.Join(data, "orders.csv")))
	}
	e := endpoints{env: []string{"NEXMARK_DATA=" + data}}
	switch query {
	case "append":
		e.startDatabase(f, orderColumns)
	case "upsert":
		e.startDatabase(f, orderColumns+", PRIMARY KEY (customer)")
	case "parquet":
		e.written = func(f *fixtures) (oracle.Result, int) {
			result, files := readParquet(f, data)
			require.NoError(f, os.RemoveAll(filepath.Join(data, "measured")))
			return result, files
		}
	case "avro", "avro-nodes", "avro-key":
		registry := registrytest.Start(f)
		registry.Register(in.topic+"-value", "AVRO", generator.OrderSchema)
		e.env = append(e.env, "NEXMARK_REGISTRY="+registry.URL, "NEXMARK_SCHEMA="+generator.OrderSchema, "NEXMARK_KEY_SCHEMA="+keySchema)
	}
	return e
}

func (e *endpoints) startDatabase(f *fixtures, columns string) {
	db := postgrestest.Start(f, "fsync=on", "shared_buffers=512MB", "max_wal_size=4GB", "max_prepared_transactions=100")
	db.Query(f, fmt.Sprintf("CREATE TABLE warm (%s); CREATE TABLE measured (%[1]s)", columns))
	e.env, e.database = append(e.env, "NEXMARK_DATABASE="+db.Address, "PSQL="+db.Program("psql")), []int{db.Pid()}
	e.written = func(f *fixtures) (oracle.Result, int) {
		digest := db.Query(f, "SELECT "+oracle.Digest+" FROM (TABLE warm UNION ALL TABLE measured) written; TRUNCATE measured")[0]
		return parseDigest(f, digest), 0
	}
}

func readParquet(f *fixtures, data string) (oracle.Result, int) {
	var row struct {
		Digest string
		Files  int
	}
	query := "SELECT " + oracle.Digest + " AS digest, count(DISTINCT filename) FILTER (filename LIKE '%/measured/%') AS files FROM read_parquet(?)"
	require.NoError(f, json.Unmarshal([]byte(rowstest.DuckDB(f, query, data+"/*/country=*/*.parquet")[0]), &row))
	return parseDigest(f, row.Digest), row.Files
}

func parseDigest(f *fixtures, text string) (r oracle.Result) {
	if _, err := fmt.Sscan(text, &r.Count, &r.Sum); err != nil {
		f.Fatalf("expected the count and the sum of the written rows, got %q", text)
	}
	return r
}
