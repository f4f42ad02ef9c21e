package sqljob

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/engine/sqltask"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// oneTable is a catalog whose database has the table t.
type oneTable struct{ catalog.Catalog }

type oneTableDatabase struct{ catalog.Database }

func (oneTable) Database(context.Context, map[string]string) (catalog.Database, error) {
	return oneTableDatabase{}, nil
}

func (oneTableDatabase) CheckUses(context.Context, []*planv1.Use, []string) (*catalog.Conflict, error) {
	return nil, nil
}

func (oneTableDatabase) Info() catalog.Info {
	return catalog.Info{Identity: "shop", Schema: "public", Session: &planv1.Session{}}
}

func (oneTableDatabase) Table(_ context.Context, _, name string) (*catalog.Table, error) {
	if name != "t" {
		return nil, nil
	}
	integer := value.TypeOf(planv1.Kind_KIND_INT4)
	columns := []*planv1.Column{{Name: "id", Type: integer, NotNull: true}, {Name: "k", Type: integer}}
	return &catalog.Table{Schema: "public", Name: name, Columns: columns, Key: []uint32{0}, PrimaryKey: []uint32{0}}, nil
}

func viewRequest(query string) plan.Request {
	const start = `SET TIME ZONE 'Europe/Berlin'; CREATE SERVER bus FOREIGN DATA WRAPPER kafka;
		CREATE FOREIGN TABLE e (k int, at timestamptz) SERVER bus OPTIONS (topic 'e', "event-time" 'at'); CREATE MATERIALIZED VIEW v AS `
	return plan.Request{Text: start + query, Database: map[string]string{"url": "shop"}, Catalog: oneTable{}, FormerEdition: true}
}

func planView(t *testing.T, query string, former bool) *stored {
	r := viewRequest(query)
	r.FormerPlan = former
	script, err := plan.Compile(t.Context(), r)
	require.NoError(t, err)
	return &stored{plan: script.Plan, script: &holdfastv1.SqlScript{}}
}

const dailyCounts = "SELECT window_start, count(*) FROM tumble(e, at, '1 day') GROUP BY 1"

// Rule Q115.
func TestFormerPlans_AnEditedScriptKeepsItsState(t *testing.T) {
	for _, query := range []string{
		"SELECT a.id FROM t a JOIN t b ON a.k = b.id; CREATE MATERIALIZED VIEW w AS SELECT b.k FROM t a JOIN t b ON a.k = b.id",
		"SELECT (SELECT r.at FROM e r WHERE r.k = e.k AND r.at < e.at ORDER BY r.at DESC LIMIT 1) FROM e",
		dailyCounts, strings.Replace(dailyCounts, "day", "month", 1),
	} {
		former, present := planView(t, query, true), planView(t, query, false)
		if continues(present.plan, former.plan) {
			t.Errorf("%s: want another plan, which release 0.4.0 can run", query)
		}
		for _, c := range []struct{ earlier, want *stored }{{former, former}, {present, present}, {nil, present}, {planView(t, "TABLE t", true), present}} {
			script, err := compileFitting(t.Context(), viewRequest(query+" -- edited"), c.earlier.fitting())
			require.NoError(t, err)
			if !continues(script.Plan, c.want.plan) {
				t.Errorf("%s has the plan\n%swant\n%s", query, plan.Explain(script.Plan), plan.Explain(c.want.plan))
			}
		}
	}
}

func TestFormerPlans_LocalWindowsCanBeAmended(t *testing.T) {
	wider := strings.Replace(dailyCounts, "count(*)", "count(*), sum(k)", 1)
	for _, former := range []bool{true, false} {
		base, view := planView(t, dailyCounts, former), planView(t, wider, false)
		amended, err := plan.Amender{Same: sameState}.Amend(base.plan, closestPlans(t.Context(), viewRequest(wider), base, []*stored{view})[view])
		if err != nil || amended.Caveat != "" {
			t.Errorf("former plan %v: got %v and the caveat %q", former, err, amended.Caveat)
		}
	}
}

// A generation without the layouts of Q43 to Q45 would overlook the packed and the queued rows.
func TestRollback_KeepsTheLayoutsForLargeInputs(t *testing.T) {
	plain, bulk := &holdfastv1.JobSpec{}, &holdfastv1.JobSpec{}
	for _, spec := range []*holdfastv1.JobSpec{plain, bulk} {
		require.NoError(t, graphOf(spec, planView(t, "TABLE t", false), 1, coordinator.MaxVersion))
	}
	bulk.Operators[len(bulk.Operators)-1].OperatorStates = []*holdfastv1.OperatorStateDescriptor{{Name: sqltask.BulkState}}
	s := new(Service)
	require.NoError(t, s.CheckRollback(plain, plain))
	require.NoError(t, s.CheckRollback(bulk, bulk))
	if err := s.CheckRollback(plain, bulk); !strings.Contains(fmt.Sprint(err), "submit its script again") {
		t.Errorf("a rollback to the earlier layouts gives %v", err)
	}
}

func eventRequest(statement string) plan.Request {
	const start = `CREATE SERVER bus FOREIGN DATA WRAPPER kafka;
		CREATE FOREIGN TABLE e (k int, at timestamptz) SERVER bus OPTIONS (topic 'e', "event-time" 'at');
		CREATE FOREIGN TABLE latest (k int PRIMARY KEY, at timestamptz) SERVER bus OPTIONS (topic 'latest');`
	return plan.Request{Text: start + statement, Database: map[string]string{"url": "shop"}, Catalog: oneTable{}}
}

// Rule Q133.
func TestFormerPlans_APipelineOfEventsKeepsItsState(t *testing.T) {
	for _, statement := range []string{
		"INSERT INTO latest TABLE e", "INSERT INTO latest SELECT DISTINCT ON (k) * FROM e",
		`SET "table.exec.state.ttl" = '1 h'; INSERT INTO t SELECT k, count(*) FROM e GROUP BY k`,
		"CREATE MATERIALIZED VIEW v AS SELECT window_start, count(*) FROM tumble(e, at, '1 h') GROUP BY window_start, window_end",
	} {
		r := eventRequest(statement)
		r.FormerModes = true
		former, err := plan.Compile(t.Context(), r)
		require.NoError(t, err)
		earlier := &stored{plan: former.Plan, script: &holdfastv1.SqlScript{}}
		script, err := compileFitting(t.Context(), eventRequest(statement+" -- edited"), earlier.fitting())
		require.NoError(t, err)
		if !continues(script.Plan, former.Plan) {
			t.Errorf("%s has the plan\n%swant\n%s", statement, plan.Explain(script.Plan), plan.Explain(former.Plan))
		}
	}
}

func TestTimeToLive_OnlyItsLengthCanChange(t *testing.T) {
	planFor := func(length string) *planv1.Plan {
		script, err := plan.Compile(t.Context(), eventRequest(`SET "sql.state-ttl" = '`+length+`'; SELECT k, count(*) FROM e GROUP BY k`))
		require.NoError(t, err)
		return script.Plan
	}
	if !continues(planFor("2 h"), planFor("1 h")) || continues(planFor("1 h"), planFor("0")) || continues(planFor("0"), planFor("1 h")) {
		t.Error("want the state to fit another length, but not a plan with or without a time to live")
	}
}
