package backend

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// Set holds the backends of one node, and creates each on first use.
type Set struct {
	registry *Registry
	env      Env

	mu     sync.Mutex
	made   map[string]Backend
	closed bool
}

// NewSet creates a node's set of backends. Each backend receives a copy of env whose Dir is the backend's own subdirectory of
// env.Dir. NewSet removes these subdirectories, because files left by an earlier process are of no use. It leaves anything else in
// env.Dir alone.
func NewSet(registry *Registry, env Env) (*Set, error) {
	if env.Option == nil {
		env.Option = func(string) string { return "" }
	}
	if env.Logger == nil {
		env.Logger = slog.New(slog.DiscardHandler)
	}
	for _, name := range registry.Names() {
		dir := filepath.Join(env.Dir, name)
		if err := os.RemoveAll(dir); err != nil {
			return nil, fmt.Errorf("remove the working state that an earlier process left in %s: %w", dir, err)
		}
	}
	return &Set{registry: registry, env: env, made: map[string]Backend{}}, nil
}

// Names lists the backends that a job can use on this node, apart from Memory.
func (s *Set) Names() []string { return s.registry.Names() }

// Get returns the named backend. It creates the backend and its directory on first use.
func (s *Set) Get(name string) (Backend, error) {
	name = s.registry.Canonical(name)
	factory, err := s.registry.Lookup(name)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, fmt.Errorf("state backend %q: this node is stopping", name)
	}
	if b := s.made[name]; b != nil {
		return b, nil
	}
	env := s.env
	env.Dir = filepath.Join(s.env.Dir, name)
	env.Logger = s.env.Logger.With("backend", name)
	if err := os.MkdirAll(env.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("make the directory of state backend %q: %w", name, err)
	}
	b, err := factory(env)
	if err != nil {
		return nil, fmt.Errorf("create state backend %q: %w", name, err)
	}
	s.made[name] = b
	return b, nil
}

// Scratch returns a directory on the node's disk for temporary files. The caller removes the files that it creates.
func (s *Set) Scratch() (string, error) {
	if err := os.MkdirAll(s.env.Dir, 0o700); err != nil {
		return "", fmt.Errorf("make the directory for working state: %w", err)
	}
	return s.env.Dir, nil
}

// Evict asks the backends to remove the copies that they keep on the disk.
func (s *Set) Evict() {
	s.mu.Lock()
	made := slices.Collect(maps.Values(s.made))
	s.mu.Unlock()
	for _, b := range made {
		if e, ok := b.(Evicter); ok {
			e.Evict()
		}
	}
}

// Close closes every backend that was created. Every State has been closed by then.
func (s *Set) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	var errs []error
	for name, b := range s.made {
		if err := b.Close(); err != nil {
			errs = append(errs, fmt.Errorf("close state backend %q: %w", name, err))
		}
	}
	clear(s.made)
	return errors.Join(errs...)
}
