package raftstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// diskStore is the interface that an on-disk log store provides to Raft.
type diskStore interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// logStore wraps a diskStore. It shows its operations to a watchdog, and stops the node if a write fails, because after a failed fsync
// nobody knows what is on the disk.
type logStore struct {
	// `opened` describes the file that was at `path` when the store was opened.
	path   string
	opened fs.FileInfo

	disk diskStore
	dog  watchdog
	hook func(op string)
	// metrics may be nil.
	metrics *metrics
	fail    func(reason string)
}

var (
	_ raft.LogStore    = (*logStore)(nil)
	_ raft.StableStore = (*logStore)(nil)
)

// openTimeout limits the wait for bbolt's own file lock. That lock should always be free, because the node already holds the lock
// on the data directory.
const openTimeout = time.Second

func openLogStore(path string, cfg Config, fail func(reason string)) (*logStore, error) {
	if err := checkBoltFile(path); err != nil {
		return nil, damaged(fmt.Errorf("open log store %s: %w", path, err))
	}
	disk, err := openBolt(raftboltdb.Options{
		Path:   path,
		NoSync: cfg.NoFsync,
		BoltOptions: &bbolt.Options{
			Timeout:        openTimeout,
			NoFreelistSync: true,
			FreelistType:   bbolt.FreelistMapType,
			NoSync:         cfg.NoFsync,
		},
	})
	if err != nil {
		return nil, fmt.Errorf("raftstore: open log store %s: %w", path, withRemedy(err))
	}
	opened, err := os.Stat(path)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("raftstore: open log store: %w", err), disk.Close())
	}
	return &logStore{disk: disk, hook: cfg.StoreHook, fail: fail, path: path, opened: opened}, nil
}

// openBolt opens the bbolt store. It turns the library's panic about out-of-order keys into an error.
func openBolt(o raftboltdb.Options) (disk *raftboltdb.BoltStore, err error) {
	defer func() {
		if p := recover(); p != nil {
			disk, err = nil, damaged(fmt.Errorf("%v", p))
		}
	}()
	return raftboltdb.New(o)
}

// `watch` runs one operation under the watchdog.
func (s *logStore) watch(op string, f func() error) error {
	token := s.dog.begin()
	defer s.dog.end(token)
	if s.hook != nil {
		s.hook(op)
	}
	return f()
}

// `write` is like `watch`, for operations that must not fail.
func (s *logStore) write(op string, f func() error) error {
	err := s.watch(op, func() error { return cmp.Or(f(), s.checkFile()) })
	if err != nil {
		s.fail(fmt.Sprintf("log store operation %s failed: %v", op, withRemedy(err)))
	}
	return err
}

// checkFile returns an error if the open file is no longer the one at its path. Writes to it would succeed, and be lost at the next start.
func (s *logStore) checkFile() error {
	now, err := os.Stat(s.path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(now, s.opened) {
		return damaged(fmt.Errorf("%s was deleted or replaced", s.path))
	}
	return nil
}

// withRemedy adds advice to the error of a disk that refuses writes.
func withRemedy(err error) error {
	switch {
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return fmt.Errorf("%w: make room on the disk of the data directory and start the node again", err)
	case errors.Is(err, unix.EROFS):
		return fmt.Errorf("%w: mount the disk of the data directory for writing and start the node again", err)
	}
	return err
}

// FirstIndex implements raft.LogStore.
func (s *logStore) FirstIndex() (index uint64, err error) {
	err = s.watch("FirstIndex", func() error { index, err = s.disk.FirstIndex(); return err })
	return index, err
}

// LastIndex implements raft.LogStore.
func (s *logStore) LastIndex() (index uint64, err error) {
	err = s.watch("LastIndex", func() error { index, err = s.disk.LastIndex(); return err })
	return index, err
}

// GetLog implements raft.LogStore. If an entry cannot be read, GetLog stops the node and gives the reason, whereas Raft would
// panic.
func (s *logStore) GetLog(index uint64, log *raft.Log) error {
	err := s.watch("GetLog", func() error { return s.disk.GetLog(index, log) })
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		s.fail(fmt.Sprintf("entry %d of the log cannot be read: %v: %s", index, err, newMember))
	}
	return err
}

// StoreLog implements raft.LogStore.
func (s *logStore) StoreLog(log *raft.Log) error {
	start := time.Now()
	err := s.write("StoreLog", func() error { return s.disk.StoreLog(log) })
	s.wrote(start, log)
	return err
}

// StoreLogs implements raft.LogStore.
func (s *logStore) StoreLogs(logs []*raft.Log) error {
	start := time.Now()
	err := s.write("StoreLogs", func() error { return s.disk.StoreLogs(logs) })
	s.wrote(start, logs...)
	return err
}

func (s *logStore) wrote(start time.Time, logs ...*raft.Log) {
	if s.metrics != nil {
		s.metrics.wrote(start, logs...)
	}
}

// deleteChunk is how many entries one transaction deletes. Each such transaction delays new entries by about 10 ms.
const deleteChunk = 1024

// DeleteRange implements raft.LogStore. It deletes in parts: truncating the log after a snapshot can mean hundreds of thousands of
// entries, and one transaction for all of those entries would block the log for seconds.
//
// A crash between two parts must leave no hole in the log. A range that reaches the end of the log is therefore deleted from the
// end, and any other range from the start. Such a range always begins at the start of the log.
func (s *logStore) DeleteRange(first, last uint64) error {
	end, err := s.LastIndex()
	if err != nil {
		return err
	}
	for first <= last {
		from, to := first, last
		if n := last - first + 1; n > deleteChunk && last >= end {
			from = last - deleteChunk + 1
		} else if n > deleteChunk {
			to = first + deleteChunk - 1
		}
		if err := s.write("DeleteRange", func() error { return s.disk.DeleteRange(from, to) }); err != nil {
			return err
		}
		if from > first {
			last, end = from-1, from-1
		} else {
			first = to + 1
		}
	}
	return nil
}

// Set implements raft.StableStore.
func (s *logStore) Set(key, value []byte) error {
	return s.write("Set", func() error { return s.disk.Set(key, value) })
}

// Get implements raft.StableStore.
func (s *logStore) Get(key []byte) (value []byte, err error) {
	err = s.watch("Get", func() error { value, err = s.disk.Get(key); return err })
	return value, err
}

// SetUint64 implements raft.StableStore.
func (s *logStore) SetUint64(key []byte, value uint64) error {
	return s.write("SetUint64", func() error { return s.disk.SetUint64(key, value) })
}

// GetUint64 implements raft.StableStore.
func (s *logStore) GetUint64(key []byte) (value uint64, err error) {
	err = s.watch("GetUint64", func() error { value, err = s.disk.GetUint64(key); return err })
	return value, err
}

func (s *logStore) close() error { return s.disk.Close() }

// stampKey is the key under which the log store records the node id, so that one node's store cannot be mistaken for another's.
var stampKey = []byte("holdfast/node-id")

// checkStamp compares the node id in the store with the data directory's identity. If the store is new, checkStamp writes the node
// id into the store, and records in the identity that the store exists. Errors: ErrDataDirCorrupt.
func (s *logStore) checkStamp(self *identity) error {
	rec := self.record()
	stamp, err := s.Get(stampKey)
	switch {
	case err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound):
		return damaged(fmt.Errorf("read log store: %w", err))
	case string(stamp) == rec.NodeID:
	case len(stamp) > 0:
		return damaged(fmt.Errorf("the log store belongs to node %s, but the directory belongs to node %s", stamp, rec.NodeID))
	case rec.StoreMade:
		return damaged(fmt.Errorf("the log store of node %s is gone, including the votes that the node has cast", rec.NodeID))
	default:
		if err := s.Set(stampKey, []byte(rec.NodeID)); err != nil {
			return fmt.Errorf("raftstore: mark log store: %w", err)
		}
	}
	if rec.StoreMade {
		return nil
	}
	return self.update(func(r *identityRecord) { r.StoreMade = true })
}
