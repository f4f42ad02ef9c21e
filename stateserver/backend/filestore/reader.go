package filestore

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Descriptor is an open file on the local disk. Close may be called during a read, as with an os.File.
type Descriptor interface {
	io.ReaderAt
	io.Closer
}

// Reader reads a file from the local disk if a copy exists there, and otherwise from the file's sources.
type Reader struct {
	f    *File
	open func(path string) (Descriptor, error)
	// `local` is nil while no descriptor is open.
	local atomic.Pointer[descriptor]
	// The field `ahead` holds bytes that were read from a source before they were needed.
	ahead atomic.Pointer[window]
}

type descriptor struct {
	Descriptor
	reads *atomic.Int64
}

type window struct {
	offset int64
	data   []byte
}

// NewReader returns a reader that opens copies on the disk with the given function. The reader must be closed before the file is
// released.
func (f *File) NewReader(open func(path string) (Descriptor, error)) *Reader {
	r := &Reader{f: f, open: open}
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	if f.readers == nil {
		f.readers = map[*Reader]bool{}
	}
	f.readers[r] = true
	return r
}

// closeDescriptors closes the descriptors of the file's readers, so that they locate the file again. The caller holds mu.
func (f *File) closeDescriptors() {
	for r := range f.readers {
		r.closeDescriptor()
	}
}

func (r *Reader) closeDescriptor() {
	if d := r.local.Swap(nil); d != nil {
		_ = d.Close() // it was only read
	}
}

// Close releases the descriptor of the reader.
func (r *Reader) Close() {
	r.f.s.mu.Lock()
	defer r.f.s.mu.Unlock()
	delete(r.f.readers, r)
	r.closeDescriptor()
}

// Descriptor returns the file that is open on the disk, or nil.
func (r *Reader) Descriptor() Descriptor {
	if d := r.local.Load(); d != nil {
		return d.Descriptor
	}
	return nil
}

// ReadAt fills p from the given offset. If it has to read remotely, it fetches the whole range [from, to) around p, so that later
// reads can use those bytes. It may return ErrUnavailable, ErrLost or ctx's error. For a file from Store.Track, it may also return
// a disk error.
func (r *Reader) ReadAt(ctx context.Context, p []byte, offset, from, to int64) error {
	end := offset + int64(len(p))
	if offset < 0 || end > r.f.size {
		return fmt.Errorf("read bytes %d to %d of a file of %d bytes: %w", offset, end, r.f.size, io.ErrUnexpectedEOF)
	}
	if done, err := r.readLocal(p, offset); done {
		return err
	}
	if r.f.Suspect() {
		if err := r.f.Fetch(ctx); err != nil {
			return err
		}
		if done, err := r.readLocal(p, offset); done {
			return err
		}
	}
	w := r.ahead.Load()
	if w == nil || offset < w.offset || end > w.offset+int64(len(w.data)) {
		from, to = max(min(from, offset), 0), min(max(to, end), r.f.size)
		if from == offset && to == end {
			r.ahead.Store(nil)
			return r.f.readRemote(ctx, p, offset)
		}
		w = &window{from, make([]byte, to-from)}
		if err := r.f.readRemote(ctx, w.data, from); err != nil {
			return err
		}
		r.ahead.Store(w)
	}
	copy(p, w.data[offset-w.offset:])
	return nil
}

// readLocal reads from the disk. The result `done` is false if the file has to be read from a source.
func (r *Reader) readLocal(p []byte, offset int64) (done bool, err error) {
	for d := r.local.Load(); ; {
		if d != nil {
			if _, err = d.ReadAt(p, offset); err == nil {
				d.reads.Add(1)
				return true, nil
			}
		}
		if d, err = r.reopen(d, err); d == nil {
			return err != nil, err
		}
	}
}

// `reopen` returns a new descriptor to replace one whose read has failed, or nil if the disk has no readable copy. It returns an
// error only for a file from Store.Track, because such a file may have no other copy.
func (r *Reader) reopen(failed *descriptor, err error) (*descriptor, error) {
	f := r.f
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	path := f.own
	if path == "" {
		path = f.e.path
	}
	switch d := r.local.Load(); {
	case d != nil && d != failed || path == "":
		return d, nil
	case d == nil:
		d = &descriptor{reads: new(atomic.Int64)}
		if f.e != nil {
			d.reads = &f.e.reads
		}
		if d.Descriptor, err = r.open(path); err == nil {
			r.local.Store(d)
			r.ahead.Store(nil)
			return d, nil
		}
	}
	if f.own != "" {
		return nil, err
	}
	f.s.cfg.Logger.Warn("the copy of a checkpoint file cannot be read; another copy is used", "file", f.handles[0].File, "err", err)
	f.e.drop()
	f.s.startWorker()
	return nil, nil
}

// readRemote fills p from a peer or the storage.
func (f *File) readRemote(ctx context.Context, p []byte, offset int64) error {
	f.e.reads.Add(1)
	f.s.mu.Lock()
	f.s.remoteReads++
	trusted := time.Now().After(f.s.distrustUntil)
	f.s.mu.Unlock()
	if trusted && f.fromPeers(ctx, func(peer Peer) error { return f.readPeer(ctx, peer, p, offset) }) {
		return nil
	}
	return f.fromStorage(ctx, func(from Storage, h *holdfastv1.StateHandle) error { return from.ReadAt(ctx, h, p, offset) })
}
