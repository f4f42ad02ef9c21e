package s3

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// defaultTimeout is how long a server may be silent in the middle of a request.
	defaultTimeout = time.Minute

	dialTimeout = 10 * time.Second
)

// newTransport returns a transport whose connections close when the server is silent for `timeout`. Nothing else limits the time
// for a response body.
func newTransport(secure bool, timeout time.Duration) (*http.Transport, error) {
	t, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, fmt.Errorf("transport: %w", err)
	}
	t.MaxIdleConnsPerHost = t.MaxIdleConns // a subtask reads up to 64 ranges at a time
	dialer := &net.Dialer{Timeout: min(dialTimeout, timeout), KeepAlive: 30 * time.Second}
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dialer.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &conn{Conn: c, timeout: timeout}, nil
	}
	t.ResponseHeaderTimeout = timeout
	t.IdleConnTimeout = timeout / 2 // close idle connections before conn mistakes them for silent ones
	return t, nil
}

// `conn` sets a deadline on each read and write. A write also extends the deadline of the response.
type conn struct {
	net.Conn
	timeout time.Duration
}

func (c *conn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c *conn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
