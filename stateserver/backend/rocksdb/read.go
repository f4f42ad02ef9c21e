package rocksdb

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// View implements backend.Viewer.
func (b *Backend) View(ctx context.Context, spec backend.Spec, files backend.Files, handles []*holdfastv1.StateHandle) (backend.State, error) {
	s, err := b.view(ctx, spec, files, handles, 0)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// view opens a snapshot with the configuration that is stored in the snapshot.
func (b *Backend) view(ctx context.Context, spec backend.Spec, files backend.Files, handles []*holdfastv1.StateHandle, eager int64) (*State, error) {
	d, err := readDonor(ctx, files, handles)
	if err == nil {
		err = d.giveAll(&d.Space)
	}
	if err != nil {
		return nil, fmt.Errorf("read the snapshot of %s: %w", spec.Name, err)
	}
	s := b.newState(spec, d.Space)
	s.fs, s.dir, s.readOnly, s.memTable = vfs.NewMem(), "view", true, minMemTable
	if err := s.start(ctx, files, []*donor{d}, eager); err != nil {
		s.fail(err)
		return nil, errors.Join(fmt.Errorf("read the snapshot of %s: %w", spec.Name, s.err()), s.Close())
	}
	return s, nil
}

// ReadSnapshot implements backend.Backend. Large tables are read remotely, so no local disk space is needed.
func (b *Backend) ReadSnapshot(ctx context.Context, spec backend.Spec, files backend.Files, handles []*holdfastv1.StateHandle) (backend.Entries, error) {
	spec.Lifetime = ctx
	s, err := b.view(ctx, spec, files, handles, b.eagerBytes)
	if err != nil {
		return nil, err
	}
	return &entries{s: s, at: &cursor{state: -1}}, nil
}

// `entries` iterates over a view, one state at a time.
type entries struct {
	s  *State
	at *cursor
	// err is the error of Next.
	err error
}

// Next implements backend.Entries.
func (e *entries) Next() (found bool) {
	if e.err != nil {
		return false
	}
	err := guarded(e.s.fail, func() error {
		for !found {
			if e.at.next() {
				found = e.at.found
				continue
			}
			if err := e.at.close(); err != nil || e.at.state+1 == len(e.s.layout) {
				return err
			}
			e.at = e.s.layout.from(e.at.state+1, nil)
		}
		return nil
	})
	if err != nil {
		e.s.fail(err)
	}
	e.err = e.s.err()
	if e.err != nil && !errors.Is(e.err, filestore.ErrUnavailable) && !errors.Is(e.err, errWrongBytes) && e.s.ctx.Err() == nil {
		e.err = fmt.Errorf("%w: %w", backend.ErrDamaged, e.err)
	}
	return found && e.err == nil
}

// Entry implements backend.Entries.
func (e *entries) Entry() backend.Entry {
	return backend.Entry{StateID: e.s.cfg.States[e.at.state].ID, KeyGroup: e.at.group(), Key: e.at.userKey(), Value: e.at.value}
}

// Err implements backend.Entries.
func (e *entries) Err() error { return e.err }

// Close implements backend.Entries.
func (e *entries) Close() error {
	_ = e.at.close() // its error was Err's
	return e.s.Close()
}
