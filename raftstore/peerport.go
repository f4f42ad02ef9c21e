package raftstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-io/holdfast/internal/tlsfiles"
)

// maxHandshakes is the maximum number of incoming handshakes in progress at once. Further connections are closed immediately.
const maxHandshakes = 128

// peerPort is the one port that other nodes connect to. It reads the greeting of each connection and dispatches the connection
// according to the connection's kind.
type peerPort struct {
	ln      net.Listener
	self    *identity
	timeout time.Duration
	applied func() uint64
	unfit   func(reason string)
	tls     *peerTLS
	logger  *slog.Logger
	addr    *peerAddr
	book    *addressBook

	raft, rpc *connQueue
	slots     chan struct{}
	done      chan struct{}
	wg        sync.WaitGroup

	mu    sync.Mutex
	conns map[*peerConn]struct{} // nil once closed
}

func listenPeers(cfg Config, self *identity, applied func() uint64, unfit func(reason string)) (*peerPort, error) {
	logger := cfg.Logger.With("component", "peerport")
	secure, err := openPeerTLS(cfg.PeerTLS, self.name, logger)
	if err != nil {
		return nil, err
	}
	ln, err := net.Listen("tcp", cfg.PeerListen)
	if err != nil {
		return nil, ListenError("peer-listen", cfg.PeerListen, err)
	}
	if cfg.GuardPeers != nil {
		ln = cfg.GuardPeers(ln)
	}
	advertise := cfg.PeerAdvertise
	setDefault(&advertise, cfg.listedAddress())
	if tcp, ok := ln.Addr().(*net.TCPAddr); advertise == "" && ok {
		if tcp.IP.IsUnspecified() {
			_ = ln.Close()
			return nil, fmt.Errorf("raftstore: peers listen on all interfaces (%s): set PeerAdvertise to the address that other nodes use", tcp)
		}
		advertise = BoundAddress(cfg.PeerListen, tcp)
	}
	p := &peerPort{
		ln: ln, self: self, timeout: cfg.PeerTimeout, applied: applied, unfit: unfit,
		tls: secure, logger: logger, addr: newPeerAddr(advertise), book: newAddressBook(),
		slots: make(chan struct{}, maxHandshakes), done: make(chan struct{}),
		conns: map[*peerConn]struct{}{},
	}
	p.raft, p.rpc = newConnQueue(p.addr, p.done), newConnQueue(p.addr, p.done)
	p.wg.Go(p.serve)
	return p, nil
}

// BoundAddress returns the address at which others reach a listening port. It keeps the host as written in `listen`, because a
// certificate is issued for the name and not for the IP address.
func BoundAddress(listen string, bound net.Addr) string {
	host, _, err := net.SplitHostPort(listen)
	_, port, boundErr := net.SplitHostPort(bound.String())
	if err != nil || boundErr != nil || host == "" || net.ParseIP(host) != nil {
		return bound.String()
	}
	return net.JoinHostPort(host, port)
}

// ListenError adds advice to the error for an address that cannot be listened on. `key` is the name of the setting that holds that
// address.
func ListenError(key, address string, err error) error {
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		return fmt.Errorf("%s: %s is in use by another process: stop that process, or set %s to another host:port; port 0 picks a free port: %w", key, address, key, err)
	case errors.Is(err, unix.EADDRNOTAVAIL):
		return fmt.Errorf("%s: %s is not an address of this machine: set %s to one that is: %w", key, address, key, err)
	case errors.Is(err, unix.EACCES):
		return fmt.Errorf("%s: this user is not allowed to listen on %s: set %s to a port of 1024 or above: %w", key, address, key, err)
	}
	return fmt.Errorf("%s: %w", key, err)
}

// `serve` accepts connections until the port is closed.
func (p *peerPort) serve() {
	for {
		conn, err := p.ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			// The process has most likely run out of file descriptors, so wait instead of spinning.
			p.logger.Warn("cannot accept peer connections", "err", err)
			select {
			case <-p.done:
				return
			case <-time.After(50 * time.Millisecond):
			}
			continue
		}
		select {
		case p.slots <- struct{}{}:
			p.wg.Go(func() { p.handle(conn) })
		default:
			_ = conn.Close()
		}
	}
}

// `handle` reads one greeting, sends the answer, and dispatches the connection.
func (p *peerPort) handle(raw net.Conn) {
	conn := p.track(raw)
	if conn == nil {
		<-p.slots
		return
	}
	g, err := p.greet(conn)
	<-p.slots
	if err != nil {
		p.logger.Warn("a peer connection ended in its handshake", "remote", conn.RemoteAddr(), "err", err)
	}
	switch {
	case err != nil || g.Kind == kindHello:
		_ = conn.Close()
	case g.Kind == kindRaft:
		p.raft.put(conn)
	default:
		p.rpc.put(conn)
	}
}

func (p *peerPort) greet(conn *peerConn) (greeting, error) {
	deadline := time.Now().Add(p.timeout)
	if err := conn.SetDeadline(deadline); err != nil {
		return greeting{}, err
	}
	if err := p.acceptTLS(conn, deadline); err != nil {
		return greeting{}, err
	}
	g, err := readGreeting(conn)
	a := answer{Code: answerOK, hello: p.self.hello(p.applied())}
	var other *versionError
	switch {
	case errors.As(err, &other):
		a.Code = answerBadVersion
		a.Message = fmt.Sprintf("node %s (%s) speaks version %d, but the caller speaks version %d; %s", a.NodeID, a.Name, frameVersion, other.got, runTogether)
	case err != nil:
		// The caller is not a Holdfast node, so do not answer.
		return g, err
	default:
		a.Code, a.Message = p.judge(conn, g)
	}
	// Take a fresh, consistent copy of the whole `hello`. The call to `judge` may have made a joining node a member, and a node
	// must never name its cluster without that cluster's members.
	a.hello = p.self.hello(a.Applied)
	if why := p.self.versions.Check(g.Versions.Cluster); g.Versions.Cluster != 0 && why != nil {
		p.logger.Warn("a cluster tries to reach this node, but this build does not support its cluster version", "node", g.From, "name", g.FromName, "err", why)
	}
	if err := writeAnswer(conn, a); err != nil {
		return g, err
	}
	if other != nil {
		return g, other
	}
	if a.Code != answerOK {
		return g, fmt.Errorf("refused %s (%s): %w", g.From, g.FromName, a.err())
	}
	p.self.learnName(g.From, g.FromName)
	if g.ClusterID != "" && g.ClusterID == p.self.clusterID() {
		p.book.note(p.book.said, g.From, g.Address)
	}
	return g, conn.SetDeadline(time.Time{})
}

// acceptTLS secures an incoming connection, if the port has TLS.
func (p *peerPort) acceptTLS(conn *peerConn, deadline time.Time) error {
	if p.tls == nil {
		return nil
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	secured, err := p.tls.accept(ctx, conn.raw)
	if err == nil {
		conn.Conn = secured
		return nil
	}
	if plaintext(err) {
		_ = writeAnswer(conn.raw, answer{Code: answerNeedsTLS, Message: "this node's peer port needs TLS: see tls.peer.cert-file"})
	}
	tlsfiles.Linger(conn.raw, deadline)
	return tlsfiles.ExplainAccept(err)
}

func (p *peerPort) judge(conn *peerConn, g greeting) (answerCode, string) {
	if err := p.self.proves(certificateOf(conn), g.From, g.FromName); err != nil {
		return answerWrongCertificate, err.Error()
	}
	return p.self.judge(g)
}

// `dial` opens a connection and performs the handshake. ctx limits both steps.
func (p *peerPort) dial(ctx context.Context, kind connKind, id, address string) (net.Conn, answer, error) {
	return p.dialFor(ctx, p.self.clusterID(), kind, id, address)
}

// dialFor is like `dial`, for a node that may not belong to the cluster yet.
func (p *peerPort) dialFor(ctx context.Context, clusterID string, kind connKind, id, address string) (net.Conn, answer, error) {
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	var d net.Dialer
	raw, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, answer{}, fmt.Errorf("raftstore: dial peer: %w", err)
	}
	conn := p.track(raw)
	if conn == nil {
		return nil, answer{}, ErrShutdown
	}
	a, err := p.introduce(ctx, conn, clusterID, kind, id)
	if a.ClusterID != "" && a.ClusterID == p.self.clusterID() {
		p.book.note(p.book.met, a.NodeID, address) // record the address even if an unexpected node answered
	}
	if err == nil && a.isAgent() {
		p.book.noteAgent(a.NodeID)
	}
	if err != nil {
		_ = conn.Close()
		if a.Code == answerDialerVersion && a.ClusterID == clusterID {
			// The peer says that this build does not support the cluster version, which stops the node. Only an answer to this
			// node's own dial is trusted for that, so an unknown peer cannot stop the node by connecting to it.
			p.unfit(a.Message)
		}
		if a.Code == answerReplaced && clusterID != "" && clusterID == p.self.clusterID() {
			if reason := p.self.retire(a.Name); reason != nil {
				p.unfit(reason.Error())
			}
		}
		return nil, a, fmt.Errorf("raftstore: handshake with %s: %w", address, err)
	}
	return conn, a, nil
}

func (p *peerPort) introduce(ctx context.Context, conn *peerConn, clusterID string, kind connKind, id string) (answer, error) {
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return answer{}, err
	}
	// A canceled context must end the handshake before the handshake's deadline.
	stop := context.AfterFunc(ctx, func() { _ = conn.raw.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	if p.tls != nil {
		secured, err := p.tls.dial(ctx, conn.raw)
		if err != nil {
			return answer{}, err
		}
		conn.Conn = secured
	}
	rec := p.self.record()
	g := greeting{
		Kind: kind, ClusterID: clusterID, From: rec.NodeID, FromName: p.self.name, To: id, List: p.self.list,
		Versions: p.self.spokenVersions(), Address: p.addr.String(),
	}
	// In TLS 1.3 the other end may refuse our certificate while the greeting is being sent. The following read then reports that.
	sent := writeGreeting(conn, g)
	a, err := readAnswer(conn)
	if tlsfiles.IsAlert(err) {
		err = tlsfiles.ExplainDial(err)
	} else if sent != nil && err != nil {
		err = sent
	}
	if err == nil {
		if err := p.self.proves(certificateOf(conn), a.NodeID, a.Name); err != nil {
			return answer{}, err // the peer's answer cannot be trusted
		}
		err = a.err()
	}
	if err == nil && id != "" && a.NodeID != id {
		err = fmt.Errorf("%w: the node there calls itself %s (%s)", ErrWrongNode, a.NodeID, a.Name)
	}
	if err == nil && kind != kindHello {
		err = a.Versions.CheckPeer()
	}
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return a, err
	}
	p.self.learnName(a.NodeID, a.Name)
	return a, conn.SetDeadline(time.Time{})
}

// askHello fetches the self-description of the node at `address`. If id is not empty and a different node answers, it returns
// ErrWrongNode.
func (p *peerPort) askHello(ctx context.Context, id, address string) (hello, error) {
	conn, a, err := p.dial(ctx, kindHello, id, address)
	if err != nil {
		return hello{}, err
	}
	_ = conn.Close()
	return a.hello, nil
}

// helloOf is like askHello, for a member of Raft's configuration at that member's current address.
func (p *peerPort) helloOf(ctx context.Context, id, configured string) (hello, error) {
	conn, a, err := p.dialMember(ctx, kindHello, id, configured)
	if err != nil {
		return hello{}, err
	}
	_ = conn.Close()
	return a.hello, nil
}

// `close` closes the port and all of its incoming and outgoing connections.
func (p *peerPort) close() {
	p.mu.Lock()
	conns := p.conns
	p.conns = nil
	p.mu.Unlock()
	if conns == nil {
		return
	}
	close(p.done)
	_ = p.ln.Close()
	for c := range conns {
		_ = c.raw.Close()
	}
	p.wg.Wait()
	p.raft.drain()
	p.rpc.drain()
}

// peerConn is a connection that the port tracks, so that closing the port also closes the connection.
type peerConn struct {
	// Conn is the raw connection, or TLS on top of the raw connection. Conn is set before the connection is shared.
	net.Conn
	raw  net.Conn
	port *peerPort
}

// `track` registers a connection. If the port is already closed, it closes the connection and returns nil.
func (p *peerPort) track(conn net.Conn) *peerConn {
	c := &peerConn{Conn: conn, raw: conn, port: p}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conns == nil {
		_ = conn.Close()
		return nil
	}
	p.conns[c] = struct{}{}
	return c
}

// Close implements net.Conn. It skips TLS's close_notify, which could block on a node that has stopped reading. The protocols on
// top signal the end of their data themselves.
func (c *peerConn) Close() error {
	c.port.mu.Lock()
	delete(c.port.conns, c)
	c.port.mu.Unlock()
	return c.raw.Close()
}
