package exchange

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/testseed"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
)

// network connects exchanges in memory. Messages are copied, and a stream can be broken at any time.
type network struct {
	mu      sync.Mutex
	nodes   map[string]*Exchange
	streams map[*pipe]bool
	random  *rand.Rand
	slow    bool // each message takes a while
}

// newNetwork makes an exchange for each name. They end with ctx.
func newNetwork(ctx context.Context, names ...string) *network {
	n := &network{nodes: map[string]*Exchange{}, streams: map[*pipe]bool{}, random: rand.New(rand.NewPCG(testseed.First(), 0))}
	for _, name := range names {
		n.nodes[name] = New(Config{
			Context: ctx, NodeID: name, Logger: slog.New(slog.DiscardHandler),
			Connect: func(to string) (grpc.ClientConnInterface, error) { return &fakeConn{n: n, to: to}, nil },
		})
		n.nodes[name].limits.firstBytes = 0 // W does not change
		n.nodes[name].limits.gatherBytes = 0
	}
	return n
}

// breakOne breaks a stream, if there is any.
func (n *network) breakOne() {
	n.mu.Lock()
	defer n.mu.Unlock()
	at := n.random.IntN(len(n.streams) + 1)
	for p := range n.streams {
		at--
		if at < 0 {
			p.cancel()
			return
		}
	}
}

// sleep lets time pass in which links open again.
func sleep() {
	time.Sleep(2 * reconnectMax)
	synctest.Wait()
}

// empty fails the test if something is left.
func (n *network) empty(t *testing.T) {
	t.Helper()
	for name, x := range n.nodes {
		x.mu.Lock()
		if len(x.open)+len(x.ports)+len(x.early)+len(x.ended)+len(x.lingering)+len(x.links) > 0 {
			t.Errorf("node %s keeps %d ports, %d queues, %d early, %d ended, %d lingering, %d links", name, len(x.open), len(x.ports), len(x.early), len(x.ended), len(x.lingering), len(x.links))
		}
		x.mu.Unlock()
	}
}

type fakeConn struct {
	n  *network
	to string
}

func (c *fakeConn) Invoke(context.Context, string, any, any, ...grpc.CallOption) error {
	return errors.New("no such call")
}

func (c *fakeConn) NewStream(ctx context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	if method != internalv1.PeerService_Exchange_FullMethodName {
		return nil, errors.New("no such stream")
	}
	ctx, cancel := context.WithCancel(ctx)
	p := &pipe{slow: c.n.slow, ctx: ctx, cancel: cancel, up: make(chan proto.Message, 8), down: make(chan proto.Message, 8)}
	c.n.mu.Lock()
	c.n.streams[p] = true
	x := c.n.nodes[c.to]
	c.n.mu.Unlock()
	go func() {
		_ = x.Serve(&grpc.GenericServerStream[internalv1.ExchangeFrame, internalv1.ExchangeAnswer]{ServerStream: serverEnd{pipe: p}})
		cancel()
		c.n.mu.Lock()
		delete(c.n.streams, p)
		c.n.mu.Unlock()
	}()
	return clientEnd{pipe: p}, nil
}

// pipe is a stream.
type pipe struct {
	slow     bool
	reads    atomic.Int64
	ctx      context.Context
	cancel   context.CancelFunc
	up, down chan proto.Message
}

func (p *pipe) Context() context.Context { return p.ctx }

func (p *pipe) put(to chan proto.Message, m any) error {
	select {
	case to <- proto.Clone(m.(proto.Message)):
		return nil
	case <-p.ctx.Done():
		return io.EOF
	}
}

func (p *pipe) get(from chan proto.Message, m any) error {
	if p.slow {
		time.Sleep(time.Duration(p.reads.Add(1)%3) * time.Millisecond) // on the clock of synctest
	}
	select {
	case got := <-from:
		proto.Merge(m.(proto.Message), got)
		return nil
	case <-p.ctx.Done():
		return p.ctx.Err()
	}
}

type clientEnd struct {
	grpc.ClientStream
	*pipe
}

func (e clientEnd) Context() context.Context { return e.ctx }
func (e clientEnd) SendMsg(m any) error      { return e.put(e.up, m) }
func (e clientEnd) RecvMsg(m any) error      { return e.get(e.down, m) }

type serverEnd struct {
	grpc.ServerStream
	*pipe
}

func (e serverEnd) Context() context.Context     { return e.ctx }
func (e serverEnd) SendMsg(m any) error          { return e.put(e.down, m) }
func (e serverEnd) RecvMsg(m any) error          { return e.get(e.up, m) }
func (e serverEnd) SetHeader(metadata.MD) error  { return nil }
func (e serverEnd) SendHeader(metadata.MD) error { return nil }
func (e serverEnd) SetTrailer(metadata.MD)       {}
