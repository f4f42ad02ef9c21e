package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// memory remembers which jobs have passed on which files, for -resume. All checkouts of a user share it.
type memory struct {
	// dir stands for the caller's settings and all files other than Go tests.
	dir string
	// tests has the names and digests of the Go test files, by their directory.
	tests map[string]string
}

// openMemory returns the memory for the present content of the files, and for the caller's settings of tests.
func openMemory(files []string) (*memory, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	m := &memory{tests: map[string]string{}}
	hash := sha256.New()
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		line := fmt.Sprintf("%q %x\n", file, sha256.Sum256(content))
		if strings.HasSuffix(file, "_test.go") {
			m.tests[filepath.Dir(file)] += line
		} else {
			fmt.Fprint(hash, line)
		}
	}
	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		if strings.HasPrefix(variable, "HOLDFAST_") {
			fmt.Fprintf(hash, "%q\n", variable)
		}
	}
	m.dir = filepath.Join(cache, "holdfast", "passed", fmt.Sprintf("%x", hash.Sum(nil)[:16]))
	return m, os.MkdirAll(m.dir, 0o755)
}

// stamp returns the file whose existence says that the command has passed for the entry. A scenario is compiled without the tests of
// other packages, so they do not count for it. Checks and unit tests may read any file.
func (m *memory) stamp(e entry, command []string) string {
	tests := fmt.Sprint(m.tests)
	if e.test != "" {
		tests = m.tests[e.dir]
	}
	return filepath.Join(m.dir, fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %s", command, tests))))
}
