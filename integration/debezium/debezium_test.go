//go:build full

// Package debezium tests the copy of a table through the real Debezium, a real Kafka and the sink for PostgreSQL.
package debezium

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/child"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testseed"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func TestMain(m *testing.M) { os.Exit(harness.Run(m)) }

var seed = flag.Uint64("changes-seed", testseed.First(), "the seed of the random changes")

const patience = 2 * time.Minute

// exact are the settings with which Debezium loses the least. docs/reference/types.md lists them.
var exact = []string{"time.precision.mode=structured", "decimal.handling.mode=string", "include.unknown.datatypes=true", "column.propagate.source.type=.*"}

// internalTypes are the built-in types that only the catalogs and functions use.
var internalTypes = strings.Fields(`pg_node_tree pg_ndistinct pg_dependencies pg_mcv_list pg_brin_bloom_summary pg_brin_minmax_multi_summary
	gtsvector refcursor`)

type column struct {
	name, kind string
	literals   []string
}

func columnsOf(t *testing.T, all bool) (columns []column) {
	file, err := os.ReadFile("testdata/types.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(file)) {
		if parts := strings.Split(strings.TrimSuffix(line, "\n"), " | "); line[0] != '#' && (all || parts[1] == "default") {
			columns = append(columns, column{fmt.Sprint("c", len(columns)), parts[0], parts[2:]})
		}
	}
	return columns
}

// value returns a literal, or null after the last one.
func (c column) value(i int) string {
	i %= len(c.literals) + 1
	if i < len(c.literals) {
		return "$v$" + c.literals[i] + "$v$"
	}
	return "NULL"
}

type rig struct {
	t       *testing.T
	db      *postgrestest.Server
	columns []column
	// prefix begins the names of the topics.
	prefix string
}

func TestDebezium_CopiesEveryType(t *testing.T) {
	brokers := harness.RequireEnv(t, harness.EnvKafka)[0]
	for name, settings := range map[string][]string{"DefaultSettings": nil, "ExactSettings": exact} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := rig{t, postgrestest.Start(t, "wal_level=logical"), columnsOf(t, settings != nil), fmt.Sprint("debezium", rand.Uint32())}
			r.createTables()
			if settings != nil {
				r.expectAllTypes()
			}
			r.insertAll(100)
			log := r.capture(brokers, settings)
			cluster := r.copy(brokers, settings != nil)
			r.compare(-1, cluster, log) // the snapshot
			r.insertAll(200)
			r.changeRandomly()
			r.compare(-2, cluster, log)
		})
	}
}

func (r rig) createTables() {
	definition := "id int PRIMARY KEY"
	for _, c := range r.columns {
		definition += ", " + c.name + " " + c.kind
	}
	r.db.Query(r.t, `CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN positive AS int CHECK (value > 0);
		CREATE TABLE original (`+definition+`); CREATE TABLE copy (LIKE original INCLUDING ALL); ALTER TABLE original REPLICA IDENTITY FULL`)
}

func (r rig) expectAllTypes() {
	for _, name := range r.db.Query(r.t, `SELECT typname FROM pg_type WHERE typnamespace = 'pg_catalog'::regnamespace AND typtype IN ('b', 'r', 'm')
		AND typcategory <> 'A' AND oid NOT IN (SELECT atttypid FROM pg_attribute WHERE attrelid = 'original'::regclass)`) {
		if !slices.Contains(internalTypes, name) {
			r.t.Errorf("testdata/types.txt lacks the type %s", name)
		}
	}
}

func (r rig) row(id int, pick func() int) string {
	values := fmt.Sprint(id)
	for _, c := range r.columns {
		values += ", " + c.value(pick())
	}
	return "INSERT INTO original VALUES (" + values + ") ON CONFLICT DO NOTHING;\n"
}

// insertAll inserts rows in which each literal occurs.
func (r rig) insertAll(firstID int) {
	var sql strings.Builder
	for i := range 8 {
		sql.WriteString(r.row(firstID+i, func() int { return i }))
	}
	r.db.Query(r.t, sql.String())
}

func (r rig) changeRandomly() {
	const keys = 20
	random := rand.New(rand.NewPCG(*seed, 0))
	var sql strings.Builder
	for range 300 {
		switch id, c := random.IntN(keys), r.columns[random.IntN(len(r.columns))]; random.IntN(6) {
		case 0:
			fmt.Fprintf(&sql, "DELETE FROM original WHERE id = %d;\n", id)
		case 1:
			fmt.Fprintf(&sql, "UPDATE original SET id = %d WHERE id = %d AND %[1]d NOT IN (SELECT id FROM original);\n", random.IntN(keys), id)
		case 2, 3:
			fmt.Fprintf(&sql, "UPDATE original SET %s = %s WHERE id = %d;\n", c.name, c.value(random.Int()), id)
		default:
			sql.WriteString(r.row(id, random.Int))
		}
	}
	r.db.Query(r.t, sql.String())
}

func (r rig) topic() string { return r.prefix + ".public.original" }

// capture starts Debezium, and returns a function that reads its log.
func (r rig) capture(brokers string, settings []string) func() string {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(brokers, ",")...))
	require.NoError(r.t, err)
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopic(r.t.Context(), 1, 1, nil, r.topic())
	require.NoError(r.t, err)
	host, port, err := net.SplitHostPort(r.db.Address)
	require.NoError(r.t, err)
	log, err := os.Create(filepath.Join(r.t.TempDir(), "log"))
	require.NoError(r.t, err)
	defer log.Close()
	p, err := child.Start(child.Command{Path: "./debezium.sh", Stdout: log, Stderr: log, Args: append([]string{
		brokers, "topic.prefix=" + r.prefix, "table.include.list=public.original",
		"database.hostname=" + host, "database.port=" + port, "database.user=postgres", "database.dbname=shop",
	}, settings...)})
	require.NoError(r.t, err)
	r.t.Cleanup(p.Kill)
	return func() string {
		text, _ := os.ReadFile(log.Name()) // it only explains a failure
		return string(text[max(len(text)-4000, 0):])
	}
}

// copy starts the job that writes the changes to the table copy.
func (r rig) copy(brokers string, textForms bool) *harness.Cluster {
	cluster := harness.InProcess(r.t, harness.Options{Size: 1, Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.Connector.AllowNoLogin, cfg.SessionTimeout = true, patience
	}})
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(cluster.Addresses()...))
	env.EnableCheckpointing(200 * time.Millisecond)
	env.SetStateBackend(holdfast.MemoryStateBackend{})
	topic := kafka.NewSource(r.topic(), kafka.Properties{"bootstrap.servers": brokers}).WithStartingOffsets(kafka.Earliest()).
		WithFormat(format.Debezium(format.JSON()).With("debezium.text-forms", fmt.Sprint(textForms)))
	type change = holdfast.Change[map[string]json.RawMessage]
	sink := postgres.NewSink(r.db.URL(), "copy").With("username", "postgres").WithKey("id").WithChangelog()
	holdfast.SinkTo(holdfast.FromSource(env, "changes", topic, holdfast.FromRow[change]), "copy", sink, holdfast.ToRow[change])
	ended := make(chan error)
	go func() { ended <- env.Execute(r.t.Context(), "copy") }()
	r.t.Cleanup(func() {
		if err := <-ended; r.t.Failed() && !errors.Is(err, context.Canceled) {
			r.t.Log(err)
		}
	})
	return cluster
}

// compare waits until a new row has arrived, and then compares the tables. It compares text, because some types have no equality.
func (r rig) compare(lastID int, cluster *harness.Cluster, log func() string) {
	r.db.Query(r.t, fmt.Sprintf("INSERT INTO original (id) VALUES (%d)", lastID))
	await.Until(r.t, patience, "the last change to arrive", func() bool {
		d, _ := cluster.Describe("copy") // the job may not exist yet
		for _, s := range d.GetSinks() {
			if s.GetProblem().GetMetadata()["record"] != "" {
				r.t.Fatal(s.GetProblem().GetMessage())
			}
		}
		return len(r.db.Query(r.t, fmt.Sprint("SELECT id FROM copy WHERE id = ", lastID))) > 0
	}, log)
	var sql strings.Builder
	for _, c := range r.columns {
		for _, from := range [][2]string{{"original", "copy"}, {"copy", "original"}} {
			fmt.Fprintf(&sql, "SELECT $v$%s$v$, '%s', * FROM (SELECT id, %s::text FROM %[2]s EXCEPT SELECT id, %[3]s::text FROM %s) d ORDER BY id LIMIT 2;\n",
				c.kind, from[0], c.name, from[1])
		}
	}
	if differences := r.db.Query(r.t, sql.String()); len(differences) > 0 {
		r.t.Errorf("these values are in only one table (type, table, id, value):\n%s", strings.Join(differences, "\n"))
	}
}
