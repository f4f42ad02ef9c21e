package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// memory remembers which jobs have passed with which inputs. All checkouts of a user share it.
type memory struct {
	dir string
	// hashes has the hash of each file of the project, in the order of files.
	files  []string
	hashes [][sha256.Size]byte
}

func openMemory(files []string) (*memory, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	m := &memory{dir: filepath.Join(cache, "holdfast", "passed"), files: files}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		m.hashes = append(m.hashes, sha256.Sum256(content))
	}
	return m, os.MkdirAll(m.dir, 0o755)
}

// stamp returns the file whose existence says that the command has passed with these inputs. The Makefile is always one of them.
func (m *memory) stamp(command, inputs []string) string {
	hash := sha256.New()
	fmt.Fprintf(hash, "%q\n", command)
	for i, file := range m.files {
		if file == "Makefile" || slices.ContainsFunc(inputs, func(top string) bool { return isWithin(file, top) }) {
			fmt.Fprintf(hash, "%q %x\n", file, m.hashes[i])
		}
	}
	return filepath.Join(m.dir, fmt.Sprintf("%x", hash.Sum(nil)[:16]))
}
