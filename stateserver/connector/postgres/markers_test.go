//go:build full

package postgres_test

import (
	"fmt"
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
