package rocksdb

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/errgroup"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// snapshot is the content of a state at a cut.
type snapshot struct {
	s       *State
	c       *capture
	release sync.Once
}

// After a snapshot with more than mostInlineTables inline tables, the next one stores them as files. A load leaves hundreds of small tables,
// which every checkpoint would otherwise copy into the Raft log.
const mostInlineTables = 32

// Write implements backend.Snapshot.
func (sn *snapshot) Write(ctx context.Context, files backend.Files, base *backend.Base, incremental bool) ([]*holdfastv1.StateHandle, error) {
	s, c := sn.s, sn.c
	select {
	case <-c.done:
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if c.err != nil {
		return nil, c.err
	}
	s.upload.Lock()
	defer s.upload.Unlock()
	s.early.begin(c.checkpoint, base)
	// This order keeps old tables adjacent, which keeps acks short.
	slices.SortFunc(c.tables, func(a, b *table) int { return cmp.Compare(a.part, b.part) })
	handles := make([]*holdfastv1.StateHandle, len(c.tables)+1)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(s.b.transfers)
	g.Go(func() (err error) {
		handles[len(c.tables)], err = writeMeta(ctx, files, c.meta)
		return err
	})
	inBase, tableFiles := byHash(base), files
	if inlining, ok := files.(backend.InliningFiles); ok && incremental && inlineTables(base) > mostInlineTables {
		tableFiles = inlining.NoInline()
	}
	for i, t := range c.tables {
		g.Go(func() (err error) {
			handles[i], err = s.writeTable(ctx, tableFiles, t, inBase, incremental)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, fmt.Errorf("write checkpoint %d of state %s: %w", c.checkpoint, s.name, err)
	}
	return handles, nil
}

// Bytes implements backend.MeasuredSnapshot.
func (sn *snapshot) Bytes() int64 { return sn.c.bytes }

// Release implements backend.Snapshot.
func (sn *snapshot) Release() {
	release := func() {
		<-sn.c.done
		for _, t := range sn.c.tables {
			t.release()
		}
	}
	select {
	case <-sn.c.done:
		sn.release.Do(release)
	default:
		go sn.release.Do(release)
	}
}

// byHash returns the files of a base snapshot, keyed by hash. Names would not be unique keys: two attempts that were restored from
// one checkpoint give the same name to different tables.
func byHash(base *backend.Base) map[string]*holdfastv1.StateHandle {
	if base == nil {
		return nil
	}
	files := make(map[string]*holdfastv1.StateHandle, len(base.Handles))
	for _, h := range base.Handles {
		if h.GetFile() != "" {
			files[string(h.Sha256)] = h
		}
	}
	return files
}

// inlineTables returns the number of tables whose content is in the handles of a base snapshot.
func inlineTables(base *backend.Base) (count int) {
	if base == nil {
		return 0
	}
	for _, h := range base.Handles {
		if h.GetFile() == "" && h.GetName() != metaName {
			count++
		}
	}
	return count
}

// writeTable returns the handle of a table in a checkpoint. The handle refers to a file of the base snapshot, to an early upload,
// or to a file that writeTable writes now.
func (s *State) writeTable(ctx context.Context, files backend.Files, t *table, inBase map[string]*holdfastv1.StateHandle, incremental bool) (*holdfastv1.StateHandle, error) {
	select {
	case t.uploading <- struct{}{}:
		defer func() { <-t.uploading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if t.file != nil && t.file.Lost() != nil {
		s.fail(t.file.Lost())
		return nil, t.file.Lost()
	}
	if h := inBase[string(t.uploaded.GetSha256())]; h != nil {
		if t.file != nil && (h.File != t.durable.GetFile() || h.File != t.uploaded.File) {
			t.file.StoredAs(sourcesOf(files), h)
		}
		t.uploaded, t.durable = h, h
		if incremental {
			if t.file != nil {
				t.file.Disown()
			}
			return t.handle(h, true), nil
		}
	}
	if h := s.early.claim(t); h != nil {
		return t.handle(h, false), nil
	}
	return s.uploadTable(ctx, files, t, t.part, incremental)
}

// `handle` returns a new handle with which a snapshot refers to one of the table's files.
func (t *table) handle(file *holdfastv1.StateHandle, shared bool) *holdfastv1.StateHandle {
	return &holdfastv1.StateHandle{Name: t.part, Format: Format, File: file.File, Size: file.Size, Sha256: file.Sha256, Shared: shared}
}

// uploadTable writes a table to the storage. The caller holds the table's lock.
func (s *State) uploadTable(ctx context.Context, files backend.Files, t *table, name string, shared bool) (*holdfastv1.StateHandle, error) {
	h, err := s.linkOrCopy(ctx, files, t, name, shared)
	if err != nil {
		return nil, err
	}
	if t.file != nil && t.uploaded != nil && !bytes.Equal(hashOf(h), t.uploaded.Sha256) {
		t.file.Distrust()
		return nil, fmt.Errorf("%w: %s", errWrongBytes, t.uploaded.File)
	}
	if h.File == "" {
		return h, nil
	}
	t.uploaded = t.handle(h, false)
	switch {
	case t.file == nil:
	case t.durable == nil:
		t.file.StoredAs(sourcesOf(files), t.uploaded)
	default: // which of the two files is kept depends on whether this checkpoint completes
		t.file.StoredAs(sourcesOf(files), t.durable, t.uploaded)
	}
	return h, nil
}

// linkOrCopy makes a table a part of a snapshot, by a hard link if possible (rule F21).
func (s *State) linkOrCopy(ctx context.Context, files backend.Files, t *table, name string, shared bool) (*holdfastv1.StateHandle, error) {
	if linking, ok := files.(backend.LinkingFiles); ok && t.file != nil {
		if path := t.file.PathToLink(); path != "" {
			h, err := linking.Link(ctx, path, name, Format, shared)
			if err == nil && int64(h.Size) == t.size {
				s.linked.Store(true)
				return h, nil
			}
		}
	}
	f := t.open(&s.life, vfs.SequentialReadsOption)
	defer f.Close()
	return writePart(ctx, files, name, shared, func(w io.Writer) (err error) {
		buffer := make([]byte, min(t.size, 256<<10))
		for at := int64(0); at < t.size && err == nil; at += int64(len(buffer)) {
			p := buffer[:min(int64(len(buffer)), t.size-at)]
			if err = f.read(ctx, p, at); err == nil {
				_, err = w.Write(p)
			}
		}
		return err
	})
}

func hashOf(h *holdfastv1.StateHandle) []byte {
	if h.File != "" {
		return h.Sha256
	}
	sum := sha256.Sum256(h.Inline)
	return sum[:]
}

func writeMeta(ctx context.Context, files backend.Files, m meta) (*holdfastv1.StateHandle, error) {
	return writePart(ctx, files, metaName, false, func(w io.Writer) error {
		content, err := m.marshal()
		if err == nil {
			_, err = w.Write(content)
		}
		return err
	})
}

func writePart(ctx context.Context, files backend.Files, name string, shared bool, fill func(io.Writer) error) (*holdfastv1.StateHandle, error) {
	w, err := files.Create(ctx, name, Format, shared)
	if err != nil {
		return nil, err
	}
	if err := fill(w); err != nil {
		w.Abort()
		return nil, fmt.Errorf("copy %s: %w", name, err)
	}
	return w.Commit()
}
