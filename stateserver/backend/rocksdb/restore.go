package rocksdb

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// Restore implements backend.State. Tables that are on this disk are linked, all
// other files are downloaded.
func (s *State) Restore(ctx context.Context, files backend.Files, handles []*holdfastv1.StateHandle) error {
	if err := s.alive(); err != nil {
		return err
	}
	s.closing.Lock() // Bytes waits
	defer s.closing.Unlock()
	if err := s.restore(ctx, files, handles); err != nil {
		s.fs.fail(err) // nothing can be done with what is there now
		return fmt.Errorf("restore state %s: %w", s.name, err)
	}
	return nil
}

func (s *State) restore(ctx context.Context, files backend.Files, handles []*holdfastv1.StateHandle) error {
	if err := s.stop(); err != nil {
		return err
	}
	if err := os.RemoveAll(s.dbDir()); err != nil {
		return err
	}
	if err := s.b.fetch(ctx, files, handles, s.dbDir(), s.takeDisk); err != nil {
		return err
	}
	cfg, err := unpackMeta(s.dbDir())
	if err != nil {
		return err
	}
	if err := sameSpace(cfg, &s.cfg); err != nil {
		return err
	}
	if err := s.keepRestored(handles); err != nil {
		return err
	}
	if err := s.start(); err != nil {
		return fmt.Errorf("%w: %w", backend.ErrDamaged, err)
	}
	s.changed()
	return nil
}

// restoredDir has the local copy of what a state was restored from.
const restoredDir = "restored"

// keepRestored makes a local copy of what was restored, for an attempt that is
// restored from it again, and remembers its tables for the next checkpoint. Where a file
// system has no hard links there is no copy, and that attempt downloads.
func (s *State) keepRestored(handles []*holdfastv1.StateHandle) error {
	dir := filepath.Join(s.dir, restoredDir)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	for _, h := range handles {
		if !tableRE.MatchString(h.GetName()) {
			continue
		}
		err := s.fs.FS.Link(filepath.Join(s.dbDir(), h.GetName()), filepath.Join(dir, h.GetName()))
		if err != nil && !noLinks(err) {
			return err
		}
	}
	s.upload.Lock()
	defer s.upload.Unlock()
	s.remember(0, dir, handles)
	return nil
}

// fetch brings the files of a snapshot into a directory that it makes.
func (b *Backend) fetch(ctx context.Context, files backend.Files, handles []*holdfastv1.StateHandle, dir string, room func(n int) error) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	names := make(map[string]bool, len(handles))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(b.transfers)
	for _, h := range handles {
		name := h.GetName()
		table := tableRE.MatchString(name)
		switch {
		case h.GetFormat() != Format:
			return errors.Join(fmt.Errorf("part %s has format %s, want %s", name, h.GetFormat(), Format), g.Wait())
		case names[name] || !table && name != metaName:
			return errors.Join(fmt.Errorf("%w: part %q does not belong to this backend, or appears twice", backend.ErrDamaged, name), g.Wait())
		}
		names[name] = true
		path := filepath.Join(dir, name)
		if table && b.local.link(h, path) {
			continue
		}
		g.Go(func() error { return download(ctx, files, h, path, room) })
	}
	return g.Wait()
}

// download copies one file. Files checks size and hash.
func download(ctx context.Context, files backend.Files, h *holdfastv1.StateHandle, path string, room func(n int) error) error {
	r, err := files.Open(ctx, h)
	if err != nil {
		return err
	}
	defer r.Close()
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(askingWriter{f, room}, &reader{ctx, r})
	return errors.Join(err, f.Close())
}

// askingWriter asks for room on the disk before each write.
type askingWriter struct {
	w    io.Writer
	room func(n int) error
}

func (a askingWriter) Write(p []byte) (int, error) {
	if err := a.room(len(p)); err != nil {
		return 0, err
	}
	return a.w.Write(p)
}
