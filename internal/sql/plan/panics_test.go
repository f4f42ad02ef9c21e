package plan_test

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
)

type panickingCatalog struct{ catalog.Catalog }

func (panickingCatalog) Database(context.Context, map[string]string) (catalog.Database, error) {
	panic("out of order")
}

func TestCompile_APanicIsAnError(t *testing.T) {
	_, err := plan.Compile(t.Context(), plan.Request{Text: "SELECT * FROM t", Database: map[string]string{"url": "shop"}, Catalog: panickingCatalog{}})
	if err == nil || !strings.Contains(err.Error(), "out of order") {
		t.Fatalf("got %v, want an error that names the panic", err)
	}
}
