package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// memory remembers which jobs have passed on one work tree, for -resume. All checkouts of a user share it.
type memory struct{ dir string }

// openMemory returns the memory for the present content of the files, and for the caller's settings of tests.
func openMemory(files []string) (*memory, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	hash := sha256.New()
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(hash, "%q %x\n", file, sha256.Sum256(content))
	}
	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		if strings.HasPrefix(variable, "HOLDFAST_") {
			fmt.Fprintf(hash, "%q\n", variable)
		}
	}
	m := &memory{dir: filepath.Join(cache, "holdfast", "passed", fmt.Sprintf("%x", hash.Sum(nil)[:16]))}
	return m, os.MkdirAll(m.dir, 0o755)
}

// stamp returns the file whose existence says that the command has passed.
func (m *memory) stamp(command []string) string {
	return filepath.Join(m.dir, fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", command))))
}
