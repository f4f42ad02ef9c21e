package intake

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"
)

const (
	// aheadBytes is how many bytes a connection may read while it has calls that are neither admitted nor ended. At this limit,
	// reading pauses. The limit is enough for the headers of a call and a small message.
	aheadBytes = 128 << 10
	// strangerPause is how long a connection without an authenticated caller stays paused at aheadBytes before the connection is
	// closed. The pause is long enough to fetch an OIDC issuer's keys.
	strangerPause = 20 * time.Second
	// knownPause is how long the connection of an authenticated caller stays paused at aheadBytes before reading resumes. The pause
	// delays all streams on the connection.
	knownPause = 250 * time.Millisecond
)

// Throttle returns server options that limit how much a connection reads before its calls are admitted. Without these options, gRPC
// buffers a whole flow-control window for each call, even before the handler has begun. `secure` is nil for a port without TLS.
func Throttle(secure credentials.TransportCredentials) []grpc.ServerOption {
	if secure == nil {
		secure = insecure.NewCredentials()
	}
	return []grpc.ServerOption{
		grpc.Creds(throttling{secure}),
		// A tap runs on the goroutine that reads the connection, before that goroutine reads the next frame.
		grpc.InTapHandle(func(ctx context.Context, _ *tap.Info) (context.Context, error) {
			if p, ok := peer.FromContext(ctx); ok {
				if a, ok := p.LocalAddr.(connAddr); ok {
					return context.WithValue(ctx, arrivalKey{}, a.conn.arrive(ctx)), nil
				}
			}
			return ctx, nil
		}),
	}
}

type throttling struct {
	credentials.TransportCredentials
}

// ServerHandshake implements credentials.TransportCredentials.
func (t throttling) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c, info, err := t.TransportCredentials.ServerHandshake(quietly(raw))
	if err != nil {
		return nil, nil, err
	}
	return newConn(c), info, nil
}

// Clone implements credentials.TransportCredentials.
func (t throttling) Clone() credentials.TransportCredentials {
	return throttling{t.TransportCredentials.Clone()}
}

// conn is a connection that pauses its reading while calls wait for a decision.
type conn struct {
	net.Conn
	// `changed` wakes a paused Read.
	changed chan struct{}
	// `known` is set once a call on the connection has come from a known caller.
	known, closed atomic.Bool

	mu sync.Mutex
	// The field `undecided` holds the calls that are neither admitted nor ended. The field `ahead` counts the bytes that were read
	// since `undecided` was last empty.
	undecided []*arrival
	ahead     int
}

func newConn(c net.Conn) *conn {
	return &conn{Conn: c, changed: make(chan struct{}, 1)}
}

// connAddr lets a call find its connection, which gRPC exposes in no other way.
type connAddr struct {
	net.Addr
	conn *conn
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return connAddr{c.Conn.LocalAddr(), c} }

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	if c.isAhead(0) {
		if err := c.pause(); err != nil {
			return 0, err
		}
	}
	n, err := c.Conn.Read(b)
	c.isAhead(n)
	return n, err
}

// isAhead counts bytes that were read, and reports whether the connection must pause.
func (c *conn) isAhead(read int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.undecided) > 0 {
		c.ahead += read
	}
	return c.ahead >= aheadBytes
}

var errStranger = errors.New("the connection has sent too much data without authenticating")

func (c *conn) pause() error {
	tick := time.NewTicker(knownPause)
	defer tick.Stop()
	for giveUp := time.Now().Add(strangerPause); c.isAhead(0) && !c.closed.Load(); {
		select {
		case <-c.changed:
		case now := <-tick.C:
			// The stream of a known caller may stay silent for long, and must not hold up the others.
			known := c.known.Load()
			c.forget(func(a *arrival) bool { return known || a.ended() })
			if now.After(giveUp) && c.isAhead(0) {
				return errStranger
			}
		}
	}
	return nil
}

// Write implements net.Conn. gRPC keeps buffering the data of an ended call until the call's status is written, so the call counts
// as undecided until that write.
func (c *conn) Write(b []byte) (int, error) {
	c.forget((*arrival).ended)
	return c.Conn.Write(b)
}

// `forget` stops counting the calls that `which` selects as undecided.
func (c *conn) forget(which func(*arrival) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.undecided) == 0 {
		return
	}
	c.undecided = slices.DeleteFunc(c.undecided, which)
	if len(c.undecided) == 0 {
		c.ahead = 0
		c.wake()
	}
}

func (c *conn) wake() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.closed.Store(true)
	c.wake()
	return c.Conn.Close()
}

// arrival is a call on a throttled connection. Calls on other connections have a nil arrival, whose methods are safe to call.
type arrival struct {
	conn *conn
	call context.Context
}

type arrivalKey struct{}

func arrivalOf(ctx context.Context) *arrival {
	a, _ := ctx.Value(arrivalKey{}).(*arrival)
	return a
}

// arrive counts a call as undecided until it is admitted, or has ended.
func (c *conn) arrive(ctx context.Context) *arrival {
	a := &arrival{c, ctx}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.undecided = append(c.undecided, a)
	return a
}

func (a *arrival) identified() {
	if a != nil {
		a.conn.known.Store(true)
	}
}

func (a *arrival) decided() {
	if a != nil {
		a.conn.forget(func(other *arrival) bool { return other == a })
	}
}

func (a *arrival) ended() bool { return a.call.Err() != nil }
