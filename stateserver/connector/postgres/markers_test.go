//go:build full

package postgres_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// K33
func TestMarkers_OnlyAServedJobForgetsOldGenerations(t *testing.T) {
	t.Parallel()
	d := start(t)
	d.Query(t, pgdeclare.Script())
	d.Query(t, "CREATE TABLE holdfast_markers (LIKE holdfast.holdfast_markers INCLUDING ALL)")
	mark := func(served bool, sink string, m publish.Marker) {
		spec := d.gate().Spec
		spec.Topics = []string{"t"}
		spec.SQL.GetGate().Declared = served
		target, err := postgres.Sink{}.Open(t.Context(), connector.Assignment{SinkID: sink, JobName: "job"}, spec, d.env)
		require.NoError(t, err)
		defer target.Close()
		found, err := target.Marker(t.Context(), publish.Sequence{})
		require.NoError(t, err)
		require.NoError(t, target.Commit(t.Context(), found, m, publish.NewOutput(nil, nil)))
	}
	for _, served := range []bool{true, false} {
		mark(served, "live/gate-1/all", publish.Marker{})
		mark(served, "program/totals/all", publish.Marker{Closed: true})
		for generation := range 10 {
			mark(served, fmt.Sprint(generation, "/gate-1/all"), publish.Marker{Closed: true})
		}
	}
	const jobs = "SELECT string_agg(split_part(sink, '/', 1), ' ' ORDER BY sink) FROM "
	d.expect(t, jobs+"holdfast.holdfast_markers", "2 3 4 5 6 7 8 9 live program")
	d.expect(t, jobs+"public.holdfast_markers", "0 1 2 3 4 5 6 7 8 9 live program")
}

// K34, K35
func TestMarkers_StopNeitherASubscriberNorADump(t *testing.T) {
	t.Parallel()
	d := start(t, "wal_level=logical", "max_wal_senders=2", "max_replication_slots=2")
	d.Query(t, "CREATE TABLE t (id int PRIMARY KEY); RESET ROLE; CREATE USER backup; GRANT SELECT ON t TO backup; CREATE PUBLICATION everything FOR ALL TABLES")
	d.Query(t, "RESET ROLE; SELECT pg_create_logical_replication_slot('replica', 'pgoutput')")
	probe := func() error { return postgres.Sink{}.Probe(t.Context(), d.sink("t").Spec, d.env) }
	if err := probe(); !strings.Contains(fmt.Sprint(err), "the publication everything would get the new table holdfast_markers") {
		t.Fatalf("got %v, want a refusal that names the publication", err)
	}
	d.Query(t, "RESET ROLE; ALTER ROLE app SET holdfast.subscribers = ready")
	require.NoError(t, probe())
	d.expect(t, "SELECT has_table_privilege('backup', 'holdfast_markers', 'SELECT')", "t")
	d.Query(t, "RESET ROLE; ALTER ROLE app RESET ALL")
	require.NoError(t, probe())
}
