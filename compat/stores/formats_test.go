package stores

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

func formats(t *testing.T) string {
	t.Helper()
	return strings.Join(check.List(t, filepath.Join(check.Root(), "compat", "README.md")), "\n")
}

// TestStores_AreInTheTableOfFormats looks for each release in the table of what it was the first to write.
func TestStores_AreInTheTableOfFormats(t *testing.T) {
	stores, err := filepath.Glob("*.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	for _, store := range stores {
		if release := strings.TrimSuffix(store, ".tar.gz"); !strings.Contains(formats(t), "| "+release+" |") {
			t.Errorf("compat/README.md does not say which formats begin with %s", release)
		}
	}
}
