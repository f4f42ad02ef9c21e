package hdfs

import (
	"context"
	"net"
	"time"
)

const (
	// nameNodeTimeout and dataNodeTimeout are the timeouts of each read and write. The HDFS client takes no contexts, so a silent
	// peer would block it forever.
	nameNodeTimeout = 30 * time.Second
	dataNodeTimeout = 60 * time.Second

	dialTimeout = 10 * time.Second
	// nextTimeout replaces dialTimeout if there is another name node to try.
	nextTimeout = 2 * time.Second
)

func dial(connect, timeout time.Duration) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := (&net.Dialer{Timeout: connect}).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &conn{Conn: c, timeout: timeout}, nil
	}
}

// `conn` sets a deadline on each read and write, and closes after an error. Otherwise the HDFS client would reuse a connection with
// an unread response, and mistake that for the response to its next call.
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
