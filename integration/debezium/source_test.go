//go:build full

package debezium

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgsource"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// peers reads one database with Debezium's embedded engine and with the reader of the PostgreSQL source.
type peers struct {
	t   testing.TB
	db  *postgrestest.Server
	in  io.Writer
	out *bufio.Scanner
	// `slots` counts the copies of the slot `start`.
	slots int
}

// A cost is the processor time of the reading process, and the elapsed time, from the first record to the last.
type cost struct{ cpu, wall time.Duration }

func newPeers(t testing.TB, schema string) *peers {
	t.Setenv("HOLDFAST_SECRET_PG", postgrestest.Password)
	p := &peers{t: t, db: postgrestest.StartLogical(t, "autovacuum=off", "max_wal_size=4GB")}
	p.db.Query(t, schema)
	java := exec.CommandContext(t.Context(), "./debezium.sh", "--drain")
	java.Stderr = os.Stderr
	in, err := java.StdinPipe()
	require.NoError(t, err)
	out, err := java.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, java.Start())
	t.Cleanup(func() { _ = java.Wait() }) // the end of the test's context kills it
	p.in, p.out = in, bufio.NewScanner(out)
	return p
}

// `mark` sets the place from which each later reading follows the changes of the tables.
func (p *peers) mark() {
	p.db.Query(p.t, "RESET ROLE; CREATE PUBLICATION changes FOR ALL TABLES; SELECT pg_create_logical_replication_slot('start', 'pgoutput')")
}

func (p *peers) newSlot() string {
	p.slots++
	name := fmt.Sprint("copy", p.slots)
	p.db.Query(p.t, "SELECT pg_copy_logical_replication_slot('start', '"+name+"')")
	return name
}

// `debezium` reads n changes or, with `snapshot`, n rows of a table. Drain.java describes `output`.
func (p *peers) debezium(table string, n int, snapshot bool, output string) (c cost, events []string) {
	host, port, _ := net.SplitHostPort(p.db.Address) // it is valid
	mode := map[bool]string{false: "no_data", true: "initial"}[snapshot]
	_, err := fmt.Fprintf(p.in, "database.hostname=%s database.port=%s database.user=app database.password=%s database.dbname=shop topic.prefix=p "+
		"publication.name=changes publication.autocreate.mode=disabled poll.interval.ms=10 slot.name=%s table.include.list=public.%s snapshot.mode=%s events=%d output=%s\n",
		host, port, postgrestest.Password, p.newSlot(), table, mode, n, output)
	require.NoError(p.t, err)
	for p.out.Scan() {
		if !strings.HasPrefix(p.out.Text(), "{") {
			_, err = fmt.Sscan(p.out.Text(), &c.cpu, &c.wall)
			require.NoError(p.t, err)
			return c, events
		}
		events = append(events, p.out.Text())
	}
	p.t.Fatal("Debezium has ended")
	return c, nil
}

func processorTime(t testing.TB) time.Duration {
	var u syscall.Rusage
	require.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// `holdfast` is like `debezium`. It takes the reader's state after each batch, as the engine does.
func (p *peers) holdfast(table string, n int, snapshot, keep bool) (c cost, changes []string) {
	mode := map[bool]string{false: "latest-offset", true: "initial"}[snapshot]
	src, err := pgsource.Connector{}.Open(p.t.Context(), connector.Spec{Topics: []string{table}, Properties: map[string]string{
		"url": p.db.URL(), "password": "${env:HOLDFAST_SECRET_PG}", "publication.name": "changes", "slot.name": p.newSlot(), "scan.startup.mode": mode,
	}}, &connector.Env{})
	require.NoError(p.t, err)
	r, err := src.Open(p.t.Context(), source.OpenOptions{
		Splits: []source.Split{{}}, CheckpointsEnabled: true, Logger: slog.New(slog.DiscardHandler), Notice: func(string, string) {},
	})
	require.NoError(p.t, err)
	defer r.Close()
	var b source.Batch
	var began time.Time
	for read, deadline := 0, time.Now().Add(10*time.Minute); read < n; read += b.Len() {
		if time.Now().After(deadline) {
			p.t.Fatalf("the source has read only %d of %d records", read, n)
		}
		if read == 0 {
			c.cpu, began = processorTime(p.t), time.Now()
		}
		b.Reset()
		require.NoError(p.t, r.Poll(p.t.Context(), &b, 1000))
		r.(source.StatefulReader).State()
		for i := 0; keep && i < b.Len(); i++ {
			changes = append(changes, string(b.Value(i)))
		}
	}
	return cost{processorTime(p.t) - c.cpu, time.Since(began)}, changes
}

// The source and Debezium give the same changes in the same order, for the types whose JSON is the same in both.
func TestDebezium_AgreesWithTheSource(t *testing.T) {
	p := newPeers(t, "CREATE TABLE t (id int PRIMARY KEY, n bigint, name text, tags text[], ok bool); ALTER TABLE t REPLICA IDENTITY FULL")
	p.mark()
	p.db.Query(t, `INSERT INTO t SELECT i, i, 'ä"' || i, ARRAY['a', NULL], i % 2 = 0 FROM generate_series(1, 100) i;
		BEGIN; DELETE FROM t; ROLLBACK;
		BEGIN; UPDATE t SET n = NULL WHERE id <= 30; SAVEPOINT s; DELETE FROM t; ROLLBACK TO s; UPDATE t SET id = -id WHERE id > 80; COMMIT;
		UPDATE t SET name = (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 200) g) WHERE id = 50; UPDATE t SET n = 0 WHERE id = 50;
		DELETE FROM t WHERE id < 0`)
	const n = 100 + 30 + 2*20 + 2 + 20
	essence := func(event string) string {
		var change struct {
			Op            string
			Before, After map[string]any
		}
		require.NoError(t, json.Unmarshal([]byte(event), &change))
		return fmt.Sprint(change)
	}
	_, want := p.debezium("t", n, false, "print")
	_, got := p.holdfast("t", n, false, true)
	if len(got) != n || len(want) != n {
		t.Fatalf("the source has %d changes and Debezium %d, want %d", len(got), len(want), n)
	}
	for i := range n {
		if essence(got[i]) != essence(want[i]) {
			t.Fatalf("change %d is %.300s, but Debezium has %.300s", i, essence(got[i]), essence(want[i]))
		}
	}
}

const (
	orders = "(id bigint PRIMARY KEY, customer bigint, status text, amount numeric(12,2), paid bool, at timestamptz, note text);"
	order  = "SELECT i, i % 9973, 'placed', i % 100000 / 100.0, i % 2 = 0, timestamptz '2026-01-01Z' + i * interval '1.001 s', md5(i::text)"
)

// compare lets the readers take turns, after a turn in which Debezium's JVM warms up with `warm` records.
func (p *peers) compare(b *testing.B, n, warm int, snapshot bool) {
	outputs, total := []string{"json", "none"}, map[string]cost{}
	for _, output := range outputs {
		p.debezium("orders", warm, snapshot, output)
	}
	add := func(name string, c cost) {
		total[name] = cost{total[name].cpu + c.cpu, total[name].wall + c.wall}
	}
	for b.Loop() {
		c, _ := p.holdfast("orders", n, snapshot, false)
		add("holdfast", c)
		for _, output := range outputs {
			c, _ = p.debezium("orders", n, snapshot, output)
			add("debezium-"+output, c)
		}
	}
	for name, c := range total {
		b.ReportMetric(float64(n*b.N)/c.cpu.Seconds(), name+"/core-s")
		b.ReportMetric(float64(n*b.N)/c.wall.Seconds(), name+"/s")
	}
}

// BenchmarkBacklog reads a million changes in transactions of ten: five inserts, four updates and a delete.
func BenchmarkBacklog(b *testing.B) {
	p := newPeers(b, "CREATE TABLE orders "+orders)
	p.mark()
	p.db.Query(b, `DO $$ BEGIN FOR t IN 0..99999 LOOP
		INSERT INTO orders `+order+` FROM generate_series(5 * t, 5 * t + 4) i;
		UPDATE orders SET status = 'shipped' WHERE id BETWEEN 5 * t AND 5 * t + 3;
		DELETE FROM orders WHERE id = 5 * t + 4;
		COMMIT;
	END LOOP; END $$`)
	p.compare(b, 1_000_000, 500_000, false)
}

// BenchmarkFirstReading reads a table of five million rows.
func BenchmarkFirstReading(b *testing.B) {
	p := newPeers(b, "CREATE TABLE orders "+orders+"INSERT INTO orders "+order+" FROM generate_series(1, 5000000) i; VACUUM ANALYZE orders")
	p.mark()
	p.compare(b, 5_000_000, 500_000, true)
}
