//go:build full

package postgres_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

type database struct {
	*postgrestest.Server
	url string
	env *connector.Env
}

func start(t *testing.T, settings ...string) database {
	s, secrets := postgrestest.Start(t, settings...), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(secrets, "pg"), []byte(postgrestest.Password), 0o600))
	return database{s, s.URL(), &connector.Env{Secrets: connector.Secrets{Directory: secrets}}}
}

func (d database) sink(table string, properties ...string) publishtest.Connected {
	return publishtest.Connect(postgres.Sink{}, d.env, table, append([]string{"url", d.url, "password", "${file:pg}"}, properties...)...)
}

func (d database) expect(t *testing.T, sql string, want ...string) {
	t.Helper()
	if got := d.Query(t, sql); !slices.Equal(got, want) {
		t.Errorf("%s\n got %q\nwant %q", sql, got, want)
	}
}

var tables atomic.Int64

func (d database) place(t *testing.T) publishtest.Place {
	table := fmt.Sprint("t", tables.Add(1))
	d.Query(t, "CREATE TABLE "+table+" (id int)")
	sink := d.sink(table)
	require.NoError(t, postgres.Sink{}.Probe(t.Context(), sink.Spec, d.env))
	own := " WHERE sink = '" + sink.ID + "'"
	return publishtest.Place{
		Connected:   sink,
		IDs:         func() []string { return d.Query(t, "TABLE "+table) },
		DeadLetters: func() int { return len(d.Query(t, "SELECT record FROM holdfast_rejected"+own)) },
		Backup: func() func() {
			names := strings.NewReplacer("TBL", table, "COPY", fmt.Sprint("backup", tables.Add(1)), "OWN", own)
			d.Query(t, names.Replace("CREATE TABLE COPY AS TABLE TBL; CREATE TABLE COPY_m AS SELECT * FROM holdfast_markers OWN"))
			return func() {
				d.Query(t, names.Replace("BEGIN; DELETE FROM TBL; DELETE FROM holdfast_markers OWN; INSERT INTO TBL TABLE COPY; INSERT INTO holdfast_markers TABLE COPY_m; COMMIT"))
			}
		},
	}
}

func TestTarget_Suite(t *testing.T) {
	publishtest.RunTarget(t, start(t).place, crashpoint.Producing, crashpoint.OffsetsSent)
}

func TestSink_AppendsOnlyToRowsWithoutAKey(t *testing.T) {
	d := start(t)
	d.Query(t, "CREATE TABLE empty (id int); CREATE TABLE filled (id int PRIMARY KEY); INSERT INTO filled VALUES (1)")
	appends := func(sink publishtest.Connected) bool { return postgres.Sink{}.Appends(t.Context(), sink.Spec, d.env) }
	if empty, filled, keyed := appends(d.sink("empty")), appends(d.sink("filled")), appends(d.sink("filled", "key", "id")); empty || !filled || keyed {
		t.Errorf("appends to an empty table: %t, to a filled one: %t, with a key: %t", empty, filled, keyed)
	}
}

func TestTarget_ThroughPgBouncer(t *testing.T) {
	d := start(t)
	d.url = d.StartPgBouncer()
	publishtest.RunTarget(t, d.place, crashpoint.Producing, crashpoint.OffsetsSent)
}

// K10: a commit that was answered survives a crash, even if the server commits asynchronously by default.
func TestTarget_ServerIsKilled(t *testing.T) {
	d := start(t, "synchronous_commit=off", "wal_writer_delay=10s")
	d.Query(t, "RESET ROLE; CREATE TABLE t (id int, mode text DEFAULT current_setting('synchronous_commit')); GRANT INSERT ON t TO app; CHECKPOINT")
	sink := d.sink("t")
	sink.Publish(t)
	sink.Write(t, `{"id":1}`)
	d.Kill()
	sink.Complete(t, publishtest.Rows(`{"id":2}`))
	if err := (postgres.Sink{}).Probe(t.Context(), sink.Spec, d.env); err != nil {
		t.Errorf("a database that is away refuses a job: %v", err)
	}
	d.Restart()
	sink.AwaitPublished(t, 2)
	d.expect(t, "RESET ROLE; TABLE t", "1|on", "2|on")
}
