package access

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"sync"

	"github.com/holdfast-io/holdfast/stateserver/access/tokens"
)

// tokenFile holds the last valid content of the token file.
type tokenFile struct {
	path string
	log  *slog.Logger

	mu      sync.Mutex
	content []byte
	byHash  map[string]tokens.Entry
	// `changes` counts how many times new content was loaded.
	changes uint64
	// problem is the last problem that was logged about the file.
	problem string
}

// openTokenFile reads the token file, which must be valid. An empty path means that there is no token file.
func openTokenFile(path string, log *slog.Logger) (*tokenFile, error) {
	if path == "" {
		return nil, nil
	}
	f := &tokenFile{path: path, log: log}
	return f, f.read()
}

// read loads the file if it has changed. The caller holds mu.
func (f *tokenFile) read() error {
	content, err := os.ReadFile(f.path)
	if err != nil {
		return fmt.Errorf("access.tokens.file: %w", err)
	}
	if f.byHash != nil && bytes.Equal(content, f.content) {
		return nil
	}
	entries, err := tokens.Parse(content)
	if err != nil {
		return fmt.Errorf("access.tokens.file: %s: %w", f.path, err)
	}
	f.content, f.byHash = content, make(map[string]tokens.Entry, len(entries))
	for _, e := range entries {
		f.byHash[e.SHA256] = e
	}
	f.changes++
	return nil
}

// refresh reads the file again, and returns a number that rises whenever the tokens have changed.
func (f *tokenFile) refresh() uint64 {
	if f == nil {
		return 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch err := f.read(); {
	case err == nil:
		f.problem = ""
	case err.Error() != f.problem:
		f.problem = err.Error()
		f.log.Warn("the changed token file is invalid; the previous tokens stay valid", "err", err)
	}
	return f.changes
}

// find returns the entry for a token. It looks up the token's hash, so that the lookup time reveals nothing about valid tokens. If
// the token is unknown, find rereads the file, because the token may have just been added.
func (f *tokenFile) find(token string) (tokens.Entry, bool) {
	if f == nil {
		return tokens.Entry{}, false
	}
	hash := tokens.Hash(token)
	if e, ok := f.known(hash); ok {
		return e, true
	}
	f.refresh()
	return f.known(hash)
}

func (f *tokenFile) known(hash string) (tokens.Entry, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	e, ok := f.byHash[hash]
	return e, ok
}
