package sqljob

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
)

// Rule Q103.
func TestEdition_IsKeptAndNeedsLaterNodesOnlyForNewForms(t *testing.T) {
	for _, c := range []struct {
		column, options string
		former, later   bool
	}{
		{"", "", true, false},
		{"", "", false, true},
		{"OPTIONS (metadata 'key')", "", true, true},
		{"", ", format 'csv'", true, true},
	} {
		text := fmt.Sprintf(`CREATE SERVER bus FOREIGN DATA WRAPPER kafka;
			CREATE FOREIGN TABLE t (k text %s, n int) SERVER bus OPTIONS (topic 't'%s); SELECT k FROM t`, c.column, c.options)
		script, err := plan.Compile(t.Context(), plan.Request{Text: text, FormerEdition: c.former})
		require.NoError(t, err)
		if former, later := (&stored{plan: script.Plan}).hasFormerEdition(), needsLaterNodes(script.Plan); former != c.former || later != c.later {
			t.Errorf("%+v: got former %v and later %v", c, former, later)
		}
	}
}
