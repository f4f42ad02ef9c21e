// Package logins keeps a node from repeating a login that a server has refused. Servers lock an account out after a few failures, and then
// refuse the right password too.
package logins

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"sync"
	"time"
)

// `pauses` are the times between the tries of a refused login. The last one repeats. The first is shorter than the ten seconds after which
// a Kafka source gives up.
var pauses = []time.Duration{7 * time.Second, 30 * time.Second, 2 * time.Minute, 5 * time.Minute}

const (
	// tryTime is how long a try holds back others of the same login. A login that was accepted that recently is not held back.
	tryTime = time.Second
	// keptFor is how long an unused login is remembered.
	keptFor = 15 * time.Minute
)

// A Key identifies a login without retaining its secrets.
type Key [sha256.Size]byte

// KeyOf returns the key of a login, given its server, its user and the current values of its secrets.
func KeyOf(parts ...string) Key { return sha256.Sum256(fmt.Appendf(nil, "%q", parts)) }

// Gate spaces out the tries of refused logins, however many jobs and connections share them. The zero value is ready for use, and a nil
// Gate holds back nothing. It is safe for concurrent use.
type Gate struct {
	mu     sync.Mutex
	logins map[Key]*login
}

type login struct {
	usedAt, acceptedAt time.Time
	// `ended` is closed when the try that began at triedAt ends.
	triedAt time.Time
	ended   chan struct{}
	// `refusal` is the server's last answer, or nil if that was no refusal. It stands in for the server until retryAt.
	refusal  error
	refusals int
	retryAt  time.Time
}

// Haste says when a caller tries a login that was refused.
type Haste int

// The kinds of haste.
const (
	// AfterPause is the default.
	AfterPause Haste = iota
	// AtOnce is for a call that a user waits for, and that nothing repeats.
	AtOnce
	// Never is for a caller that can leave the tries to others.
	Never
)

type hasteKey struct{}

// With returns a context whose logins have the given haste.
func With(ctx context.Context, h Haste) context.Context { return context.WithValue(ctx, hasteKey{}, h) }

// Begin asks for the permission to try a login. It returns the server's last refusal if the login must not be tried yet. Otherwise the
// caller tries, and passes the outcome to `end`: the error, and whether it is a refusal of the credentials.
func (g *Gate) Begin(ctx context.Context, key Key) (end func(err error, refused bool), _ error) {
	if g == nil {
		return func(error, bool) {}, nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	l := g.find(key)
	if left := tryTime - time.Since(l.triedAt); left > 0 && l.refusal == nil && time.Since(l.acceptedAt) > tryTime {
		g.await(ctx, l.ended, left)
	}
	if haste, _ := ctx.Value(hasteKey{}).(Haste); l.refusal != nil && haste != AtOnce {
		if haste == Never || time.Now().Before(l.retryAt) {
			return nil, l.refusal
		}
		l.retryAt = time.Now().Add(pauses[0])
	}
	ended, earlier := make(chan struct{}), l.refusals
	l.triedAt, l.ended = time.Now(), ended
	var once sync.Once
	return func(err error, refused bool) {
		once.Do(func() {
			g.mu.Lock()
			defer g.mu.Unlock()
			l.note(err, refused, earlier)
			close(ended)
		})
	}, nil
}

// `await` waits for the end of a try. The caller holds mu, which is released meanwhile.
func (g *Gate) await(ctx context.Context, ended <-chan struct{}, limit time.Duration) {
	g.mu.Unlock()
	defer g.mu.Lock()
	select {
	case <-ended:
	case <-time.After(limit):
	case <-ctx.Done():
	}
}

// `note` records the outcome of a try that began after `earlier` refusals. Tries that overlap therefore count as one.
func (l *login) note(err error, refused bool, earlier int) {
	l.refusal = nil
	switch {
	case refused:
		l.refusal, l.refusals = err, earlier+1
		l.retryAt = time.Now().Add(pauses[min(earlier, len(pauses)-1)])
	case err == nil:
		l.refusals, l.acceptedAt = 0, time.Now()
	}
}

// `find` returns the state of a login. The caller holds mu.
func (g *Gate) find(key Key) *login {
	isOld := func(_ Key, l *login) bool { return time.Since(l.usedAt) > keptFor }
	l := g.logins[key]
	if l == nil || isOld(key, l) {
		if g.logins == nil {
			g.logins = map[Key]*login{}
		}
		maps.DeleteFunc(g.logins, isOld)
		l = &login{}
		g.logins[key] = l
	}
	l.usedAt = time.Now()
	return l
}

// EndPauses lets each refused login be tried once more, because a user may have repaired it at the server.
func (g *Gate) EndPauses() {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, l := range g.logins {
		l.retryAt = time.Time{}
	}
}
