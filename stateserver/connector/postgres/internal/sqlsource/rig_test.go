//go:build full

package sqlsource

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func TestMain(m *testing.M) {
	if err := os.Setenv("HOLDFAST_SECRET_PG", postgrestest.Password); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

var patience = await.Patience()

// job plays the engine for one reader: it polls, takes checkpoints, and restarts from them.
type job struct {
	t     testing.TB
	db    *postgrestest.Server
	spec  connector.Spec
	limit int

	reader *consumer
	// `values` holds the records of the last poll.
	values  []string
	notices map[string]string
	saved   checkpoint
}

type checkpoint struct {
	state  [][]byte
	offset int64
}

// newJob returns a job that has not started. `properties` has the form name=value.
func newJob(t testing.TB, db *postgrestest.Server, tables string, properties ...string) *job {
	j := &job{t: t, db: db, limit: 1000, notices: map[string]string{}, spec: connector.Spec{
		Connector: "postgres", Topics: strings.Split(tables, ","), Owner: connector.Owner{ClusterID: "test", JobName: t.Name(), OperatorUID: "source"},
		Properties: map[string]string{"url": db.URL(), "password": "${env:HOLDFAST_SECRET_PG}", "catalog.interval": "50 ms"},
	}}
	for _, p := range properties {
		name, value, _ := strings.Cut(p, "=")
		j.spec.Properties[name] = value
	}
	t.Cleanup(j.stop)
	return j
}

func (j *job) config() *capture.Config {
	c, err := Parse(j.spec, &connector.Env{})
	require.NoError(j.t, err)
	return c
}

func (j *job) name() string { return capture.NameOf(j.spec.Owner) }

func (j *job) stop() {
	if j.reader != nil {
		require.NoError(j.t, j.reader.Close())
		j.reader = nil
	}
}

// `start` starts a reader from the last checkpoint.
func (j *job) start() {
	j.stop()
	r, err := j.config().Source().Open(j.t.Context(), source.OpenOptions{
		Splits: []source.Split{{StartOffset: j.saved.offset}}, State: j.saved.state, CheckpointsEnabled: true,
		Logger: slog.New(slog.DiscardHandler), Notice: func(kind, text string) { j.notices[kind] = text },
	})
	require.NoError(j.t, err)
	j.reader = r.(*consumer)
}

func (j *job) checkpoint() {
	j.saved = checkpoint{j.reader.State(), j.reader.Positions(nil)[0].NextOffset}
	j.reader.Commit(j.saved.state)
}

func (j *job) poll() error {
	var b source.Batch
	err := j.reader.Poll(j.t.Context(), &b, j.limit)
	j.values = nil
	for i := range b.Len() {
		require.NoError(j.t, b.Unreadable(i))
		j.values = append(j.values, string(b.Value(i)))
	}
	return err
}

func missingIn(got, want []string) []string {
	return slices.DeleteFunc(slices.Clone(want), func(row string) bool { _, found := slices.BinarySearch(got, row); return found })
}

// `client` opens a connection of the test, for transactions that stay open.
func client(t testing.TB, db *postgrestest.Server) *pgconn.PgConn {
	pg, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://app:%s@%s/shop?sslmode=disable", postgrestest.Password, db.Address))
	require.NoError(t, err)
	t.Cleanup(func() { pgquery.HangUp(pg) })
	return pg
}

func run(t testing.TB, pg *pgconn.PgConn, sql string) {
	t.Helper()
	require.NoError(t, pg.Exec(context.Background(), sql).Close())
}

// `large` is an expression for a text that is stored out of line.
const large = "(SELECT string_agg(md5(random()::text || g), '') FROM generate_series(1, 200) g)"
