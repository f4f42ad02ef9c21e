// Package owneronly closes a TCP port to everybody but the user of this process. See DESIGN.md.
package owneronly

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
)

// Refusal is the message that other users get.
const Refusal = "this node serves only the user who started it (access.owner-only)"

// refusalTime is how long a refused caller may take to ask, and to read the answer.
const refusalTime = 5 * time.Second

// errNoOwner means that no process of this machine has the other end of a connection.
var errNoOwner = errors.New("the connection has no owner on this machine")

// Listen returns a listener that accepts only those connections of the TCP listener l that this process's user has opened.
func Listen(l net.Listener, log *slog.Logger) net.Listener {
	return &listener{Listener: l, log: log}
}

type listener struct {
	net.Listener
	log *slog.Logger
	// Each is logged once, so that other users cannot fill the log.
	refused, failed sync.Once
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		own, err := isOwn(conn.LocalAddr().(*net.TCPAddr), conn.RemoteAddr().(*net.TCPAddr))
		switch {
		case own:
			return conn, nil
		case err == nil:
			l.refused.Do(func() { l.log.Warn("another user of this machine was refused", "port", l.Addr().String()) })
			go refuse(conn)
			continue
		case !errors.Is(err, errNoOwner):
			l.failed.Do(func() {
				l.log.Error("the node cannot find out who calls, so it refuses the caller; set access.owner-only to false if all users of this machine may use the node", "err", err)
			})
		}
		_ = conn.Close() // nothing was written
	}
}

// refuse answers the first request of a connection with Refusal, in HTTP or gRPC.
func refuse(conn net.Conn) {
	time.AfterFunc(refusalTime, func() { _ = conn.Close() }) // the server may have closed it
	server := http.Server{Handler: http.HandlerFunc(answer), Protocols: new(http.Protocols), ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	_ = server.Serve(&oneConn{conn: conn, addr: conn.LocalAddr()}) // it returns while the connection is still served
}

func answer(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
		http.Error(w, Refusal, http.StatusForbidden)
		return
	}
	w.Header().Set("Content-Type", "application/grpc")
	w.Header().Set("Grpc-Status", strconv.Itoa(int(codes.PermissionDenied)))
	w.Header().Set("Grpc-Message", Refusal)
}

// oneConn is a listener with a single connection.
type oneConn struct {
	conn net.Conn
	addr net.Addr
}

// Accept implements net.Listener.
func (l *oneConn) Accept() (conn net.Conn, err error) {
	conn, l.conn = l.conn, nil
	if conn == nil {
		return nil, io.EOF
	}
	return conn, nil
}

// Close implements net.Listener.
func (l *oneConn) Close() error { return nil }

// Addr implements net.Listener.
func (l *oneConn) Addr() net.Addr { return l.addr }
