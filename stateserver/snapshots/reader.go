package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/diskspace"
	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

// CanonicalFormat is the value of StateSnapshot.format for files of package canonical.
const CanonicalFormat = "canonical"

// Backends finds the state backends of a node, which are needed to read snapshots in a backend's own format.
type Backends interface {
	Get(name string) (backend.Backend, error)
}

// Reader reads one checkpoint or savepoint, from its directory or from the job that owns it. A Reader is safe for concurrent use.
type Reader struct {
	// Disk reserves space for temporary files; it may be nil.
	Disk *diskspace.Guard

	snap     *metadata.Snapshot
	files    storage.Storage
	backends Backends
	heads    map[string]string // maps each operator to the first operator of its chain
	job      *job              // nil if the state is in files
}

// Open reads and migrates the manifest in a directory. If `backends` is nil, only files in the canonical format can be read. The caller
// must close the Reader last, after closing everything that was opened through the Reader.
func Open(ctx context.Context, registry *storage.Registry, backends Backends, url string) (*Reader, error) {
	snap, err := metadata.Load(ctx, registry, url)
	if err != nil {
		return nil, err
	}
	migration.Snapshot(snap.Metadata)
	r := &Reader{snap: snap, files: storage.WithRetry(snap.Files, storage.DefaultRetry), backends: backends}
	var operators []*holdfastv1.Operator
	for _, o := range snap.Metadata.Operators {
		operators = append(operators, o.Operator)
	}
	r.heads = coordinator.ChainHeads(operators)
	return r, nil
}

// chainByPartition reports whether the key groups of an operator, and therefore of the operator's whole chain, are the partitions
// of the chain's source.
func chainByPartition(operators []*holdfastv1.Operator, heads map[string]string, uid string) bool {
	return slices.ContainsFunc(operators, func(o *holdfastv1.Operator) bool { return heads[o.GetUid()] == heads[uid] && coPartitioned(o) })
}

// ByPartition reports whether the key groups of an operator are the partitions of its source.
func (r *Reader) ByPartition(uid string) bool {
	return slices.ContainsFunc(r.snap.Metadata.Operators, func(o *holdfastv1.OperatorSnapshot) bool {
		return r.heads[o.Operator.GetUid()] == r.heads[uid] && coPartitioned(o.Operator)
	})
}

// Metadata returns the manifest. The caller must not change it.
func (r *Reader) Metadata() *holdfastv1.CheckpointMetadata { return r.snap.Metadata }

// SHA256 returns the hash that identifies the manifest.
func (r *Reader) SHA256() []byte { return r.snap.SHA256[:] }

// URL returns the directory of the manifest.
func (r *Reader) URL() string { return storage.JoinURL(r.snap.Files.URL(), r.snap.Dir) }

// BaseURL returns the directory that the paths of the manifest are relative to.
func (r *Reader) BaseURL() string { return r.snap.Files.URL() }

// Close closes the directory.
func (r *Reader) Close() error { return r.snap.Close() }

// Operator returns the snapshot's operator with the given uid, or nil if there is none.
func (r *Reader) Operator(uid string) *holdfastv1.OperatorSnapshot {
	for _, o := range r.snap.Metadata.Operators {
		if o.Operator.GetUid() == uid {
			return o
		}
	}
	return nil
}

// State returns the descriptor of the named state, or nil if the snapshot has no such state.
func (r *Reader) State(uid, name string) *holdfastv1.StateDescriptor {
	for _, d := range r.Operator(uid).GetOperator().GetStates() {
		if d.GetName() == name {
			return d
		}
	}
	return nil
}

// partFiles gives a backend read access to the snapshot parts of one subtask.
type partFiles struct{ s storage.Storage }

// Create implements [backend.Files].
func (partFiles) Create(context.Context, string, string, bool) (backend.Writer, error) {
	return nil, errors.New("a snapshot is read-only")
}

// Open implements [backend.Files].
func (f partFiles) Open(ctx context.Context, h *holdfastv1.StateHandle) (io.ReadCloser, error) {
	c := &holdfastv1.Content{Handle: &holdfastv1.Content_Inline{Inline: h.Inline}}
	if h.File != "" {
		c.Handle = &holdfastv1.Content_File{File: &holdfastv1.FileHandle{Path: h.File, Size: h.Size, Sha256: h.Sha256}}
	}
	content, err := storage.HandleOf(c)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", backend.ErrDamaged, err)
	}
	return storage.Open(ctx, f.s, content)
}

// ReadAt implements [filestore.Storage].
func (f partFiles) ReadAt(ctx context.Context, h *holdfastv1.StateHandle, p []byte, offset int64) error {
	return storage.ReadRange(ctx, f.s, h.File, p, offset)
}

// Sources implements [backend.SourcedFiles].
func (f partFiles) Sources() filestore.Sources { return filestore.Sources{Storage: f} }

// handlesOf returns the files of a native snapshot.
func handlesOf(x *holdfastv1.StateSnapshot) []*holdfastv1.StateHandle {
	out := make([]*holdfastv1.StateHandle, 0, len(x.Files))
	for _, f := range x.Files {
		h := &holdfastv1.StateHandle{Name: f.Name, Format: f.Format, Shared: f.Shared}
		if h.Format == "" {
			h.Format = x.Format
		}
		if file := f.Handle.GetFile(); file != nil {
			h.File, h.Size, h.Sha256 = file.Path, file.Size, file.Sha256
		} else {
			h.Inline = f.Handle.GetInline()
			h.Size = uint64(len(h.Inline))
		}
		out = append(out, h)
	}
	return out
}
