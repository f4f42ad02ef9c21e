//go:build full

package stores

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// database is the address that the specifications of jobs have for PostgreSQL.
const (
	database    = "127.77.0.4:15432"
	databaseURL = "postgres://app@" + database + "/shop"
)

// startDatabaseToStore starts a server whose data directory packs well.
func startDatabaseToStore(t *testing.T) *postgrestest.Server {
	t.Helper()
	db := postgrestest.StartLogical(t, "wal_recycle=off", "autovacuum=off")
	// The store needs neither the templates nor the log of their copying.
	db.Query(t, "RESET ROLE; UPDATE pg_database SET datistemplate = false; DROP DATABASE template0; DROP DATABASE template1; SELECT pg_switch_wal(); CHECKPOINT")
	return db
}

// startStoredDatabase starts a server on the data directory of the unpacked store.
func startStoredDatabase(t *testing.T) *postgrestest.Server {
	t.Helper()
	return postgrestest.StartCopy(t, root+"/postgres", "wal_level=logical", "max_replication_slots=64", "max_wal_senders=64")
}

// awaitRows waits until a query returns these rows, in any order.
func awaitRows(t *testing.T, db *postgrestest.Server, query string, want []string) {
	t.Helper()
	var got []string
	poll(t, "the rows of "+query, func() bool {
		got = db.Query(t, query)
		return slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
	}, func() string { return fmt.Sprint(len(got), " rows in place of ", len(want), difference(want, got)) })
}

// dump writes the database to database.sql, for a store.
func dump(t *testing.T, db *postgrestest.Server) {
	t.Helper()
	text := check.Run(t, nil, db.Program("pg_dump"), "--no-owner", "--no-privileges", "postgres://postgres@"+db.Address+"/shop")
	// Older versions of psql do not know \restrict.
	check.Write(t, root+"/database.sql", slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.Contains(line, "restrict ") }))
}

// forward passes the connections to one address on to another, until the test ends or disconnect is called.
func forward(t *testing.T, from, to string) (disconnect func()) {
	t.Helper()
	return forwardSlowly(t, from, to, 0)
}

// delayed is a connection with a latency.
type delayed struct {
	io.Writer
	delay time.Duration
}

func (d delayed) Write(p []byte) (int, error) {
	time.Sleep(d.delay) // simulates a slow network
	return d.Writer.Write(p)
}

// forwardSlowly is like forward, and delays each packet.
func forwardSlowly(t *testing.T, from, to string, delay time.Duration) (disconnect func()) {
	t.Helper()
	listener, err := net.Listen("tcp", from)
	require.NoError(t, err)
	ended := make(chan struct{})
	pipe := func(a, b net.Conn) {
		_, _ = io.Copy(delayed{a, delay}, b)
		a.Close()
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", to)
			if err != nil {
				client.Close()
				continue
			}
			go pipe(client, server)
			go pipe(server, client)
			go func() {
				<-ended
				client.Close()
			}()
		}
	}()
	disconnect = sync.OnceFunc(func() {
		listener.Close()
		close(ended)
	})
	t.Cleanup(disconnect)
	return disconnect
}
