package spool

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ErrDamaged means that the frames differ from what was written.
var ErrDamaged = errors.New("damaged output")

// Reader reads frames, and holds only the current one in memory.
type Reader struct {
	r      io.Reader
	frame  []byte // the current frame with its header; reused
	offset int64
}

// NewReader returns a Reader that reads frames from r, which should be buffered.
func NewReader(r io.Reader) *Reader { return &Reader{r: r} }

// Next reads a batch. It returns io.EOF after the last one, and ErrDamaged for an invalid frame.
func (r *Reader) Next() (*holdfastv1.OutputBatch, error) {
	frame, err := r.raw()
	if err != nil {
		return nil, err
	}
	b := &holdfastv1.OutputBatch{}
	if err := proto.Unmarshal(frame[headerBytes:], b); err != nil {
		return nil, fmt.Errorf("%w: the frame that ends at byte %d is not a valid batch: %w", ErrDamaged, r.offset, err)
	}
	return b, nil
}

// `raw` reads a frame with its header and verifies its checksum. The result is valid until the next call.
func (r *Reader) raw() ([]byte, error) {
	r.frame = slices.Grow(r.frame[:0], headerBytes)[:headerBytes]
	if n, err := io.ReadFull(r.r, r.frame); err != nil {
		if err == io.EOF {
			return nil, io.EOF
		}
		return nil, r.short(n, err)
	}
	size, sum := binary.LittleEndian.Uint32(r.frame), binary.LittleEndian.Uint32(r.frame[4:])
	if size > MaxFrame {
		return nil, fmt.Errorf("%w: the frame at byte %d claims to have %d bytes, but the limit is %d", ErrDamaged, r.offset, size, MaxFrame)
	}
	if err := r.fill(int(size)); err != nil {
		return nil, err
	}
	if got := crc32.Checksum(r.frame[headerBytes:], castagnoli); got != sum {
		return nil, fmt.Errorf("%w: the frame at byte %d has the checksum %08x, but %08x was written", ErrDamaged, r.offset, got, sum)
	}
	r.offset += int64(len(r.frame))
	return r.frame, nil
}

// `growth` is how many bytes are allocated at a time while reading a frame. The buffer grows in steps because the frame's declared
// length may be corrupt.
const growth = 256 << 10

func (r *Reader) fill(size int) error {
	for size > 0 {
		n := min(size, max(growth, cap(r.frame)-len(r.frame)))
		at := len(r.frame)
		r.frame = slices.Grow(r.frame, n)[:at+n]
		if got, err := io.ReadFull(r.r, r.frame[at:]); err != nil {
			return r.short(at+got, err)
		}
		size -= n
	}
	return nil
}

// `short` returns the error for a truncated frame, or the error of the underlying reader.
func (r *Reader) short(got int, err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: the data ends after %d bytes of the frame that starts at byte %d", ErrDamaged, got, r.offset)
	}
	return err
}
