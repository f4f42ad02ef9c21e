package integration

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"testing"
)

// mostLines is the length above which a file has more than one job.
const mostLines = 600

// mostFiles bounds the packages that everything new is drawn to, without their tests: more belongs in a package of its own.
var mostFiles = map[string]int{"stateserver": 25, "coordinator": 60}

var generated = regexp.MustCompile(`(?m)^// Code generated .* DO NOT EDIT\.$`)

func TestImports_FilesAndPackagesStaySmall(t *testing.T) {
	files := map[string]int{}
	for _, f := range moduleFiles(t) {
		if f.isTest() {
			continue
		}
		files[path.Dir(f.name)]++
		src, err := os.ReadFile(filepath.Join(moduleRoot(t), f.name))
		if err != nil {
			t.Fatal(err)
		}
		if n := bytes.Count(src, []byte("\n")); n > mostLines && !generated.Match(src) {
			t.Errorf("%s has %d lines, %d at most: split it by what it does", f.name, n, mostLines)
		}
	}
	for dir, most := range mostFiles {
		if n := files[dir]; n == 0 || n > most {
			t.Errorf("%s/ has %d files without tests, want 1 to %d", dir, n, most)
		}
	}
}
