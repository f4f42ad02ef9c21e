package s3

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
)

// maxRedirectBody limits how much of a redirect's body is read. The body is an error message of a few lines.
const maxRedirectBody = 64 << 10

// `redirects` is a transport that avoids a race when an upload is redirected. The HTTP client closes the request body as soon as a
// redirect arrives, while the connection may still be reading that body. The S3 client's bodies sign the data during reading, and
// are not safe for such concurrent use. The transport therefore withholds the redirect until the connection has released the body.
type redirects struct {
	base http.RoundTripper
}

// RoundTrip sends the request.
func (t redirects) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Body == nil || req.Body == http.NoBody {
		return t.base.RoundTrip(req)
	}
	body := &sentBody{ReadCloser: req.Body, closed: make(chan struct{})}
	sent := req.WithContext(req.Context())
	sent.Body = body
	resp, err := t.base.RoundTrip(sent)
	if err != nil || resp.StatusCode < 300 || resp.StatusCode > 399 {
		return resp, err
	}
	contents, err := io.ReadAll(io.LimitReader(resp.Body, maxRedirectBody))
	_ = resp.Body.Close() // this closes the connection, unless the whole request was already sent
	if err != nil {
		return nil, fmt.Errorf("read a redirect: %w", err)
	}
	select {
	case <-body.closed:
	case <-req.Context().Done():
		return nil, context.Cause(req.Context())
	}
	resp.Body = io.NopCloser(bytes.NewReader(contents))
	return resp, nil
}

// sentBody signals when the connection is done with a body.
type sentBody struct {
	io.ReadCloser
	once   sync.Once
	closed chan struct{}
}

// Close closes the body.
func (b *sentBody) Close() error {
	err := b.ReadCloser.Close()
	b.once.Do(func() { close(b.closed) })
	return err
}
