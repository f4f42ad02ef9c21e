// Package grpctls secures gRPC connections with certificates from files that may change while connections come and go (see
// tlsfiles), and explains failed handshakes in plain words.
package grpctls

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/holdfast-io/holdfast/internal/tlsfiles"
)

// protocol is the ALPN name of gRPC's protocol.
const protocol = "h2"

// lingerFor is how long the server waits for a rejected client to close the client's end of the connection, so that the client
// receives the reason.
const lingerFor = time.Second

// server wraps gRPC's TLS credentials, and logs readable reasons for failed handshakes.
type server struct {
	credentials.TransportCredentials
	log *slog.Logger
}

// NewServer returns the credentials for a server's port. Refused connections are logged.
func NewServer(files *tlsfiles.Source, log *slog.Logger) credentials.TransportCredentials {
	return &server{credentials.NewTLS(files.Server(protocol)), log}
}

// tlsRecord is the first byte of a TLS connection.
const tlsRecord = 22

// firstByte is a connection whose first byte has been peeked at.
type firstByte struct {
	net.Conn
	seen []byte
}

// Read implements net.Conn.
func (c *firstByte) Read(b []byte) (int, error) {
	if len(c.seen) > 0 && len(b) > 0 {
		n := copy(b, c.seen)
		c.seen = c.seen[n:]
		return n, nil
	}
	return c.Conn.Read(b)
}

// ServerHandshake implements credentials.TransportCredentials. Clients on a Unix socket may connect without TLS, because the file's
// permissions control access.
func (s *server) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if raw.LocalAddr().Network() == "unix" {
		first := make([]byte, 1)
		if _, err := io.ReadFull(raw, first); err != nil {
			return nil, nil, err
		}
		raw = &firstByte{raw, first}
		if first[0] != tlsRecord {
			return insecure.NewCredentials().ServerHandshake(raw)
		}
	}
	held := &heldConn{Conn: raw}
	held.hold.Store(true)
	conn, info, err := s.TransportCredentials.ServerHandshake(held)
	held.hold.Store(false)
	if err == nil {
		held.seen = nil
		return conn, info, nil
	}
	if errors.Is(err, io.EOF) {
		// The client disconnected without sending anything, as a port health check does.
		return nil, nil, err
	}
	reason := tlsfiles.ExplainAccept(err)
	s.log.Info("client connection refused", "remote", raw.RemoteAddr(), "reason", reason)
	if header := (tls.RecordHeaderError{}); errors.As(err, &header) {
		sayGoodbye(raw, held.seen)
	}
	tlsfiles.Linger(raw, time.Now().Add(lingerFor))
	return nil, nil, reason
}

// Clone implements credentials.TransportCredentials.
func (s *server) Clone() credentials.TransportCredentials {
	return &server{s.TransportCredentials.Clone(), s.log}
}

// heldConn keeps a connection open during the TLS handshake. When a handshake fails, gRPC closes the connection before the peer can
// learn why. While `hold` is set, heldConn therefore ignores Close, and the caller must close the connection after a failure.
// heldConn also saves the incoming bytes in `seen`, in case the peer turns out not to speak TLS.
type heldConn struct {
	net.Conn
	hold atomic.Bool
	seen []byte
}

// Read implements net.Conn.
func (c *heldConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.hold.Load() {
		c.seen = append(c.seen, b[:n]...)
	}
	return n, err
}

// Close implements net.Conn.
func (c *heldConn) Close() error {
	if c.hold.Load() {
		return nil
	}
	return c.Conn.Close()
}

// needsTLS is the message for a client without TLS.
const needsTLS = "this port needs TLS: see HOLDFAST_TLS_CA_FILE in docs/guides/security.md"

// NeedsTLS reports whether a call failed because it was made without TLS to a port that requires TLS.
func NeedsTLS(err error) bool { return err != nil && strings.Contains(err.Error(), needsTLS) }

// sayGoodbye answers a client that speaks HTTP/2 without TLS, so that the client can report what is wrong. The answer is a GOAWAY
// with INADEQUATE_SECURITY (RFC 9113, 6.8 and 7), and the connection never reaches the node's services. sayGoodbye first waits for
// an RPC, because a client without a pending RPC reports only that the connection is closing. The GOAWAY names the highest possible
// stream id, so that the RPC counts as received and the client does not retry it.
func sayGoodbye(raw net.Conn, seen []byte) {
	if raw.SetDeadline(time.Now().Add(lingerFor)) != nil {
		return
	}
	in := io.LimitReader(io.MultiReader(bytes.NewReader(seen), raw), maxGoodbye)
	preface := make([]byte, len(http2.ClientPreface))
	if _, err := io.ReadFull(in, preface); err != nil || string(preface) != http2.ClientPreface {
		return
	}
	f := http2.NewFramer(raw, in)
	err := f.WriteSettings()
	for called := false; err == nil && !called; {
		var frame http2.Frame
		if frame, err = f.ReadFrame(); err == nil {
			called = frame.Header().Type == http2.FrameHeaders
		}
	}
	if err == nil {
		_ = f.WriteGoAway(1<<31-1, http2.ErrCodeInadequateSecurity, []byte(needsTLS)) // a client that is gone needs no reason
	}
}

// maxGoodbye limits the bytes that are read from a client without TLS.
const maxGoodbye = 64 << 10
