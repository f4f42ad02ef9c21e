package filestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

var (
	// ErrUnavailable means that neither a peer nor the checkpoint storage has answered. A later try may succeed.
	ErrUnavailable = errors.New("a checkpoint file cannot be read now")
	// ErrLost means that a file is damaged or missing in the checkpoint storage.
	ErrLost = errors.New("a checkpoint file is lost")
)

// Storage is the checkpoint directory of a job.
type Storage interface {
	// Open reads a whole file, and fails before io.EOF if its size or hash is wrong.
	Open(ctx context.Context, h *holdfastv1.StateHandle) (io.ReadCloser, error)
	// ReadAt fills p from an offset of a file.
	ReadAt(ctx context.Context, h *holdfastv1.StateHandle, p []byte, offset int64) error
}

// MaxPeerRead is the maximum number of bytes in one read from a peer.
const MaxPeerRead = 1 << 20

// Peer is the store of another node.
type Peer interface {
	ID() string
	// ReadAt is [Store.ReadAt] on that node.
	ReadAt(ctx context.Context, hash Hash, p []byte, offset int64) error
}

// Sources are the places from which a file can be read, apart from the disk.
type Sources struct {
	Storage Storage
	Peers   []Peer
}

// Need says why a user wants a copy on the disk. A greater need is downloaded earlier and evicted later.
type Need int

// The needs.
const (
	None    Need = iota // the file is read from its sources
	Standby             // a subtask may move to this node
	Working             // a running subtask reads it
	owned               // the user has its own link to the file, so evicting the copy would free nothing
)

// File is one user's reference to a file. Store.mu guards its fields.
type File struct {
	s    *Store
	size int64
	need Need
	// The field `own` is the path of the user's own copy of the file, or "" if only the store has a copy.
	own string
	// `e` is the store's entry for the file, and is nil until the file is uploaded. At least one of the handles names a file that
	// is in the storage.
	e       *entry
	handles []*holdfastv1.StateHandle
	sources Sources
	// `lacking` maps each peer that lacks this file to the time at which that peer may be asked again.
	lacking      map[string]time.Time
	refusedSince time.Time
	lost         error
	readers      map[*Reader]bool
}

// Name returns a reference to the file that the handle describes. It does no I/O.
func (s *Store) Name(h *holdfastv1.StateHandle, from Sources) (*File, error) {
	if _, ok := HashOf(h.Sha256); !ok {
		return nil, fmt.Errorf("%w: the checkpoint has no hash for %s", ErrLost, h.File)
	}
	f := &File{s: s, size: int64(h.Size)}
	f.StoredAs(from, h)
	return f, nil
}

// Track returns a reference to a complete file that the caller has written. Release deletes that file.
func (s *Store) Track(path string, size int64) *File {
	return &File{s: s, size: size, own: path, need: owned}
}

// StoredAs records the file's locations in the checkpoint storage. All handles must have the file's hash. A file from Store.Track
// becomes available to other users and nodes.
func (f *File) StoredAs(from Sources, handles ...*holdfastv1.StateHandle) {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	f.sources, f.handles = from, handles
	if f.e == nil {
		f.e = f.s.entryOf(Hash(handles[0].Sha256), f.size)
		f.e.users[f] = true
	}
	if f.own != "" && f.e.path == "" {
		_ = f.s.put(f.e, f.own, os.Link) // if hard links are unsupported, Disown moves the file instead
	}
}

// Disown hands a file from Store.Track over to the store, which may then evict the local copy. The file must remain in the
// checkpoint storage (rule F4).
func (f *File) Disown() {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	if f.own == "" || f.e.path == "" && f.s.put(f.e, f.own, os.Rename) != nil {
		return
	}
	_ = os.Remove(f.own) // the file no longer exists if it was moved
	f.own, f.need = "", Working
	f.closeDescriptors()
}

// Want requests a background download of a file from Store.Name whenever the file is missing and the disk has room.
func (f *File) Want(need Need) {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	if f.own == "" {
		f.need = need
		if f.e.path == "" {
			f.s.startWorker()
		}
	}
}

// Release drops the reference to the file.
func (f *File) Release() {
	f.s.mu.Lock()
	own := f.own
	if f.e != nil {
		delete(f.e.users, f)
		f.e.released = time.Now()
	}
	f.s.mu.Unlock()
	if own != "" {
		_ = os.Remove(own) // any leftover is removed with its directory
	}
}

// Distrust tells the store that corrupt bytes were read from the file (rule F3).
func (f *File) Distrust() {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	if f.e == nil {
		return
	}
	if f.e.path == "" { // a peer may have sent the corrupt bytes, and may have more damaged files
		f.s.distrustUntil = time.Now().Add(distrustTime)
	}
	f.e.drop()
	f.e.suspect = true
}

// Suspect reports whether corrupt bytes were read from the file. A suspect file must be downloaded and verified before it can be
// read again.
func (f *File) Suspect() bool {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	return f.e != nil && f.e.suspect
}

// Lost returns the ErrLost that a read or download has encountered, or nil.
func (f *File) Lost() error {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	return f.lost
}

const (
	// peerTimeout is the timeout for one read from a peer. A peer that fails, or lacks a file, is not asked again for peerPause.
	peerTimeout, peerPause = 2 * time.Second, 10 * time.Second
	// distrustTime is how long the store avoids peers after one may have sent corrupt bytes. During that time, byte ranges are read
	// only from the checkpoint storage.
	distrustTime = 10 * time.Minute
)

// errWrongCopy means that the hash of a peer's copy is wrong.
var errWrongCopy = errors.New("the other node's copy is damaged")

// fromPeers calls the function `read` for each peer that may have the file, and reports whether one call has succeeded.
func (f *File) fromPeers(ctx context.Context, read func(Peer) error) bool {
	s := f.s
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, peer := range f.sources.Peers {
		id, now := peer.ID(), time.Now()
		if now.Before(s.silent[id]) || now.Before(f.lacking[id]) {
			continue
		}
		s.mu.Unlock()
		err := read(peer)
		s.mu.Lock()
		switch {
		case err == nil || ctx.Err() != nil:
			return err == nil
		case errors.Is(err, os.ErrNotExist):
			if f.lacking == nil {
				f.lacking = map[string]time.Time{}
			}
			f.lacking[id] = now.Add(peerPause)
		case errors.Is(err, errWrongCopy):
			s.cfg.Logger.Warn("a node has a damaged copy of a checkpoint file; another copy is used", "peer", id, "file", f.handles[0].File)
			s.silent[id] = now.Add(distrustTime)
		default:
			s.silent[id] = time.Now().Add(peerPause)
		}
	}
	return false
}

// readPeer fills p from a peer.
func (f *File) readPeer(ctx context.Context, peer Peer, p []byte, offset int64) error {
	for len(p) > 0 {
		n := min(len(p), MaxPeerRead)
		call, cancel := context.WithTimeout(ctx, peerTimeout)
		err := peer.ReadAt(call, f.e.hash, p[:n], offset)
		cancel()
		if err != nil {
			return err
		}
		p, offset = p[n:], offset+int64(n)
	}
	return nil
}

// fromStorage calls the function `read` with the first handle whose file exists. It may return ErrUnavailable, ErrLost or ctx's
// error.
func (f *File) fromStorage(ctx context.Context, read func(Storage, *holdfastv1.StateHandle) error) (err error) {
	f.s.mu.Lock()
	from, handles := f.sources.Storage, f.handles
	f.s.mu.Unlock()
	for _, h := range handles {
		if err = read(from, h); !errors.Is(err, storage.ErrNotFound) {
			break
		}
	}
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	refused := storage.Permanent(err) && ctx.Err() == nil
	if !refused {
		f.refusedSince = time.Time{}
	} else if f.refusedSince.IsZero() {
		f.refusedSince = time.Now()
	}
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, storage.ErrCorrupt), refused && time.Since(f.refusedSince) >= f.s.cfg.Patience:
		f.lost, f.e.suspect = fmt.Errorf("%w: %w", ErrLost, err), f.e.path == ""
		return f.lost
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}
