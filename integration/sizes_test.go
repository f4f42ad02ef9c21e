package integration

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// mostLines is the length above which a file has more than one job.
const mostLines = 600

var generated = regexp.MustCompile(`(?m)^// Code generated .* DO NOT EDIT\.$`)

func TestImports_FilesStaySmall(t *testing.T) {
	for _, f := range moduleFiles(t) {
		if f.isTest() {
			continue
		}
		src, err := os.ReadFile(filepath.Join(moduleRoot(t), f.name))
		if err != nil {
			t.Fatal(err)
		}
		if n := bytes.Count(src, []byte("\n")); n > mostLines && !generated.Match(src) {
			t.Errorf("%s has %d lines, %d at most: split it by what it does", f.name, n, mostLines)
		}
	}
}
