// Package refcount shares open resources between their users.
package refcount

import "sync"

// Map keeps one resource open for each key, as long as the resource has users. A Map is safe for concurrent use.
type Map[V any] struct {
	close func(V)
	mu    *sync.Mutex
	open  map[string]*entry[V]
}

type entry[V any] struct {
	users int
	ready sync.Once
	v     V
	err   error
}

// New returns a map that calls the given function when a resource has lost its last user.
func New[V any](close func(V)) Map[V] {
	return Map[V]{close: close, mu: &sync.Mutex{}, open: map[string]*entry[V]{}}
}

// Get returns the resource for a key, and opens the resource if necessary. A concurrent caller for the same key waits for that
// open, but callers for other keys do not. Unless there is an error, the caller must call `release` once.
func (s Map[V]) Get(key string, open func() (V, error)) (v V, release func(), err error) {
	s.mu.Lock()
	e := s.open[key]
	if e == nil {
		e = &entry[V]{}
		s.open[key] = e
	}
	e.users++
	s.mu.Unlock()
	e.ready.Do(func() { e.v, e.err = open() })
	release = sync.OnceFunc(func() { s.release(key, e) })
	if e.err != nil {
		release()
		return v, nil, e.err
	}
	return e.v, release, nil
}

func (s Map[V]) release(key string, e *entry[V]) {
	s.mu.Lock()
	e.users--
	last := e.users == 0
	if (last || e.err != nil) && s.open[key] == e {
		delete(s.open, key)
	}
	s.mu.Unlock()
	if last && e.err == nil {
		s.close(e.v)
	}
}
