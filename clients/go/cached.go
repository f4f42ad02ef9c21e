package holdfast

import (
	"container/list"
	"context"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// Cached returns a function that caches the results of `load`. The cache holds at most `size` keys, evicting the least recently
// used, and each result expires after ttl. Concurrent calls for one key share one call of `load`. Errors are not cached. Call the
// returned function from the function passed to [MapAsync].
//
// The cache belongs to the process and is not state. The cached values are shared between callers and must not be modified.
func Cached[K comparable, V any](load func(context.Context, K) (V, error), size int, ttl time.Duration) func(context.Context, K) (V, error) {
	return (&cache[K, V]{load: load, size: max(size, 0), ttl: ttl, byKey: map[K]*list.Element{}}).get
}

type cache[K comparable, V any] struct {
	load func(context.Context, K) (V, error)
	size int
	ttl  time.Duration

	// mu guards the entries. byUse orders the entries by last use, most recent first.
	mu    sync.Mutex
	byKey map[K]*list.Element
	byUse list.List
}

// cacheEntry is one call of the function `load`, made with the context of its first caller. The fields declared below `done` may be
// read once `done` is closed.
type cacheEntry[K comparable, V any] struct {
	key     K
	ctx     context.Context
	done    chan struct{}
	value   V
	err     error
	expires time.Time
	// abandoned is set if the call failed after its context had ended. The other callers must not get that error.
	abandoned bool
}

func (c *cache[K, V]) get(ctx context.Context, key K) (none V, _ error) {
	for ctx.Err() == nil {
		e, isNew := c.entry(ctx, key)
		if isNew {
			e.value, e.err = chain.Recovered(func() (V, error) { return c.load(ctx, key) })
			e.expires, e.abandoned = time.Now().Add(c.ttl), e.err != nil && ctx.Err() != nil
			close(e.done)
		}
		select {
		case <-e.done:
		case <-e.ctx.Done():
		case <-ctx.Done():
		}
		if e.loaded() && !e.abandoned {
			return e.value, e.err
		}
	}
	return none, ctx.Err()
}

// `entry` returns the cache entry for a key. If isNew is true, the caller must load the entry's value.
func (c *cache[K, V]) entry(ctx context.Context, key K) (_ *cacheEntry[K, V], isNew bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at := c.byKey[key]; at != nil {
		if e := at.Value.(*cacheEntry[K, V]); e.usable() {
			c.byUse.MoveToFront(at)
			return e, false
		}
		c.byUse.Remove(at)
	}
	e := &cacheEntry[K, V]{key: key, ctx: ctx, done: make(chan struct{})}
	c.byKey[key] = c.byUse.PushFront(e)
	if c.byUse.Len() > c.size {
		delete(c.byKey, c.byUse.Remove(c.byUse.Back()).(*cacheEntry[K, V]).key)
	}
	return e, true
}

func (e *cacheEntry[K, V]) loaded() bool {
	select {
	case <-e.done:
		return true
	default:
		return false
	}
}

func (e *cacheEntry[K, V]) usable() bool {
	wanted := e.ctx.Err() == nil
	if e.loaded() {
		return e.err == nil && time.Now().Before(e.expires)
	}
	return wanted
}
