package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
)

// checked returns an observer that checks the tree before and after each pass.
func checked(t *testing.T) logical.Observer {
	return func(pass string, before, after *logical.Node) {
		if err := logical.CheckPass(pass, before, after); err != nil {
			t.Error(err)
		}
	}
}

// Each case has the name of a pass, a script, and the trees before and after that pass.
func TestPasses_Examples(t *testing.T) {
	shown := map[string]bool{}
	golden(t, "passes.txt", func(text string) (trees string) {
		name, script, _ := strings.Cut(text, ": ")
		r := request(t, script)
		r.Observe = func(pass string, before, after *logical.Node) {
			checked(t)(pass, before, after)
			shown[pass] = shown[pass] || pass == name && before.String() != after.String()
			if pass == name {
				trees += fmt.Sprintf("%s=>\n%s", before, after)
			}
		}
		_, err := plan.Compile(t.Context(), r)
		require.NoError(t, err)
		return trees
	})
	for pass, ok := range shown {
		if !ok {
			t.Errorf("testdata/passes.txt has no example that the pass %q changes", pass)
		}
	}
}
