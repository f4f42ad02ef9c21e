package boltbackend

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/bbolt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// A snapshot has one part. That part lists the key and value of every entry, in bucket order. Each key and value is prefixed with
// its length as a uvarint.
const (
	partName = "entries"
	format   = "example-bolt"
)

// Cut implements backend.State. It opens a read transaction, which is cheap and keeps seeing the file as it is now.
func (s *State) Cut(uint64) (backend.Snapshot, error) {
	tx, err := s.db.Begin(false)
	if err != nil {
		return nil, err
	}
	return &snapshot{tx: tx}, nil
}

type snapshot struct{ tx *bbolt.Tx }

// Release implements backend.Snapshot.
func (sn *snapshot) Release() { _ = sn.tx.Rollback() } // rolling back a read transaction cannot fail

// Write implements backend.Snapshot.
func (sn *snapshot) Write(ctx context.Context, files backend.Files, _ *backend.Base, _ bool) ([]*holdfastv1.StateHandle, error) {
	w, err := files.Create(ctx, partName, format, false)
	if err != nil {
		return nil, err
	}
	if err := sn.writeTo(ctx, w); err != nil {
		w.Abort()
		return nil, err
	}
	h, err := w.Commit()
	if err != nil {
		return nil, err
	}
	return []*holdfastv1.StateHandle{h}, nil
}

func (sn *snapshot) writeTo(ctx context.Context, w io.Writer) error {
	out := bufio.NewWriterSize(w, 64<<10)
	n := 0
	err := bucketOf(sn.tx).ForEach(func(k, v []byte) error {
		n++
		if n%1024 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		for _, b := range [][]byte{k, v} {
			if _, err := out.Write(binary.AppendUvarint(nil, uint64(len(b)))); err != nil {
				return err
			}
			if _, err := out.Write(b); err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, ctx.Err(), out.Flush())
}

// `entries` iterates over the entries of a snapshot.
type entries struct {
	file io.ReadCloser
	r    *bufio.Reader
	at   backend.Entry
	err  error
}

func openEntries(ctx context.Context, files backend.Files, handles []*holdfastv1.StateHandle) (*entries, error) {
	if len(handles) != 1 || handles[0].GetFormat() != format {
		name := "none"
		if len(handles) > 0 {
			name = handles[0].GetFile()
		}
		return nil, fmt.Errorf("%w: expected one part of format %s, got %d parts, the first of format %s", backend.ErrDamaged, format, len(handles), name)
	}
	f, err := files.Open(ctx, handles[0])
	if err != nil {
		return nil, err
	}
	return &entries{file: f, r: bufio.NewReaderSize(f, 64<<10)}, nil
}

// maxPart limits the memory that a damaged length can make the reader allocate.
const maxPart = 32 << 20

// Next implements backend.Entries.
func (e *entries) Next() bool {
	if e.err != nil {
		return false
	}
	if _, err := e.r.Peek(1); errors.Is(err, io.EOF) {
		return false
	}
	key, err := e.chunk()
	if err == nil && len(key) < 6 {
		err = errors.New("an entry has no key")
	}
	var value []byte
	if err == nil {
		value, err = e.chunk()
	}
	if err != nil {
		e.fail(err)
		return false
	}
	state, group, user := splitKey(key)
	e.at = backend.Entry{StateID: state, KeyGroup: group, Key: user, Value: value}
	return true
}

func (e *entries) chunk() ([]byte, error) {
	n, err := binary.ReadUvarint(e.r)
	if err != nil {
		return nil, err
	}
	if n > maxPart {
		return nil, fmt.Errorf("an entry has the invalid length %d", n)
	}
	b := make([]byte, n)
	_, err = io.ReadFull(e.r, b)
	return b, err
}

// fail records an error. It first reads to the end of the file, to see whether the file's hash is wrong. If so, fail records the
// hash error instead, because that error names the file.
func (e *entries) fail(err error) {
	if _, file := io.Copy(io.Discard, e.r); file != nil {
		err = file
	}
	e.err = fmt.Errorf("%w: %w", backend.ErrDamaged, err)
}

// Entry implements backend.Entries.
func (e *entries) Entry() backend.Entry { return e.at }

// Err implements backend.Entries.
func (e *entries) Err() error { return e.err }

// Close implements backend.Entries.
func (e *entries) Close() error { return e.file.Close() }

// Restore implements backend.State.
func (s *State) Restore(ctx context.Context, files backend.Files, handles []*holdfastv1.StateHandle) error {
	from, err := openEntries(ctx, files, handles)
	if err != nil {
		return err
	}
	if err = s.Load(ctx, from); err != nil && ctx.Err() == nil {
		from.fail(err)
		err = from.err
	}
	return errors.Join(err, from.Close())
}

// loadEntries is the number of entries that Load writes in one transaction.
const loadEntries = 10_000

// Load implements backend.State.
func (s *State) Load(ctx context.Context, from backend.Entries) error {
	for more := true; more; {
		if err := ctx.Err(); err != nil {
			return err
		}
		c := change{s: s, totals: append([]total(nil), s.totals...)}
		err := s.db.Update(func(tx *bbolt.Tx) (err error) {
			c.bucket = bucketOf(tx)
			more, err = c.load(from)
			return err
		})
		if err != nil {
			return err
		}
		s.setTotals(c.totals)
	}
	return from.Err()
}

// load adds some entries. The result `more` is false when no entries are left.
func (c *change) load(from backend.Entries) (more bool, err error) {
	c.bucket.FillPercent = 0.9 // they come in order
	for range loadEntries {
		if !from.Next() {
			return false, nil
		}
		e := from.Entry()
		if e.KeyGroup < c.s.cfg.Start || e.KeyGroup >= c.s.cfg.End {
			continue
		}
		i, err := c.s.cfg.StateIndex(e.StateID)
		if err != nil {
			return false, err
		}
		if err := c.s.cfg.States[i].CheckStored(e.Value); err != nil {
			return false, err
		}
		c.key = appendKey(c.key[:0], e.StateID, e.KeyGroup, e.Key)
		if err := c.set(&c.totals[i], c.key, nil, append([]byte{}, e.Value...), true); err != nil {
			return false, err
		}
	}
	return true, nil
}
