package connector

import (
	"context"
	"maps"
	"sync"
	"time"
)

const (
	// lentFor is how long a node keeps a login that is neither lent again nor used.
	lentFor = 24 * time.Hour
	// mostLentBytes bounds the logins of all jobs. The least recently used one gives way.
	mostLentBytes = 64 << 20
	// lentOverhead is the approximate size of an empty login.
	lentOverhead = 1 << 10
)

// lentLogins holds the secrets that programs have lent to the node, only in memory. The zero value is ready for use.
type lentLogins struct {
	mu    sync.Mutex
	byKey map[string]*lentLogin
	// `added` is closed when a login is added. It is nil while nobody waits.
	added chan struct{}
}

type lentLogin struct {
	secrets map[string][]byte
	bytes   int
	usedAt  time.Time
}

// KeepLogin keeps secrets that a program has lent, in place of earlier ones with the same key. They must not be changed afterwards.
func (e *Env) KeepLogin(key string, secrets map[string][]byte) {
	l := &e.lent
	l.mu.Lock()
	defer l.mu.Unlock()
	login := &lentLogin{secrets: secrets, bytes: lentOverhead, usedAt: time.Now()}
	for name, value := range secrets {
		login.bytes += len(name) + len(value)
	}
	if l.byKey == nil {
		l.byKey = map[string]*lentLogin{}
	}
	l.byKey[key] = login
	l.trim()
	if l.added != nil {
		close(l.added)
		l.added = nil
	}
}

// `trim` forgets the logins that have expired or do not fit. The caller holds mu.
func (l *lentLogins) trim() {
	maps.DeleteFunc(l.byKey, func(_ string, x *lentLogin) bool { return time.Since(x.usedAt) > lentFor })
	for {
		bytes, oldest := 0, ""
		for key, x := range l.byKey {
			bytes += x.bytes
			if oldest == "" || x.usedAt.Before(l.byKey[oldest].usedAt) {
				oldest = key
			}
		}
		if bytes <= mostLentBytes {
			return
		}
		delete(l.byKey, oldest)
	}
}

// AwaitLogin returns the secrets that a program has lent, which must not be changed. It returns nil if they are missing when ctx ends.
func (e *Env) AwaitLogin(ctx context.Context, key string) map[string][]byte {
	l := &e.lent
	for {
		l.mu.Lock()
		if login := l.byKey[key]; login != nil {
			login.usedAt = time.Now()
			l.mu.Unlock()
			return login.secrets
		}
		if l.added == nil {
			l.added = make(chan struct{})
		}
		added := l.added
		l.mu.Unlock()
		select {
		case <-added:
		case <-ctx.Done():
			return nil
		}
	}
}
