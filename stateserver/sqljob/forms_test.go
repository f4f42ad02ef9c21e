package sqljob

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Rule Q103.
func TestForms_AnEditMayNotMixEncodings(t *testing.T) {
	planWith := func(topic, options string) *stored {
		return planRequested(t, eventRequest(fmt.Sprintf(`CREATE FOREIGN TABLE sums (k int PRIMARY KEY, n numeric) SERVER bus OPTIONS (topic '%s'%s);
			INSERT INTO sums SELECT k, k * 1.5 FROM e`, topic, options)))
	}
	const asStrings = `, "json.decimals" 'string'`
	old := planWith("sums", asStrings)
	require.NoError(t, checkForms(planWith("sums", "").plan, old))
	for _, o := range old.plan.Operators {
		connectorOf(o).Edition = 0
	}
	for _, c := range []struct{ topic, options, want string }{
		{"sums", "", `add "json.decimals" 'string'`},
		{"sums", asStrings + `, "key.format" 'raw'`, `add "key.format" 'json'`},
		{"sums", asStrings + `, "key.format" 'json'`, "<nil>"},
		{"other", "", "<nil>"},
	} {
		if err := checkForms(planWith(c.topic, c.options).plan, old); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
	next := planWith("sums", asStrings)
	keepReading(next.plan, old)
	if next.has(func(o *planv1.Operator) bool { return readsRecords(o) && !hasOldForms(o) }) {
		t.Error("an edit changes how the job reads its topic")
	}
}

func TestForms_OnlyThoseOfTodayCanBeAskedFor(t *testing.T) {
	require.NoError(t, checkFormsOf(`SET "sql.forms" = '0.5.0'`))
	if err := checkFormsOf(`SET "sql.forms" = '0.4.0'`); !strings.Contains(fmt.Sprint(err), "json.decimals") {
		t.Errorf("got %v, want a refusal with the replacement", err)
	}
}
