// Package filestore keeps copies of checkpoint files on the disk of a node, and reads the files that the node lacks from other
// nodes or from the checkpoint storage. Its rules are F1 to F5 and F21 in ../LARGE-STATE.md.
package filestore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Hash is the SHA-256 of a file.
type Hash [sha256.Size]byte

// HashOf converts the hash of a handle. It returns false if the handle has none.
func HashOf(sum []byte) (h Hash, ok bool) {
	if len(sum) != len(h) {
		return h, false
	}
	return Hash(sum), true
}

// Config holds the settings of a Store.
type Config struct {
	// Dir is a directory for the store's exclusive use. It must be on the same file system as the files that are passed to
	// [Store.Track].
	Dir string
	// Spare reserves n bytes of the disk for a download, or reports that there is no room. It may be nil.
	Spare func(n int64) bool
	// Patience is how long the storage may refuse a file before the file counts as lost.
	Patience time.Duration
	// NoLinks keeps the store and its users from sharing files with the checkpoint storage.
	NoLinks bool
	Logger  *slog.Logger
}

// Store holds the copies of one node. All methods of this package may be called concurrently.
type Store struct {
	cfg     Config
	ctx     context.Context // ends with Close
	stop    context.CancelFunc
	workers sync.WaitGroup
	wake    chan struct{}

	mu      sync.Mutex
	entries map[Hash]*entry
	running int // download workers
	// remoteReads is Usage.RemoteReads.
	remoteReads int64
	// `silent` maps each unresponsive peer to the time at which it may be asked again. No peer is asked for byte ranges before
	// distrustUntil.
	silent        map[string]time.Time
	distrustUntil time.Time
}

// `entry` is a file that the store holds, or that has been passed to Store.Name. Store.mu guards its fields.
type entry struct {
	hash Hash
	size int64
	// The field `path` is "" unless the file is on the disk. The field `arrived` is when it was put there.
	path    string
	arrived time.Time
	users   map[*File]bool
	// `released` is the time at which the last user released the file.
	released time.Time
	// `suspect` is set if corrupt bytes were read. Only a verified download may then be used.
	suspect bool
	// `loading` is closed when the current download ends, and is nil if no download is running. The next download starts no earlier
	// than retryAt.
	loading chan struct{}
	retryAt time.Time
	reads   atomic.Int64
}

// `heat` returns the number of reads per byte of the file.
func (e *entry) heat() float64 { return float64(e.reads.Load()+1) / float64(e.size+1) }

// `need` returns the user with the greatest need for a copy, and that need.
func (e *entry) need() (user *File, most Need) {
	for f := range e.users {
		if f.need > most {
			user, most = f, f.need
		}
	}
	return user, most
}

// Suffixes of files that a restart discards.
const (
	unsynced = ".unsynced"
	partial  = ".partial"
)

// Open opens a store with the files that an earlier process left.
func Open(cfg Config) (*Store, error) {
	if cfg.Spare == nil {
		cfg.Spare = func(int64) bool { return true }
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	s := &Store{cfg: cfg, wake: make(chan struct{}, downloads), entries: map[Hash]*entry{}, silent: map[string]time.Time{}}
	found, err := os.ReadDir(cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open the copies of checkpoint files: %w", err)
	}
	for _, f := range found {
		path := filepath.Join(cfg.Dir, f.Name())
		sum, _ := hex.DecodeString(f.Name())
		hash, ok := HashOf(sum)
		if info, err := f.Info(); ok && err == nil && path == s.pathOf(hash) {
			s.entryOf(hash, info.Size()).path = path
		} else if err := os.RemoveAll(path); err != nil {
			return nil, fmt.Errorf("remove an unfinished copy of a checkpoint file: %w", err)
		}
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s, nil
}

func (s *Store) pathOf(h Hash) string { return filepath.Join(s.cfg.Dir, hex.EncodeToString(h[:])) }

// entryOf returns the entry of a file, and drops a copy of the wrong size. The caller holds mu.
func (s *Store) entryOf(hash Hash, size int64) *entry {
	e := s.entries[hash]
	if e == nil {
		e = &entry{hash: hash, users: map[*File]bool{}}
		s.entries[hash] = e
	}
	if e.size != size {
		e.drop()
		e.size = size
	}
	return e
}

// `put` installs a complete, verified file as the entry's copy. `move` is os.Link or os.Rename. The caller holds mu.
func (s *Store) put(e *entry, from string, move func(from, to string) error) error {
	path := s.pathOf(e.hash) + unsynced
	if err := errors.Join(os.MkdirAll(s.cfg.Dir, 0o700), move(from, path)); err != nil {
		return err
	}
	e.path, e.arrived, e.suspect = path, time.Now(), false
	return nil
}

// drop deletes the copy of an entry. Readers continue from elsewhere. The caller holds mu.
func (e *entry) drop() {
	if e.path == "" {
		return
	}
	_ = os.Remove(e.path) // a leftover file is found again after a restart
	e.path = ""
	for f := range e.users {
		f.closeDescriptors()
	}
}

// ReadAt serves a read from another node by filling p from the local copy of a file. It returns fs.ErrNotExist if there is no copy.
func (s *Store) ReadAt(hash Hash, p []byte, offset int64) error {
	s.mu.Lock()
	var f *os.File
	err := fs.ErrNotExist
	if e := s.entries[hash]; e != nil && e.path != "" {
		f, err = os.Open(e.path)
	}
	s.mu.Unlock()
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.ReadAt(p, offset)
	return err
}

// Evict deletes copies until it has freed the given number of bytes, or none are left to evict (rule F4). It keeps links to the
// checkpoint storage, whose deletion would free nothing.
func (s *Store) Evict(bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.evict(bytes, Working)
	s.startWorker() // so that downloads resume when there is room again
}

// evict is like Evict, but deletes only copies whose need is at most `most`. It reports whether it could free enough bytes. The
// caller holds mu.
func (s *Store) evict(bytes int64, most Need) bool {
	type candidate struct {
		e    *entry
		need Need
		heat float64
	}
	var list []candidate
	for _, e := range s.entries {
		if _, need := e.need(); e.path != "" && need <= most {
			list = append(list, candidate{e, need, e.heat()})
		}
	}
	slices.SortFunc(list, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.need, b.need), cmp.Compare(a.heat, b.heat)) })
	for _, c := range list {
		if bytes > 0 && !isLinked(c.e.path) {
			c.e.drop()
			bytes -= c.e.size
		}
	}
	return bytes <= 0
}

const (
	// ackDelay is how long an unused file is kept even though no checkpoint refers to it. A checkpoint acknowledgement that refers
	// to the file may not have reached this node's log yet.
	ackDelay = 2 * time.Second
	// syncAge is the age at which a copy is synced to disk. By that age most table files have been deleted, and the kernel has
	// already written the rest, so syncing is cheap.
	syncAge = 30 * time.Second
)

// Tidy deletes the copies that are neither in use nor listed in `named`, and makes older copies durable.
func (s *Store) Tidy(now time.Time, named map[Hash]bool) {
	s.mu.Lock()
	for hash, e := range s.entries {
		if len(e.users) == 0 && !named[hash] && e.loading == nil && now.Sub(e.released) > ackDelay {
			e.drop()
			delete(s.entries, hash)
		}
	}
	s.mu.Unlock()
	s.sync(now.Add(-syncAge))
}

// sync flushes to disk the copies that arrived before the given time, and renames them so that they survive a restart.
func (s *Store) sync(before time.Time) {
	var due []*entry
	isDue := func(e *entry) bool { return filepath.Ext(e.path) == unsynced && e.arrived.Before(before) }
	s.mu.Lock()
	for _, e := range s.entries {
		if isDue(e) {
			due = append(due, e)
		}
	}
	s.mu.Unlock()
	for _, e := range due {
		path := s.pathOf(e.hash)
		if f, err := os.Open(path + unsynced); err != nil || errors.Join(f.Sync(), f.Close()) != nil {
			continue
		}
		s.mu.Lock()
		if isDue(e) && os.Rename(e.path, path) == nil {
			e.path = path
		}
		s.mu.Unlock()
	}
}

// Usage holds the sizes of a store's files, in bytes.
type Usage struct {
	// Local is the size of the copies on the disk. Missing is the size of the files that running subtasks must read from elsewhere,
	// and MissingStandby the size of the files that this node lacks as a standby.
	Local, Missing, MissingStandby int64
	// RemoteReads counts the ranges that were requested from peers or the storage.
	RemoteReads int64
}

// Usage returns the current sizes.
func (s *Store) Usage() (u Usage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u.RemoteReads = s.remoteReads
	for _, e := range s.entries {
		switch _, need := e.need(); {
		case e.path != "":
			u.Local += e.size
		case need == Working:
			u.Missing += e.size
		case need == Standby:
			u.MissingStandby += e.size
		}
	}
	return u
}

// Close ends the downloads and makes all copies durable.
func (s *Store) Close() {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.workers.Wait()
	s.sync(time.Now())
}
