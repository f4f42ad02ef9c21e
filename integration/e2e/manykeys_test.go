package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// TestQuickStart_TenMillionKeys follows the Go quick start, and gives its job ten million more words before the page cleans up.
func TestQuickStart_TenMillionKeys(t *testing.T) {
	if !harness.LargeState() {
		t.Skip("make many-keys runs this test")
	}
	env := harness.RequireEnv(t, harness.EnvBin, harness.EnvKafka)
	blocks := readPage(t, filepath.Join(harness.ModuleRoot(t), "docs", "quickstart-go.md"))
	end := slices.IndexFunc(blocks, func(b *block) bool { return strings.HasPrefix(b.text, "holdfast cancel") })
	if end < 0 {
		t.Fatal("the page does not cancel its job")
	}
	newReader(t, env[1]).follow(slices.Insert(blocks, end, readPage(t, filepath.Join("testdata", "manykeys.md"))...))
}
