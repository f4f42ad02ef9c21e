package integration

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

var (
	// firstCell is what a reader sees, in docs/reference/troubleshooting.md, and lastCell the examples
	// of docs/reference/observing.md.
	firstCell = regexp.MustCompile(`(?m)^\| ([^|]*) \|`)
	lastCell  = regexp.MustCompile("(?m)^\\| `(?:error|warn|info|debug)` .* \\| ([^|]*) \\|$")
	quoted    = regexp.MustCompile("`([^`]+)`")
)

// TestPages_MessagesAreInTheSource: a reader searches the pages for what a program said, so the
// texts must be those of the programs.
func TestPages_MessagesAreInTheSource(t *testing.T) {
	root := harness.ModuleRoot(t)
	source := productionCode(t, root)
	for page, cells := range map[string]*regexp.Regexp{"reference/troubleshooting.md": firstCell, "reference/observing.md": lastCell} {
		text, err := os.ReadFile(filepath.Join(root, "docs", page))
		require.NoError(t, err)
		found := 0
		for _, cell := range cells.FindAllStringSubmatch(string(text), -1) {
			for _, message := range quoted.FindAllStringSubmatch(cell[1], -1) {
				for part := range strings.SplitSeq(message[1], "…") {
					found++
					if !strings.Contains(source, strings.TrimSpace(part)) {
						t.Errorf("docs/%s: no program says %q", page, part)
					}
				}
			}
		}
		if found < 10 {
			t.Errorf("docs/%s has %d messages: are they still where this test looks?", page, found)
		}
	}
}

// productionCode returns the text of all Go files but tests and generated ones.
func productionCode(t *testing.T, root string) string {
	t.Helper()
	b := strings.Builder{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		name := d.Name()
		switch {
		case err != nil:
			return err
		case d.IsDir() && (path != root && strings.HasPrefix(name, ".") || name == "build" || name == "bin" || name == "integration"):
			return filepath.SkipDir
		case filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		text, err := os.ReadFile(path)
		b.Write(text)
		return err
	})
	require.NoError(t, err)
	return b.String()
}

// TestPages_LanguagesHasTheExamples: the page quotes both programs.
func TestPages_LanguagesHasTheExamples(t *testing.T) {
	root := harness.ModuleRoot(t)
	read := func(path string) string {
		text, err := os.ReadFile(filepath.Join(root, path))
		require.NoError(t, err)
		return string(text)
	}
	page := read("docs/guides/languages.md")
	for language, path := range map[string]string{"go": "clients/go/examples/payments/main.go", "python": "clients/python/examples/scorer.py"} {
		_, rest, _ := strings.Cut(page, path)
		quote := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(rest)
		if quote == nil {
			t.Fatalf("docs/guides/languages.md does not quote %s", path)
		}
		for line := range strings.Lines(quote[1]) {
			if !strings.Contains(read(path), line) {
				t.Errorf("docs/guides/languages.md has %q, and %s does not", line, path)
			}
		}
	}
}

var (
	namedPage = regexp.MustCompile(`\bdocs/[a-z/-]+\.md(#[a-z0-9-]+)?`)
	heading   = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	// notInAnchor matches the characters that GitHub leaves out of the anchor of a heading.
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

func TestPages_ThatTheSourceNamesExist(t *testing.T) {
	root := harness.ModuleRoot(t)
	names := namedPage.FindAllString(productionCode(t, root), -1)
	if len(names) < 50 {
		t.Fatalf("the source names only %d pages", len(names))
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		path, anchor, _ := strings.Cut(name, "#")
		page, err := os.ReadFile(filepath.Join(root, path))
		isNamed := func(m []string) bool {
			return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor
		}
		if err != nil || anchor != "" && !slices.ContainsFunc(heading.FindAllStringSubmatch(string(page), -1), isNamed) {
			t.Errorf("the source names %s, which does not exist", name)
		}
	}
}
