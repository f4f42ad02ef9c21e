package sqljob

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
)

func TestNeedsLaterNodes(t *testing.T) {
	for selected, want := range map[string]bool{
		"sum(n), string_agg(s, ',' ORDER BY n)": false, "n = ANY (ARRAY[1, 2]), upper(s)": false, "rank() OVER (ORDER BY n)": false,
		"ARRAY[n]": true, "generate_series(1, n)": true, "exp(n::float8)": true,
	} {
		script, err := plan.Compile(t.Context(), plan.Request{Text: "SELECT " + selected + " FROM (VALUES (1, 'a'), (2, 'b')) v (n, s)"})
		require.NoError(t, err)
		if got := needsLaterNodes(script.Plan); got != want {
			t.Errorf("%s needs later nodes than those of 0.4.0: %v, want %v", selected, got, want)
		}
	}
}
