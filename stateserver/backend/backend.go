package backend

import (
	"context"
	"errors"
	"io"
	"log/slog"

	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// Env holds the resources that a node gives to a backend.
type Env struct {
	// Dir is an empty directory on the node's disk for this backend alone. It is emptied when the node restarts, because working
	// state is rebuilt from a checkpoint.
	Dir string
	// CacheBytes limits the memory that the backend uses for all its states together. 0 means no limit.
	CacheBytes int64
	// Option returns the node's configuration value for the given key, or "" if none is set.
	Option func(key string) string
	Logger *slog.Logger
	// Room is called before ReadSnapshot writes n bytes to Dir, and fails if the disk has no room for them.
	// It may be nil.
	Room func(ctx context.Context, n int) error
	// Store holds the node's copies of checkpoint files. It may be nil.
	Store *filestore.Store
}

// Factory makes the backend of a node. It runs once for each backend name, when the first job needs that backend.
type Factory func(Env) (Backend, error)

// Backend makes the working states of one node. Its methods may be called by many
// goroutines at a time.
type Backend interface {
	// Open makes the empty working state of one attempt of a subtask.
	Open(ctx context.Context, spec Spec) (State, error)
	// ReadSnapshot reads the entries of a snapshot without creating a State. The snapshot may have been written by this backend in
	// any process. Exports and tools use this method. It keeps a bounded number of entries in memory whatever the snapshot's size,
	// and uses the disk only in a directory of its own. It returns ErrDamaged or an error from `files`.
	ReadSnapshot(ctx context.Context, spec Spec, files Files, handles []*holdfastv1.StateHandle) (Entries, error)
	// Close shuts the backend down. Every State has been closed by then.
	Close() error
}

// Evicter is a Backend that keeps copies of checkpoint files on the node's disk.
type Evicter interface {
	// Evict removes the copies that no State needs, because the disk is nearly full.
	Evict()
}

// Spec describes the keyed state of one subtask.
type Spec struct {
	// Name identifies the attempt on this node. It consists of letters, digits and dashes.
	Name string
	// Space describes the subtask's key groups and limits, and the number, kind and type of each state.
	Space keyedstate.SpaceConfig
	// Room is called before the State writes n bytes to the disk. It blocks while the disk has no room, and fails if the State is
	// about to be closed. It may be nil. The job is charged for the files in any subdirectory of Env.Dir whose name begins with
	// Name.
	Room func(n int) error
	// Yield is called between the steps of background work, such as a compaction. It pauses for a bounded time while the job takes
	// a checkpoint. It may be nil.
	Yield func()
	// Lifetime ends when the State is about to be closed, so that calls which wait for a file return. It may be nil.
	Lifetime context.Context
	// FewChanges is a hint that most checkpoints change very little of the state.
	FewChanges bool
}

// State is the working state of one attempt of a subtask, or of a subtask without checkpoints. Its owner calls one method at a time; only
// Bytes may be called from any goroutine. Meanwhile another goroutine may use the snapshot that Cut returned.
type State interface {
	// Apply applies the sections in order, as one change: on an error nothing has happened. Apply does not retain its input. It may
	// return the errors of keyed.Store.Apply. Any other error means that the state is lost, and the owner then closes the State.
	// nowMs is the time by which entries with a TTL expire.
	Apply(sections []keyedstate.Section, nowMs int64) error
	// Get is like keyed.Store.Get on this state.
	Get(stateID uint32, keyGroup int64, keyLengths []uint32, keys []byte, dst *keyedstate.Values, nowMs int64) error
	// Scan is like keyed.Store.Scan on this state. It returns a page of one named state, ordered by key group and key.
	Scan(stateID uint32, after keyedstate.Cursor, limit, maxBytes int) (page keyedstate.Page, next keyedstate.Cursor, done bool, err error)
	// Bytes returns the size of the keys and values of a named state, and the number of entries in that state. A backend may
	// estimate both numbers; the suite in backendtest allows an error of 25 %.
	Bytes(stateID uint32) (bytes, entries int64, err error)
	// Cut returns a snapshot of the current state. Later changes do not affect the snapshot. The time that Cut takes may depend
	// only on what changed since the last cut, and should be under a millisecond. A snapshot stays open until Release, and at most
	// one is open at a time. The parameter `checkpoint` is the checkpoint's id, or 0 for the final state of a finished subtask.
	// There may be several cuts for the same checkpoint.
	Cut(checkpoint uint64) (Snapshot, error)
	// Load adds entries to a state that so far has only been filled by Load. It skips entries outside the state's key groups. The
	// entries arrive in the order of Entries.
	Load(ctx context.Context, from Entries) error
	// Restore fills an empty state from a snapshot that this backend wrote for the same key groups. It may reuse a file that an
	// earlier State left in Env.Dir, if the file's size and hash match (task-local recovery). It returns ErrDamaged or an error
	// from `files`.
	Restore(ctx context.Context, files Files, handles []*holdfastv1.StateHandle) error
	// Close releases all of the state's memory and files. A backend may keep files of its newest checkpoints for Restore;
	// Backend.Close removes those files.
	Close() error
}

// InMemory is a State that takes memory of its own, beyond Env.CacheBytes. The node charges that memory to the job.
type InMemory interface {
	// OnResize is called once, before any other method. From then on, the state calls `resized` with its size in bytes whenever
	// that size has changed. An error from `resized` aborts Restore and Load. Apply ignores such an error, since the owner will not
	// call Apply again.
	OnResize(resized func(bytes int64) error)
}

// Snapshot is the content of a state at the moment of a checkpoint's cut.
type Snapshot interface {
	// Write writes the snapshot, and returns its parts in the order in which Restore needs them. `base` is the newest completed
	// checkpoint that this State wrote or was restored from, or nil. With a base, Write need write only the changes, and may reuse
	// the base's parts. `incremental` is the job's setting; if it is false, a backend writes everything. After an error, Write may
	// be called again until Release, and writes the same snapshot even if the state has changed. Files that a failed call committed
	// are orphans.
	Write(ctx context.Context, files Files, base *Base, incremental bool) ([]*holdfastv1.StateHandle, error)
	// Release frees the snapshot, whether or not it was written.
	Release()
}

// MeasuredSnapshot is a Snapshot that knows its own size. A backend implements it if State.Bytes takes
// time or misses recent changes; the node then does not call State.Bytes for a checkpoint.
type MeasuredSnapshot interface {
	Snapshot
	// Bytes returns the size of the keys and values of all named states at the cut. It is called after Write has succeeded.
	Bytes() int64
}

// Base is an earlier completed checkpoint of the same subtask, on which an incremental snapshot may build.
type Base struct {
	ID      uint64
	Handles []*holdfastv1.StateHandle
}

// Files is the checkpoint storage as one subtask sees it in one checkpoint.
type Files interface {
	// Create begins a file. The flag `shared` is set if later checkpoints may reuse the file. The parameter `name` becomes the handle's
	// name; the file's own name includes the fencing token, so that no two attempts write the same file. If the storage has no
	// files (jobmanager), or the content is small, the handle from Commit holds the bytes inline.
	Create(ctx context.Context, name, format string, shared bool) (Writer, error)
	// Open opens one part of a snapshot for reading. If the file's size or hash differs from the handle's, the reader ends with an
	// error that names the file, not with io.EOF.
	Open(ctx context.Context, h *holdfastv1.StateHandle) (io.ReadCloser, error)
}

// Writer writes one file. Either Commit or Abort finishes the writing.
type Writer interface {
	io.Writer
	// Commit makes the file durable and visible. Small content may be inline in the handle, which then has no File and no Sha256.
	Commit() (*holdfastv1.StateHandle, error)
	Abort()
}

// ErrDamaged means that a part of a snapshot differs from what was written.
var ErrDamaged = errors.New("the snapshot is damaged")

// Entries yields entries in the order of state number, key group and key (as
// bytes).
type Entries interface {
	// Next returns false after the last entry or on an error. Err then returns the error. The entry is valid until the next call.
	Next() bool
	Entry() Entry
	Err() error
	Close() error
}

// Entry is one key of one named state.
type Entry struct {
	StateID  uint32
	KeyGroup uint32
	// Value is in the form that Get returns, including TTL timestamps.
	Key, Value []byte
}
