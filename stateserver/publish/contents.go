package publish

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
)

// Opener opens the contents of units.
type Opener interface {
	Open(ctx context.Context, u Unit) (io.ReadCloser, error)
}

// contentsError reports a unit whose contents cannot be read, or differ from the contents that were acknowledged.
type contentsError struct {
	unit    uint64
	damaged bool
	err     error
}

func (e *contentsError) Error() string {
	return fmt.Sprintf("the output of checkpoint %d: %v", e.unit, e.err)
}

func (e *contentsError) Unwrap() error { return e.err }

// Copy writes the contents of a unit to w, and then fails if the contents differ from what the checkpoint recorded.
func Copy(ctx context.Context, w io.Writer, from Opener, u Unit) error {
	return readChecked(ctx, from, u, func(r io.Reader) error {
		if _, err := io.Copy(w, r); err != nil {
			return &contentsError{unit: u.ID, err: err}
		}
		return nil
	})
}

// readChecked passes the contents of a unit to `read`, and then verifies the size and hash of the contents.
func readChecked(ctx context.Context, from Opener, u Unit, read func(io.Reader) error) error {
	d := &digest{hash: sha256.New(), parts: u.Parts}
	if u.Size > 0 {
		r, err := from.Open(ctx, u)
		if err != nil {
			return &contentsError{unit: u.ID, err: err}
		}
		defer r.Close()
		if err := read(io.TeeReader(io.LimitReader(r, int64(u.Size)+1), d)); err != nil {
			return err
		}
	}
	switch {
	case d.size != u.Size:
		return &contentsError{u.ID, true, fmt.Errorf("%d bytes were read, but the output should have %d", d.size, u.Size)}
	case d.sum() != u.Hash:
		return &contentsError{u.ID, true, errors.New("the output's hash differs from the one in the checkpoint")}
	}
	return nil
}

// digest computes [Unit.Hash].
type digest struct {
	hash        hash.Hash
	size, start uint64   // bytes so far, and where the current part starts
	parts       []uint64 // sizes of the remaining parts
	sums        []byte   // hashes of the finished parts
}

func (d *digest) Write(p []byte) (int, error) {
	written := len(p)
	for len(d.parts) > 0 && d.size+uint64(len(p)) >= d.start+d.parts[0] {
		n := d.start + d.parts[0] - d.size
		d.hash.Write(p[:n])
		d.sums, d.parts, p = d.hash.Sum(d.sums), d.parts[1:], p[n:]
		d.hash.Reset()
		d.size += n
		d.start = d.size
	}
	d.hash.Write(p)
	d.size += uint64(len(p))
	return written, nil
}

func (d *digest) sum() [32]byte {
	if d.sums != nil {
		return sha256.Sum256(d.sums)
	}
	return [32]byte(d.hash.Sum(nil))
}
