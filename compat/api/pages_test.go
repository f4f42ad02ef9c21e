package api

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

var (
	heading = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	// notInAnchor matches the characters that GitHub leaves out of the anchor of a heading.
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// TestPages checks that the pages and headings to which released programs send their users still exist.
func TestPages(t *testing.T) {
	for _, line := range check.List(t, "pages.txt") {
		path, anchor, _ := strings.Cut(line, "#")
		page, err := os.ReadFile(filepath.Join(check.Root(), path))
		switch {
		case err != nil:
			t.Errorf("a release names %s, so the file must keep its path: %v", line, err)
		case anchor != "" && !hasAnchor(string(page), anchor):
			t.Errorf("a release names %s, but the page has no such heading", line)
		}
	}
}

func hasAnchor(page, anchor string) bool {
	for _, m := range heading.FindAllStringSubmatch(page, -1) {
		words := notInAnchor.ReplaceAllString(strings.ToLower(m[1]), "")
		if strings.ReplaceAll(words, " ", "-") == anchor {
			return true
		}
	}
	return false
}
