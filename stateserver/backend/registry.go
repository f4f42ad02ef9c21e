package backend

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Memory is the name of the built-in backend that keeps state in the Raft log. No factory may have this name.
const Memory = "memory"

// nameRE matches the backend names that a job's specification can use.
var nameRE = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,31}$`)

// Registry holds a daemon's backend factories by name. A daemon has one Registry, and fills it before starting. A Registry is safe
// for concurrent use.
type Registry struct {
	mu        sync.RWMutex
	factories map[string]Factory
	aliases   map[string]string
}

// NewRegistry returns a registry without factories.
func NewRegistry() *Registry {
	return &Registry{factories: map[string]Factory{}, aliases: map[string]string{}}
}

// Register adds a factory under a name that jobs use as state.backend. It refuses names that are taken, including Memory and its old name
// jobmanager.
func (r *Registry) Register(name string, f Factory) error {
	if f == nil {
		return fmt.Errorf("register state backend %q: the factory is nil", name)
	}
	return r.add(name, func() { r.factories[name] = f })
}

// Alias gives a registered factory a second name.
func (r *Registry) Alias(alias, name string) error {
	if _, err := r.Lookup(name); err != nil {
		return fmt.Errorf("register state backend %q: %w", alias, err)
	}
	return r.add(alias, func() { r.aliases[alias] = name })
}

func (r *Registry) add(name string, put func()) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, isFactory := r.factories[name]
	_, isAlias := r.aliases[name]
	switch {
	case !nameRE.MatchString(name):
		return fmt.Errorf("register state backend %q: a name must be a lower-case letter followed by up to 31 lower-case letters, digits, - and _", name)
	case name == Memory || name == "jobmanager":
		return fmt.Errorf("register state backend %q: the name belongs to the built-in backend; choose another", name)
	case isFactory || isAlias:
		return fmt.Errorf("register state backend %q: the name is taken; choose another", name)
	}
	put()
	return nil
}

// Lookup finds a factory by name or alias. The error lists the registered names.
func (r *Registry) Lookup(name string) (Factory, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if f := r.factories[r.canonical(name)]; f != nil {
		return f, nil
	}
	return nil, fmt.Errorf("unknown state backend %q; this node has: %s", name, strings.Join(append([]string{Memory}, r.names()...), ", "))
}

// Canonical resolves an alias; any other name is returned as it is.
func (r *Registry) Canonical(name string) string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.canonical(name)
}

func (r *Registry) canonical(name string) string {
	if to, ok := r.aliases[name]; ok {
		return to
	}
	return name
}

// Names lists the factories, sorted, without aliases.
func (r *Registry) Names() []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.names()
}

func (r *Registry) names() []string { return slices.Sorted(maps.Keys(r.factories)) }
