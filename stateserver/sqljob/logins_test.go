package sqljob

import (
	"strings"
	"testing"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Rule Q115.
func TestLogins_AreAppliedToAPlanThatThePlannerNoLongerChooses(t *testing.T) {
	const script = `CREATE SERVER a FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" 'a:1');
		CREATE SERVER b FOREIGN DATA WRAPPER kafka OPTIONS ("bootstrap.servers" 'b:1');
		CREATE FOREIGN TABLE x (k int) SERVER a OPTIONS (topic 'x'); CREATE FOREIGN TABLE y (k int) SERVER b OPTIONS (topic 'y');
		CREATE MATERIALIZED VIEW v AS SELECT k, count(*) FROM (TABLE x UNION ALL TABLE y) xy WHERE k IN (1, 2) GROUP BY k`
	planFor := func(r *holdfastv1.SubmitSqlRequest) *stored {
		request := viewRequest("")
		request.Text, request.Database = r.Text, r.Database
		return planRequested(t, request)
	}
	first := &holdfastv1.SubmitSqlRequest{Text: script, Database: map[string]string{"url": "shop"}}
	for _, c := range []struct {
		from, to, url string
		// `hasText` is set if the job has stored its script. `want` has the logins in the order of the operators, or is empty for a refusal.
		hasText bool
		want    string
	}{
		{"", "", "moved", false, "a:1 b:1 moved"},
		{"'b:1'", "'another:1'", "shop", false, "a:1 another:1 shop"},
		{"'a:1'", `'c:1', "security.protocol" 'SSL'`, "moved", true, "c:1SSL b:1 moved"},
		{"CREATE MAT", "-- edited\n CREATE MAT", "shop", true, "a:1 b:1 shop"},
		{"(1, 2)", "(1, 3)", "moved", true, ""},
		{"(1, 2)", "(1, 3)", "moved", false, ""},
		{"topic 'y'", "topic 'z'", "shop", true, ""},
	} {
		earlier := planFor(first)
		earlier.results()[0].Surrogate = !earlier.results()[0].Surrogate
		earlier.script.Digest = digestOf(first)
		if c.hasText {
			earlier.script.Text, earlier.script.Database = first.Text, first.Database
		}
		request := &holdfastv1.SubmitSqlRequest{Text: strings.Replace(script, c.from, c.to, 1), Database: map[string]string{"url": c.url}}
		next := planFor(request)
		var logins []string
		if keepPlan(request, next, earlier) && continues(next.plan, earlier.plan) {
			for _, o := range next.operators(func(o *planv1.Operator) bool { return reachedBy(o) != nil }) {
				p := reachedBy(o).Properties
				logins = append(logins, p["bootstrap.servers"]+p["security.protocol"]+p["url"])
			}
		}
		if got := strings.Join(logins, " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
