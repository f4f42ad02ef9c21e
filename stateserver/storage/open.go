package storage

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
)

// Open returns a reader that verifies the content of a handle during reading. Trust the content only once the reader has returned
// io.EOF: if the size or the hash does not match, the reader returns an error of kind ErrCorrupt instead.
func Open(ctx context.Context, s Storage, h Handle) (io.ReadCloser, error) {
	if h.File == nil {
		return io.NopCloser(bytes.NewReader(h.Inline)), nil
	}
	r, err := s.Open(ctx, h.File.Path, 0, -1)
	if err != nil {
		return nil, err
	}
	return &checkedReader{r: r, url: JoinURL(s.URL(), h.File.Path), want: *h.File, hash: sha256.New(), meter: MeterOf(ctx)}, nil
}

// ReadAll returns the verified content of a handle.
func ReadAll(ctx context.Context, s Storage, h Handle) ([]byte, error) {
	if h.File == nil {
		return h.Inline, nil
	}
	r, err := Open(ctx, s, h)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// checkedReader hashes what it reads, and verifies the hash at the end.
type checkedReader struct {
	r    io.ReadCloser
	url  string
	want FileHandle
	size int64
	hash hash.Hash
	err  error // sticky result of the verification

	meter *Meter
}

func (c *checkedReader) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.r.Read(p)
	c.hash.Write(p[:n])
	c.size += int64(n)
	c.meter.addBytes(n)
	switch {
	case errors.Is(err, io.EOF) || c.size > c.want.Size:
		c.err = c.judge()
	case err != nil:
		c.err = err
	}
	return n, c.err
}

func (c *checkedReader) Close() error { return c.r.Close() }

func corrupt(url, format string, args ...any) error {
	return &Error{Op: "read", URL: url, Kind: ErrCorrupt, Err: fmt.Errorf(format, args...)}
}

// `judge` returns io.EOF if the file matches its handle, and an error otherwise.
func (c *checkedReader) judge() error {
	switch {
	case c.size < c.want.Size:
		return corrupt(c.url, "it is truncated: it has %d bytes, but should have %d", c.size, c.want.Size)
	case c.size > c.want.Size:
		return corrupt(c.url, "it is too long: it should have %d bytes", c.want.Size)
	case !bytes.Equal(c.hash.Sum(nil), c.want.SHA256[:]):
		return corrupt(c.url, "its %d bytes are not those that were written: SHA-256 is %x, but should be %x", c.size, c.hash.Sum(nil), c.want.SHA256)
	}
	return io.EOF
}
