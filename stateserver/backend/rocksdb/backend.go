package rocksdb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// Name is the value of state.backend that selects this backend.
const Name = "rocksdb"

// DefaultCacheBytes is the memory budget for all states of a node if Env.CacheBytes is not set.
const DefaultCacheBytes = 64 << 20

// TransferThreadsOption sets how many files of one checkpoint are written or read at a time. The option has Flink's name.
const TransferThreadsOption = "state.backend.rocksdb.checkpoint.transfer.thread.num"

// defaultTransferThreads is Flink's default for TransferThreadsOption.
const defaultTransferThreads = 4

// openTables returns how many table files all states of a node may have open together. That is half of the process's limit on open
// files; the other half is left for connections and the log.
func openTables() int {
	const least, unknown, most = 64, 1 << 10, 1 << 16
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return unknown
	}
	return int(min(max(limit.Cur/2, least), most))
}

// `thresholds` holds the sizes that ../LARGE-STATE.md describes. Tests lower them.
type thresholds struct {
	// eagerBytes is how many bytes are downloaded before a restore returns.
	eagerBytes int64
	// earlyBytes is the minimum size of a table that is uploaded between checkpoints. Pebble makes tables this large only in its
	// lower levels, where tables are long-lived.
	earlyBytes int64
	// A tree smaller than smallTreeBytes is folded, which means that its keys are moved into another tree. sliceBytes is how many
	// bytes are moved in each step.
	smallTreeBytes int64
	sliceBytes     int
}

var defaultThresholds = thresholds{eagerBytes: 8 << 20, earlyBytes: 6 << 20, smallTreeBytes: 8 << 20, sliceBytes: 512 << 10}

// Backend is the rocksdb backend of one node.
type Backend struct {
	dir       string
	memory    int64
	transfers int
	log       *slog.Logger
	thresholds

	cache *pebble.Cache
	files *pebble.FileCache
	store *filestore.Store
	// ownsStore is set if the backend created its own file store, because the node supplied none.
	ownsStore bool
	fs        vfs.FS

	mu     sync.Mutex
	open   map[*State]bool
	dirs   uint64 // made so far
	closed bool
}

// New creates the backend of a node. It is a backend.Factory.
func New(env backend.Env) (backend.Backend, error) {
	b := &Backend{
		dir: env.Dir, memory: env.CacheBytes, transfers: defaultTransferThreads, log: env.Logger, thresholds: defaultThresholds,
		store: env.Store, ownsStore: env.Store == nil, fs: vfs.Default, open: map[*State]bool{},
	}
	if b.memory <= 0 {
		b.memory = DefaultCacheBytes
	}
	if b.log == nil {
		b.log = slog.New(slog.DiscardHandler)
	}
	if env.Option != nil {
		if v := env.Option(TransferThreadsOption); v != "" {
			n, err := strconv.Atoi(v)
			if err != nil || n < 1 {
				return nil, fmt.Errorf("%s must be a number of at least 1, got %q", TransferThreadsOption, v)
			}
			b.transfers = n
		}
	}
	if err := os.MkdirAll(b.dir, 0o700); err != nil {
		return nil, fmt.Errorf("make the directory of the rocksdb backend: %w", err)
	}
	if b.ownsStore {
		var err error
		if b.store, err = filestore.Open(filestore.Config{Dir: filepath.Join(b.dir, "copies"), Logger: b.log}); err != nil {
			return nil, err
		}
	}
	b.cache = pebble.NewCache(b.memory)
	b.files = pebble.NewFileCache(1, openTables())
	return b, nil
}

// Open implements backend.Backend.
func (b *Backend) Open(ctx context.Context, spec backend.Spec) (backend.State, error) {
	cfg, err := spec.Space.Normalize()
	if err != nil {
		return nil, err
	}
	s := b.newState(spec, cfg)
	b.mu.Lock()
	b.dirs++
	b.open[s] = true
	s.fs, s.dir, s.memTable = b.fs, filepath.Join(b.dir, fmt.Sprintf("%s-%d", spec.Name, b.dirs)), b.memTableSize()
	b.mu.Unlock()
	if err := s.start(context.WithoutCancel(ctx), nil, nil, 0); err != nil {
		return nil, errors.Join(fmt.Errorf("open state %s: %w", spec.Name, err), s.Close())
	}
	// The sizes of an empty state are known exactly.
	clear(s.sizes)
	s.unseen.lengths = lengths{readsLeft: leastReads}
	return s, nil
}

// newState returns a state that has no directory and no trees yet.
func (b *Backend) newState(spec backend.Spec, cfg keyedstate.SpaceConfig) *State {
	s := &State{b: b, name: spec.Name, takeDisk: spec.Room, yield: spec.Yield, fewChanges: spec.FewChanges}
	s.ctx, s.stop = context.WithCancel(cmp.Or(spec.Lifetime, context.Background()))
	s.log = b.log.With("state", spec.Name)
	s.configure(cfg)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		s.fail(errors.New("the backend is closed"))
	}
	return s
}

// Smallest and largest memtable of a state.
const (
	minMemTable = 256 << 10
	maxMemTable = 64 << 20
)

// memTableSize returns the memtable size for a new state. All states share a quarter of the memory budget. Each usually has two
// memtables, so the n-th state to be opened gets memtables of 1/(8n) of the budget. Pebble charges memtables to the cache, so the
// total stays within the budget.
func (b *Backend) memTableSize() uint64 {
	size := uint64(maxMemTable)
	for size > minMemTable && size > uint64(b.memory)/8/uint64(len(b.open)) {
		size /= 2
	}
	return size
}

// baseLevel returns the maximum size of the level below level 0. Flushed tables are merged with
// that whole level. If the level were much larger than the flushed tables, compactions would mostly rewrite old data. The result is
// capped because a checkpoint flushes a memtable long before the memtable is full.
func (s *State) baseLevel() int64 {
	if s.fewChanges {
		return int64(min(2*s.memTable, 2<<20))
	}
	return int64(min(2*s.memTable, 16<<20))
}

// closedState unregisters a state that has been closed.
func (b *Backend) closedState(s *State) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.open, s)
}

// Close implements backend.Backend.
func (b *Backend) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return nil
	}
	b.closed = true
	if b.ownsStore {
		b.store.Close()
	}
	b.cache.Unref()
	b.files.Unref()
	entries, err := os.ReadDir(b.dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(b.dir, e.Name())))
	}
	if err != nil {
		return fmt.Errorf("empty the directory of the rocksdb backend: %w", err)
	}
	return nil
}
