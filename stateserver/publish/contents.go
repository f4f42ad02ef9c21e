package publish

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/spool"
)

// keptInMemory is up to which size the contents of a unit are read only once.
const keptInMemory = 4 << 20

// contentsError is a unit whose contents cannot be read, or are not those that were
// acknowledged.
type contentsError struct {
	unit    uint64
	damaged bool
	err     error
}

func (e *contentsError) Error() string {
	return fmt.Sprintf("the output of checkpoint %d: %v", e.unit, e.err)
}
func (e *contentsError) Unwrap() error { return e.err }

// contents are those of a unit whose hash was found right.
type contents struct {
	sink Sink
	unit Unit
	kept []byte
	// without are records, counted from 1, that are not published.
	without []uint64
}

// openContents reads the whole unit and compares its hash, before anything of it is sent.
func openContents(ctx context.Context, sink Sink, u Unit) (*contents, error) {
	c := &contents{sink: sink, unit: u}
	if u.Size == 0 {
		return c, c.check(0, sha256.New())
	}
	r, err := sink.Open(ctx, u)
	if err != nil {
		return nil, &contentsError{unit: u.ID, err: err}
	}
	defer r.Close()
	kept, sum := bytes.Buffer{}, sha256.New()
	to := io.MultiWriter(sum)
	if u.Size <= keptInMemory {
		kept.Grow(int(u.Size))
		to = io.MultiWriter(sum, &kept)
	}
	n, err := io.Copy(to, io.LimitReader(r, int64(u.Size)+1))
	if err != nil {
		return nil, &contentsError{unit: u.ID, err: err}
	}
	if u.Size <= keptInMemory {
		c.kept = kept.Bytes()
	}
	return c, c.check(uint64(n), sum)
}

// check compares what was read with what the log says.
func (c *contents) check(size uint64, sum hash.Hash) error {
	switch {
	case size != c.unit.Size:
		return &contentsError{c.unit.ID, true, fmt.Errorf("%d bytes were read, but it should have %d", size, c.unit.Size)}
	case !bytes.Equal(sum.Sum(nil), c.unit.Hash[:]):
		return &contentsError{c.unit.ID, true, errors.New("its hash differs from the one in the checkpoint")}
	}
	return nil
}

// batches calls f with each batch in order. What is read again is compared again: an
// error may come behind the last batch.
func (c *contents) batches(ctx context.Context, topics int, f func(*holdfastv1.OutputBatch) error) error {
	if c.unit.Size == 0 {
		return nil
	}
	if c.kept != nil {
		_, err := c.frames(bytes.NewReader(c.kept), topics, f)
		return err
	}
	r, err := c.sink.Open(ctx, c.unit)
	if err != nil {
		return &contentsError{unit: c.unit.ID, err: err}
	}
	defer r.Close()
	sum := sha256.New()
	size, err := c.frames(io.TeeReader(bufio.NewReaderSize(r, 256<<10), sum), topics, f)
	if err != nil {
		return err
	}
	return c.check(size, sum)
}

func (c *contents) frames(r io.Reader, topics int, f func(*holdfastv1.OutputBatch) error) (size uint64, err error) {
	counted := &countingReader{r: r}
	frames := spool.NewReader(counted)
	records := uint64(0)
	for {
		b, err := frames.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = spool.CheckBatch(b, topics)
		}
		if err != nil {
			return 0, &contentsError{c.unit.ID, errors.Is(err, spool.ErrDamaged), err}
		}
		if err := f(b); err != nil {
			return 0, err
		}
		records += uint64(len(b.GetKeyLengths()))
	}
	if records != c.unit.Records {
		return 0, &contentsError{c.unit.ID, true, fmt.Errorf("it has %d records, but %d were acknowledged", records, c.unit.Records)}
	}
	return counted.n, nil
}

type countingReader struct {
	r io.Reader
	n uint64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n += uint64(n)
	return n, err
}
