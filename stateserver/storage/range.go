package storage

import (
	"context"
	"fmt"
	"io"
)

// CheckRange validates a read of `length` bytes at `offset` in a file of the given size, and returns the number of bytes to read. A
// negative `length` reads to the end. A range beyond the end yields an error of kind ErrCorrupt that names the URL.
func CheckRange(url string, size, offset, length int64) (int64, error) {
	if length < 0 {
		length = size - offset
	}
	if offset < 0 || length < 0 || offset > size-length {
		return 0, &Error{
			Op: "read", URL: url, Kind: ErrCorrupt,
			Err: fmt.Errorf("the file has only %d bytes, so %d bytes cannot be read from byte %d on", size, length, offset),
		}
	}
	return length, nil
}

// ReadRange fills p from the named file, starting at `offset`. It makes one request.
func ReadRange(ctx context.Context, s Storage, name string, p []byte, offset int64) error {
	r, err := s.Open(ctx, name, offset, int64(len(p)))
	if err != nil {
		return err
	}
	defer r.Close()
	n, err := io.ReadFull(r, p)
	MeterOf(ctx).addBytes(n)
	return err
}
