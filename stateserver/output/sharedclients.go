package output

import "sync"

// shared keeps what several publishers use open while one of them does.
type shared[V any] struct {
	close func(V)
	mu    *sync.Mutex
	open  map[string]*sharedEntry[V]
}

type sharedEntry[V any] struct {
	users int
	ready sync.Once
	v     V
	err   error
}

func newShared[V any](close func(V)) shared[V] {
	return shared[V]{close: close, mu: &sync.Mutex{}, open: map[string]*sharedEntry[V]{}}
}

// get opens what has a key, if nobody has it open. Who comes while it is being opened
// waits for that one, and nobody for another. release is called once, if there is no
// error.
func (s shared[V]) get(key string, open func() (V, error)) (v V, release func(), err error) {
	s.mu.Lock()
	e := s.open[key]
	if e == nil {
		e = &sharedEntry[V]{}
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

func (s shared[V]) release(key string, e *sharedEntry[V]) {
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
