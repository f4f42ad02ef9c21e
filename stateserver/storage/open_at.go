package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
)

// skipAhead is the largest gap that a ReaderAt skips by reading and discarding bytes. For a larger gap the ReaderAt requests a new
// range. Reading this many bytes costs about as much as a request.
const skipAhead = 256 << 10

// ReaderAt provides random access to the content of a handle. It checks the file's size and last bytes, but not the file's hash, so
// a ReaderAt suits formats with their own checksums. Reads at rising offsets share one stream, so reading a file block by block
// takes one request.
//
// A ReaderAt is safe for concurrent use, but serializes reads.
type ReaderAt struct {
	ctx  context.Context
	s    Storage
	file FileHandle
	all  *bytes.Reader // of an inline handle

	mu     sync.Mutex
	stream io.ReadCloser // nil: none is open
	at     int64         // where stream is
}

// OpenAt opens the content of a handle for random access. It returns ErrCorrupt if the file's size or last bytes do not match the handle.
func OpenAt(ctx context.Context, s Storage, h Handle) (*ReaderAt, error) {
	if h.File == nil {
		return &ReaderAt{all: bytes.NewReader(h.Inline)}, nil
	}
	info, err := s.Stat(ctx, h.File.Path)
	if err != nil {
		return nil, err
	}
	if info.Size != h.File.Size {
		return nil, corrupt(JoinURL(s.URL(), h.File.Path), "it has %d bytes, but should have %d", info.Size, h.File.Size)
	}
	r := &ReaderAt{ctx: ctx, s: s, file: *h.File}
	if err := r.checkTail(); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *ReaderAt) checkTail() error {
	tail := r.file.Tail
	if tail == "" {
		return nil
	}
	in, err := r.s.Open(r.ctx, r.file.Path, r.file.Size-int64(len(tail)), int64(len(tail)))
	if err != nil {
		return err
	}
	defer in.Close()
	got, err := io.ReadAll(in)
	if err != nil {
		return err
	}
	if string(got) != tail {
		return corrupt(JoinURL(r.s.URL(), r.file.Path), "its last bytes differ from those that were written: it is damaged or another file")
	}
	return nil
}

// Size returns the size of the content in bytes.
func (r *ReaderAt) Size() int64 {
	if r.all != nil {
		return r.all.Size()
	}
	return r.file.Size
}

// ReadAt implements io.ReaderAt.
func (r *ReaderAt) ReadAt(p []byte, off int64) (n int, err error) {
	if r.all != nil {
		return r.all.ReadAt(p, off)
	}
	defer func() { MeterOf(r.ctx).addBytes(n) }()
	if off < 0 {
		return 0, fmt.Errorf("read %s at %d: a negative offset", r.file.Path, off)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := off - (r.file.Size - int64(len(r.file.Tail))); i >= 0 && i < int64(len(r.file.Tail)) {
		return tailAt(p, r.file.Tail[i:])
	}
	want := min(int64(len(p)), max(0, r.file.Size-off))
	n, err = r.read(p[:want], off)
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}

// tailAt serves a read from the file's last bytes, which the handle stores, without a request to the storage.
func tailAt(p []byte, tail string) (int, error) {
	n := copy(p, tail)
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// read fills p from the offset `off`. The range must lie within the file. The caller holds mu.
func (r *ReaderAt) read(p []byte, off int64) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if err := r.seek(off); err != nil {
		return 0, err
	}
	n, err := io.ReadFull(r.stream, p)
	r.at += int64(n)
	if err == nil {
		return n, nil
	}
	r.drop()
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		err = corrupt(JoinURL(r.s.URL(), r.file.Path), "it ends after %d bytes, but should have %d", off+int64(n), r.file.Size)
	}
	return n, err
}

// seek moves to the offset `off`, by skipping ahead in the stream or by opening a new one.
func (r *ReaderAt) seek(off int64) error {
	if r.stream != nil && r.at <= off && off-r.at <= skipAhead {
		n, err := io.CopyN(io.Discard, r.stream, off-r.at)
		r.at += n
		if err == nil {
			return nil
		}
	}
	r.drop()
	stream, err := r.s.Open(r.ctx, r.file.Path, off, -1)
	if err != nil {
		return err
	}
	r.stream, r.at = stream, off
	return nil
}

func (r *ReaderAt) drop() {
	if r.stream != nil {
		_ = r.stream.Close() // it was only read
		r.stream = nil
	}
}

// Close closes the stream.
func (r *ReaderAt) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drop()
	return nil
}
