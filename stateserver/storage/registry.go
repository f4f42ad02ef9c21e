package storage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Scheme opens the storages of one URL scheme.
type Scheme interface {
	// Open returns the storage of a directory at or below `root`. It returns ErrRefused for a path that escapes the root
	// indirectly, such as through a symbolic link, and ErrInvalidName for a path that the scheme cannot interpret. The root must
	// exist, but the directory need not. ctx applies only to this call.
	Open(ctx context.Context, root, dir Location) (Storage, error)
}

// Registry holds the schemes and roots of a node. It is safe for concurrent use.
type Registry struct {
	roots   Roots
	schemes map[string]Scheme

	mu    sync.Mutex
	calls map[string]*calls // by root
}

// NewRegistry creates a registry of schemes by name.
func NewRegistry(roots Roots, schemes map[string]Scheme) *Registry {
	return &Registry{roots: roots, schemes: maps.Clone(schemes), calls: map[string]*calls{}}
}

// Open returns the storage of a directory that lies below an allowed root. It fails with ErrInvalidName, ErrUnknownScheme,
// ErrRefused or an error of the scheme. Every call on the storage has a deadline. The caller must close the storage.
func (r *Registry) Open(ctx context.Context, url string) (Storage, error) {
	root, dir, err := r.Check(url)
	if err != nil {
		return nil, err
	}
	all := r.callsTo(root.String())
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, _, err := run(ctx, all, call[Storage]{
		op: "open", url: dir.String(), limit: callLimit,
		do: func() (Storage, error) { return r.schemes[dir.Scheme].Open(ctx, root, dir) },
		late: func(s Storage, err error) {
			if err == nil {
				_ = s.Close() // nobody has it
			}
		},
	})
	if err != nil {
		return nil, err
	}
	return &bounded{s: s, all: all}, nil
}

func (r *Registry) callsTo(root string) *calls {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.calls[root]
	if all == nil {
		all = &calls{}
		r.calls[root] = all
	}
	return all
}

// Check performs the checks of Open that need no access to the storage: the form of the URL, the scheme and the allowed roots.
func (r *Registry) Check(url string) (root, dir Location, err error) {
	dir, err = ParseLocation(url)
	if err != nil {
		return root, dir, err
	}
	if _, ok := r.schemes[dir.Scheme]; !ok {
		return root, dir, fmt.Errorf("%w: directory %s has the scheme %q; the schemes are %s",
			ErrUnknownScheme, dir, dir.Scheme, strings.Join(slices.Sorted(maps.Keys(r.schemes)), ", "))
	}
	root, err = r.roots.Find(dir)
	return root, dir, err
}
