package kafkaconf

import (
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// LoginConn is a connection that a dialer returns to learn the outcome of the SASL login on it.
type LoginConn struct {
	net.Conn
	// Ended is called with the error of the login, or with nil. It is not called if the TLS handshake fails.
	Ended func(error)
}

// SyscallConn implements [syscall.Conn], for readers that set options of the socket.
func (c *LoginConn) SyscallConn() (syscall.RawConn, error) {
	socket, ok := c.Conn.(syscall.Conn)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return socket.SyscallConn()
}

// loginHook passes the outcome of each login to its LoginConn.
type loginHook struct{}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (loginHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	if c, ok := conn.(*LoginConn); ok {
		c.Ended(err)
	}
}
