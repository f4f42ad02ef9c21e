package sqljob

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// planOfJoins plans some queries, each with a number of joins that no other query shares.
func planOfJoins(t *testing.T, queries, joins int) *stored {
	text := `CREATE SERVER bus FOREIGN DATA WRAPPER kafka; CREATE SERVER sink FOREIGN DATA WRAPPER blackhole;
		CREATE FOREIGN TABLE t (id int, k int) SERVER bus OPTIONS (topic 't');`
	for i := range queries {
		text += fmt.Sprintf("CREATE FOREIGN TABLE r%d (id int) SERVER sink; INSERT INTO r%[1]d SELECT t0.id FROM t t0", i)
		for j := range joins {
			text += fmt.Sprintf(" JOIN t t%d ON t%[1]d.id = t%d.k", j+1, j)
		}
		text += fmt.Sprintf(" WHERE t0.id > %d;", i)
	}
	script, err := plan.Compile(t.Context(), plan.Request{Text: text})
	require.NoError(t, err)
	return &stored{plan: script.Plan, script: &holdfastv1.SqlScript{}}
}

func TestMayFillJob(t *testing.T) {
	for _, c := range []struct {
		joins, views int
		want         bool
	}{{0, 256, false}, {1, 200, false}, {10, 10, false}, {10, 70, true}} {
		planned := []addition{{Addition: plan.Addition{Plan: planOfJoins(t, 1, c.joins).plan}}}
		if got := mayFillJob(planned, c.views); got != c.want {
			t.Errorf("%d views with %d joins: got %t, want %t", c.views, c.joins, got, c.want)
		}
	}
}

func TestLimits_AgreeWithTheCluster(t *testing.T) {
	for _, c := range []struct {
		queries, joins int
		parallelism    uint32
		want           string
	}{
		{1, 156, 2, ""}, {200, 3, 1, ""},
		{200, 4, 1, "states"}, {1, 156, 4, "lower parallelism"},
	} {
		spec := &holdfastv1.JobSpec{Name: "large", Checkpoint: &holdfastv1.CheckpointConfig{IntervalMs: 1000}}
		err := graphOf(spec, planOfJoins(t, c.queries, c.joins), c.parallelism, coordinator.MaxVersion)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
		spec.Operators[0].Source = &holdfastv1.SourceSpec{Connector: "kafka", Topics: []string{"t"}}
		spec, refused := jobspec.Normalize(spec, coordinator.MaxVersion)
		if refused == nil {
			refused = coordinator.CheckGraph(spec, coordinator.MaxVersion)
		}
		if (refused == nil) != (err == nil) {
			t.Errorf("%+v: EXPLAIN says %v, but the cluster says %v", c, err, refused)
		}
	}
}
