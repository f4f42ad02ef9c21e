//go:build full

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// TestQuickStart_TenMillionKeys follows each quick start, and gives its job ten million more words before the page cleans up.
func TestQuickStart_TenMillionKeys(t *testing.T) {
	kafka := harness.RequireEnv(t, harness.EnvBin, harness.EnvKafka)[1]
	for _, page := range []struct {
		language string
		suffix   string // of the names of the job and its topic
		without  string // a text of the block that installs the client in another way
		folder   string // where the page's files go, if it does not say so
	}{
		{language: "go"},
		{language: "python", suffix: "-py", without: "pip install"},
		{language: "java", suffix: "-java", without: "install-file"},
		{language: "typescript", suffix: "-ts", without: "git+file:", folder: "counter"},
	} {
		t.Run(page.language, func(t *testing.T) {
			r := readerWithClone(t, kafka)
			more := readPage(t, filepath.Join("testdata", "manykeys.md"))
			for _, b := range more {
				b.text = strings.NewReplacer("JOB", "wordcount"+page.suffix, "TOPIC", "words"+page.suffix).Replace(b.text)
			}
			text := strings.ReplaceAll(readText(t, harness.ModuleRoot(t), "docs", "guides", "quickstart-"+page.language+".md"), "```bash reader", "```bash")
			var blocks []*block
			for _, b := range readPage(t, writeText(t, filepath.Join(r.top, "page.md"), text)) {
				switch {
				case page.without != "" && strings.Contains(b.text, page.without):
					continue
				case b.mark != "":
					b.mark = filepath.Join(page.folder, b.mark)
				case strings.Contains(b.text, "holdfast run --"):
					b.text += "run=$!\n"
				case strings.HasPrefix(b.text, "holdfast cancel"):
					blocks = append(blocks, more...)
				}
				blocks = append(blocks, b)
			}
			if !slices.Contains(blocks, more[0]) {
				t.Fatal("the page does not cancel its job")
			}
			r.follow(blocks)
		})
	}
}

// readerWithClone returns a reader whose builds with Maven and npm use this user's downloads, and leave the checkout alone.
func readerWithClone(t *testing.T, kafka string) *reader {
	t.Helper()
	r := newReader(t, kafka)
	clone := filepath.Join(r.folder, "holdfast")
	require.NoError(t, os.Remove(clone))
	runTool(t, nil, "git", "clone", "-q", "--depth=1", "file://"+harness.ModuleRoot(t), clone)
	r.env = append(r.env, mavenOptions(t))
	for _, key := range []string{"cache", "userconfig"} {
		r.env = append(r.env, "npm_config_"+key+"="+strings.TrimSpace(runTool(t, nil, "npm", "config", "get", key)))
	}
	return r
}
