package sqljob

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func planRequested(t *testing.T, r plan.Request) *stored {
	script, err := plan.Compile(t.Context(), r)
	require.NoError(t, err)
	return &stored{plan: script.Plan, script: &holdfastv1.SqlScript{}}
}

// Rule Q103.
func TestForms_ComeFromTheFirstChoiceThatApplies(t *testing.T) {
	for _, c := range []struct {
		flag, set, running string
		choice             formsChoice
		want, refusal      string
	}{
		{want: forms050},
		{flag: forms040, want: forms040},
		{set: "'0.4.0'", want: forms040},
		{flag: forms050, set: "'0.4.0'", want: forms050},
		{choice: formsChoice{node: forms040, ended: forms050}, want: forms040},
		{choice: formsChoice{ended: forms040}, want: forms040},
		{choice: formsChoice{node: forms040, kept: forms050}, want: forms050},
		{choice: formsChoice{kept: forms050}, flag: forms040, want: forms040},
		{choice: formsChoice{node: forms040}, running: forms050, want: forms050},
		{choice: formsChoice{node: forms050}, running: forms040, want: forms040},
		{flag: forms040, running: forms040, want: forms040},
		{flag: forms040, running: forms050, refusal: "the job has the forms of 0.5.0"},
		{flag: "0.3.0", refusal: `sql.forms must be 0.4.0 or 0.5.0, got "0.3.0"`},
		{set: "0.4", refusal: `got "0.4"`},
		{set: "''", refusal: `got ""`},
	} {
		r, overrides := viewRequest("TABLE e"), map[string]string{}
		var running *stored
		if c.running != "" {
			r.FormerEdition = c.running == forms040
			running = planRequested(t, r)
		}
		if c.flag != "" {
			overrides[formsKey] = c.flag
		}
		if c.set != "" {
			r.Text += `; SET "sql.forms" = ` + c.set
		}
		got := ""
		err := c.choice.ask(r.Text, overrides, running, "--rebuild")
		if err == nil {
			got = planRequested(t, c.choice.apply(r)).forms()
		}
		if got != c.want || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%+v: got %q and %v", c, got, err)
		}
	}
}

// Rule Q115.
func TestFormerPlans_ListsCanBeEditedAndAmended(t *testing.T) {
	const query = "SELECT k, jsonb_agg(at) AS times, string_agg(k::text, ','), jsonb_agg(DISTINCT to_jsonb(k)) FROM e GROUP BY 1"
	wider := viewRequest(strings.Replace(query, " FROM", ", count(*) FROM", 1))
	for _, former := range []bool{true, false} {
		r := viewRequest(query)
		r.FormerValues = former
		base, view := planRequested(t, r), planRequested(t, wider)
		script, err := compileFitting(t.Context(), viewRequest(query+" -- edited"), base.fitting())
		if err != nil || !continues(script.Plan, base.plan) {
			t.Errorf("former lists %v: the edited script does not continue its state: %v", former, err)
		}
		amended, err := plan.Amender{Same: sameState}.Amend(base.plan, closestPlans(t.Context(), wider, base, []*stored{view})[view])
		if err != nil || amended.Caveat != "" {
			t.Errorf("former lists %v: got %v and the caveat %q", former, err, amended.Caveat)
		}
	}
}
