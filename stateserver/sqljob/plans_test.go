package sqljob

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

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
	return plan.Request{Text: start + query, Database: map[string]string{"url": "shop"}, Catalog: oneTable{}}
}

func planView(t *testing.T, query string) *stored { return planRequested(t, viewRequest(query)) }

func planRequested(t *testing.T, r plan.Request) *stored {
	t.Helper()
	script, err := plan.Compile(t.Context(), r)
	require.NoError(t, err)
	return &stored{plan: script.Plan, script: &holdfastv1.SqlScript{}}
}

// A generation without the layouts of Q43 to Q45 would overlook the packed and the queued rows.
func TestRollback_KeepsTheLayoutsForLargeInputs(t *testing.T) {
	plain, bulk := &holdfastv1.JobSpec{}, &holdfastv1.JobSpec{}
	for _, spec := range []*holdfastv1.JobSpec{plain, bulk} {
		require.NoError(t, graphOf(spec, planView(t, "TABLE t"), 1, coordinator.MaxVersion))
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

// Rule Q133.
func TestRepair_KeepsTheSurrogateKeyOfAView(t *testing.T) {
	r := viewRequest("TABLE t")
	old := planRequested(t, r)
	if old.results()[0].Surrogate {
		t.Fatal("a new view with a natural key has a surrogate one")
	}
	old.results()[0].Surrogate = true
	r.Kept = old.keptViews()
	if !planRequested(t, r).results()[0].Surrogate {
		t.Error("a repair would drop the surrogate key")
	}
}

func TestStoredPlan_IsMigratedButRepeatedAsItWasWritten(t *testing.T) {
	old := planRequested(t, eventRequest("CREATE MATERIALIZED VIEW v AS SELECT * FROM e ORDER BY k LIMIT 3"))
	top := old.operators(func(o *planv1.Operator) bool { return o.GetTop() != nil })[0].GetTop()
	want := top.Layout
	top.Layout = planv1.TopLayout_TOP_LAYOUT_UNSPECIFIED
	written, repeated := &holdfastv1.JobSpec{}, &holdfastv1.JobSpec{}
	require.NoError(t, graphOf(written, old, 1, coordinator.MaxVersion))
	read, err := readStored(written.Operators)
	require.NoError(t, err)
	if want != planv1.TopLayout_TOP_LAYOUT_SHORT || !read.has(func(o *planv1.Operator) bool { return o.GetTop().GetLayout() == want }) {
		t.Errorf("the plan is read as %v, want a top with the short layout", read.plan)
	}
	require.NoError(t, graphOf(repeated, read, 1, coordinator.MaxVersion))
	if !slices.EqualFunc(written.Operators, repeated.Operators, func(a, b *holdfastv1.Operator) bool { return proto.Equal(a.Sql, b.Sql) }) {
		t.Errorf("the job is submitted again as %v, want %v", repeated, written)
	}
}

func TestHistory_OnlyTheUserRebuildsAViewOfATopic(t *testing.T) {
	if err := checkRecomputable(planView(t, "TABLE e")); !strings.Contains(fmt.Sprint(err), "--rebuild") {
		t.Errorf("a view of a topic gives %v, want a refusal", err)
	}
	require.NoError(t, checkRecomputable(planView(t, "TABLE t")))
}
