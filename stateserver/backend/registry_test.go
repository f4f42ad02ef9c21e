package backend

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type noBackend struct{ closed *int }

func (noBackend) Open(context.Context, Spec) (State, error) {
	return nil, errors.New("opens nothing")
}

func (noBackend) ReadSnapshot(context.Context, Spec, Files, []*holdfastv1.StateHandle) (Entries, error) {
	return nil, errors.New("reads nothing")
}

func (b noBackend) Close() error {
	*b.closed++
	return nil
}

// TestRegistry_Names: who is refused, who is found, and what a wrong name is told.
func TestRegistry_Names(t *testing.T) {
	r := NewRegistry()
	factory := func(Env) (Backend, error) { return noBackend{new(int)}, nil }
	require.NoError(t, errors.Join(r.Register("filesystem", factory), r.Register("mine", factory), r.Alias("hashmap", "filesystem")))
	for name, want := range map[string]string{
		"mine": "taken", "hashmap": "taken", "memory": "built-in", "jobmanager": "built-in", "": "a name must be", "Mine": "a name must be", "a/b": "a name must be", "..": "a name must be",
	} {
		if err := r.Register(name, factory); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Register(%q) = %v, want one with %q", name, err, want)
		}
	}
	if err := r.Register("other", nil); err == nil {
		t.Error("a nil factory is registered")
	}
	if err := r.Alias("x", "nobody"); err == nil {
		t.Error("an alias of nothing is registered")
	}
	if _, err := r.Lookup("hashmap"); err != nil {
		t.Error(err)
	}
	_, err := r.Lookup("rocksdb")
	if want := `unknown state backend "rocksdb"; this node has: memory, filesystem, mine`; err == nil || err.Error() != want {
		t.Errorf("Lookup of an unknown name: %v, want %s", err, want)
	}
}

// TestSet_MakesEachBackendOnce, in an empty directory of its own. What an earlier
// process left of any backend goes before the first one is needed.
func TestSet_MakesEachBackendOnce(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	for _, name := range []string{"mine", "of somebody else"} {
		left := filepath.Join(dir, name, "left")
		require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(left), 0o700), os.WriteFile(left, nil, 0o600)))
	}
	made, closed := 0, 0
	r := NewRegistry()
	err := r.Register("mine", func(env Env) (Backend, error) {
		made++
		if found, err := os.ReadDir(env.Dir); err != nil || len(found) != 0 || env.Option("x") != "" || env.Logger == nil {
			t.Errorf("%s has %v, %v", env.Dir, found, err)
		}
		return noBackend{&closed}, nil
	})
	require.NoError(t, err)
	s, err := NewSet(r, Env{Dir: dir})
	require.NoError(t, err)
	if _, err := os.Stat(filepath.Join(dir, "of somebody else", "left")); err != nil {
		t.Errorf("a directory of no backend: %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "mine")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the working state of an earlier process is there: %v", err)
	}
	for range 2 {
		if _, err := s.Get("mine"); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil || made != 1 || closed != 1 {
		t.Errorf("made %d, closed %d, %v", made, closed, err)
	}
	if _, err := s.Get("mine"); err == nil {
		t.Error("a closed set makes backends")
	}
}
