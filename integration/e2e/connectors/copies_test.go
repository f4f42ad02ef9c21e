//go:build full

package connectors

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// place is a path, a topic or a table, as its kind says: files, kafka or postgres.
type place struct {
	Kind   string        `json:"kind"`
	Name   string        `json:"name"`
	Format format.Format `json:"format"`
}

// route is an element of the variable COPIES.
type route struct {
	From place   `json:"from"`
	To   []place `json:"to"`
}

// copiers build the job of job/copies.go in each language.
var copiers = map[string]func(*testing.T) harness.Command{
	"Go": func(t *testing.T) harness.Command {
		return harness.Command{Path: harness.Binary(t, harness.ConnectorsOperator)}
	},
	"Python": func(t *testing.T) harness.Command {
		tests := filepath.Join(harness.ModuleRoot(t), "clients", "python", "tests")
		command := python(t, filepath.Join(tests, "oncluster", "copies.py"))
		command.Env[0] += string(filepath.ListSeparator) + tests
		return command
	},
	"Java":       func(t *testing.T) harness.Command { return java(t, "io.holdfast.conformance.GoldenCopies") },
	"TypeScript": func(t *testing.T) harness.Command { return typescript(t, "copies") },
}

// copyRig runs the copier of one language.
type copyRig struct {
	t        *testing.T
	command  harness.Command
	cluster  *harness.Cluster
	kafka    *kafka.Cluster
	registry *registrytest.Registry
	columns  string
	golden   []string
	runs     int
}

func eachCopier(t *testing.T, test func(*copyRig)) {
	for language, build := range copiers {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			r := &copyRig{t: t, command: build(t), kafka: kafka.Shared(t), cluster: startCluster(t, 1), registry: registrytest.Start(t)}
			r.columns, r.golden = rowstest.Golden(t)
			test(r)
		})
	}
}

func (r *copyRig) env(routes []route) []string {
	copies, err := json.Marshal(routes)
	require.NoError(r.t, err)
	r.runs++
	return append(slices.Clone(r.command.Env), "COPIES="+string(copies), "KAFKA="+r.kafka.Bootstrap,
		"HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL=200 ms", fmt.Sprint("HOLDFAST_JOB_NAME=copies-", r.runs))
}

// run returns the log of a program that must end with the status.
func (r *copyRig) run(status int, routes []route, env ...string) string {
	r.t.Helper()
	p := harness.StartProgram(r.t, r.command.Path, r.command.Args, r.cluster.Addresses(), append(r.env(routes), env...)...)
	if got := p.WaitExit(r.t); got != status {
		r.t.Fatalf("the program ended with the status %d, want %d:\n%s", got, status, p.Log())
	}
	return p.Log()
}

func (r *copyRig) files(name string, f format.Format) place {
	return place{"files", filepath.Join(r.cluster.FilesDir(), name), f.WithColumns(r.columns)}
}

// topic returns a new topic whose values have a schema.
func (r *copyRig) topic(schemaType, schema string, references ...registrytest.Reference) place {
	name := r.kafka.Topic("golden", 1)
	r.registry.Register(name+"-value", schemaType, schema, references...)
	return place{"kafka", name, format.Registry(r.registry.URL)}
}

// input returns a topic with the golden rows as JSON.
func (r *copyRig) input() place {
	name := r.kafka.Topic("golden", 1)
	for _, row := range r.golden {
		require.NoError(r.t, r.kafka.Client().ProduceSync(r.t.Context(), &kgo.Record{Topic: name, Value: []byte(row)}).FirstErr())
	}
	return place{"kafka", name, format.JSON()}
}

func (r *copyRig) load(path string) string {
	text, err := os.ReadFile(filepath.Join(harness.ModuleRoot(r.t), path))
	require.NoError(r.t, err)
	return string(text)
}

// formats returns a place for each format.
func (r *copyRig) formats() map[string]place {
	r.registry.Register("nested", "AVRO", `{"type":"record","name":"Nested","namespace":"places","fields":[{"name":"city","type":["null","string"]},
		{"name":"grid","type":["null",{"type":"array","items":["null",{"type":"array","items":["null","int"]}]}]}]}`)
	nested := registrytest.Reference{Name: "places.Nested", Subject: "nested", Version: 1}
	return map[string]place{
		"csv":         r.files("csv", format.CSV()),
		"json-lines":  r.files("json", format.JSON()),
		"parquet":     r.files("parquet", format.Parquet()),
		"avro":        r.topic("AVRO", r.load("internal/rows/messageformat/testdata/golden.avsc"), nested),
		"protobuf":    r.topic("PROTOBUF", r.load("integration/e2e/connectors/testdata/golden.proto")),
		"json-schema": r.topic("JSON", `{"type":"object"}`),
		"json":        {"kafka", r.kafka.Topic("golden", 1), format.JSON()},
	}
}

// The golden rows have nulls, extremes and nesting. Each language writes them to every format and to a table, and reads every format again.
func TestCopies_EveryValueComesBack(t *testing.T) {
	eachCopier(t, func(r *copyRig) {
		t, db, formats := r.t, postgrestest.Start(r.t), r.formats()
		db.Query(t, `CREATE TABLE golden (id int, flag bool, tiny int2, small int2, medium int, big int8, single float4, wide float8, price numeric(9,2),
			amount numeric(18), huge numeric(38,10), name text, data bytea, uuid uuid, day date, clock time, local timestamp, instant timestamptz(3),
			tags text[], counts jsonb, nested jsonb)`)
		there, back := route{r.input(), []place{{Kind: "postgres", Name: "golden"}}}, []route(nil)
		for name, p := range formats {
			there.To = append(there.To, p)
			back = append(back, route{p, []place{r.files("back-"+name, format.Parquet())}})
		}
		r.run(0, []route{there}, "DATABASE="+db.URL())
		r.run(0, back)
		for name := range formats {
			rowstest.Equal(t, "as pyarrow reads the rows that came back from "+name, rowstest.Arrow(t, r.files("back-"+name, nil).Name), r.golden)
		}
		// The oracle is PostgreSQL's own conversion. Floats go as text, because jsonb has no negative zero.
		want := db.Query(t, `SELECT r.* FROM json_array_elements($j$[`+strings.Join(r.golden, ",")+`]$j$) j, jsonb_populate_record(NULL::golden,
			j::jsonb || jsonb_build_object('single', j->>'single', 'wide', j->>'wide', 'data', decode(j->>'data', 'base64'))) r ORDER BY id`)
		if got := db.Query(t, "TABLE golden ORDER BY id"); !slices.Equal(got, want) {
			t.Errorf("the table has\n%q, want\n%q", got, want)
		}
	})
}

// One golden row has no name, which the schema requires.
func TestCopies_ARejectedRowIsReportedAtTheEnd(t *testing.T) {
	eachCopier(t, func(r *copyRig) {
		input := r.input()
		routes := func() []route {
			return []route{{input, []place{r.topic("JSON", `{"properties":{"name":{"type":"string"}}}`)}}}
		}
		expect := func(log string, words ...string) {
			r.t.Helper()
			for _, word := range words {
				if !strings.Contains(log, word) {
					r.t.Errorf("want %q in:\n%s", word, log)
				}
			}
		}
		expect(r.run(78, routes()), "cannot write its output", "column name")
		expect(r.run(0, routes(), "SKIP=1"), "has rejected 1 rows")

		cli := harness.NewCommandLine(r.t, slices.Concat(r.cluster.ClientEnv(), r.env(routes())))
		_, stderr, status := cli.Run(append([]string{"run", "--log-dir", r.t.TempDir(), "--job", "supervised", "--", r.command.Path}, r.command.Args...)...)
		expect(stderr, "cannot write its output", "column name")
		if status != 5 {
			r.t.Errorf("holdfast run ended with the status %d, want 5", status)
		}
	})
}
