package plan_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// checked returns an observer that checks the tree before and after each pass.
func checked(t *testing.T) logical.Observer {
	return func(pass string, before, after *logical.Node) {
		if err := logical.CheckPass(pass, before, after); err != nil {
			t.Error(err)
		}
	}
}

// phonetic is a catalog whose database has one function, which returns an integer.
type phonetic struct {
	shop
	catalog.Computer
}

func (p phonetic) Database(context.Context, map[string]string) (catalog.Database, error) {
	return p, nil
}

func (phonetic) Objects(_ context.Context, name *planv1.Definition) (all []catalog.Object, digest string, _ error) {
	if name.Name == "difference" {
		all = append(all, catalog.Object{Least: 2, Most: 2, Volatility: "i", Extension: "fuzzystrmatch"})
	}
	return all, "", nil
}

func (phonetic) TypeOf(context.Context, *planv1.DelegatedCall) (*planv1.Type, error) {
	return &planv1.Type{Kind: planv1.Kind_KIND_INT4}, nil
}

// Each case has the name of a pass, a script, and the trees before and after that pass.
func TestPasses_Examples(t *testing.T) {
	shown := map[string]bool{}
	golden(t, "passes.txt", func(text string) (trees string) {
		name, script, _ := strings.Cut(text, ": ")
		r := request(t, script)
		r.Catalog = phonetic{shop: newShop()}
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
