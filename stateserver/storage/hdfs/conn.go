package hdfs

import (
	"context"
	"net"
	"time"
)

const (
	// nameNodeTimeout and dataNodeTimeout are the timeouts of each read and write. The HDFS client takes no contexts, so a silent
	// peer would block the client forever.
	nameNodeTimeout = 30 * time.Second
	dataNodeTimeout = 60 * time.Second

	dialTimeout = 10 * time.Second
	// nextTimeout is the timeout for connecting to a name node if several are configured. It is shorter than dialTimeout, so that
	// the client soon tries the next one.
	nextTimeout = 2 * time.Second
)

type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

func dial(connect, timeout time.Duration) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := (&net.Dialer{Timeout: connect}).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &conn{Conn: c, timeout: timeout}, nil
	}
}

// `conn` is a connection that sets a deadline on each read and write, and closes itself after an error. Otherwise the HDFS client
// would reuse the connection, and mistake a late response for the response to the next call.
type conn struct {
	net.Conn
	timeout time.Duration
}

func (c *conn) Read(p []byte) (int, error) {
	err := c.SetReadDeadline(time.Now().Add(c.timeout))
	if err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(p)
	if err != nil {
		_ = c.Close() // the error is told
	}
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	err := c.SetWriteDeadline(time.Now().Add(c.timeout))
	if err != nil {
		return 0, err
	}
	n, err := c.Conn.Write(p)
	if err != nil {
		_ = c.Close() // the error is told
	}
	return n, err
}
