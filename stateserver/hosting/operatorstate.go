package hosting

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
)

// OperatorState reads the operator state that an attempt starts with. That is the attempt's share of the state that all subtasks of
// the attempt's operators had in the restored snapshot. Temporary errors are retried until ctx ends.
func (m *States) OperatorState(ctx context.Context, log *slog.Logger, subtask, token uint64) ([]*holdfastv1.OperatorState, error) {
	sub, err := m.subjectOf(subtask, token)
	if err != nil {
		return nil, err
	}
	log = log.With("subtask", subtask, "checkpoint", sub.restore.CheckpointID, "what", "operator state")
	return retryRestore(ctx, log, sub, time.Now(), func() ([]*holdfastv1.OperatorState, error) { return m.tryOperatorState(ctx, sub) })
}

func (m *States) tryOperatorState(ctx context.Context, sub *subject) ([]*holdfastv1.OperatorState, error) {
	old, done, err := m.operatorStatesBefore(ctx, sub)
	if err != nil {
		return nil, err
	}
	defer done()
	var out []*holdfastv1.OperatorState
	for rest := sub.operatorStates; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].OperatorUID == rest[0].OperatorUID {
			n++
		}
		before, err := old(rest[:n])
		if err != nil {
			return nil, err
		}
		dealt, err := coordinator.DistributeOperatorStates(rest[:n], before, int(sub.parallelism))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", backend.ErrDamaged, err)
		}
		out, rest = append(out, dealt[sub.index]...), rest[n:]
	}
	if e := coordinator.CheckBeginsWith(sub.operatorStates, out); e != nil {
		return nil, errRestore{e}
	}
	return out, nil
}

// operatorStatesBefore returns a function that reads an operator's states in the old subtasks, by index. If the parallelism is
// unchanged and there is no union state, that function reads only the subtask's own part. The cost would be quadratic if every
// attempt read all parts. The caller must call the returned `done` function when it has finished.
func (m *States) operatorStatesBefore(ctx context.Context, sub *subject) (old func(declared []coordinator.DeclaredOperatorState) ([]*holdfastv1.OperatorStates, error), done func(), err error) {
	if sub.restore.From == nil {
		all, err := m.ownOperatorStates(ctx, sub)
		return func([]coordinator.DeclaredOperatorState) ([]*holdfastv1.OperatorStates, error) { return all, nil }, func() {}, err
	}
	r, err := m.openRestore(ctx, sub)
	if err != nil {
		return nil, nil, err
	}
	return func(declared []coordinator.DeclaredOperatorState) ([]*holdfastv1.OperatorStates, error) {
		uid := declared[0].OperatorUID
		was := r.Operator(uid).GetOperator().GetParallelism()
		if e := coordinator.CheckRestoredOperatorState(declared, r.OperatorStateBytes(uid), was, sub.parallelism); e != nil {
			return nil, errRestore{e}
		}
		read := r.OperatorStates
		if was == sub.parallelism && coordinator.UnionState(declared) == nil {
			read = func(ctx context.Context, uid string) ([]*holdfastv1.OperatorStates, error) {
				return r.OperatorStatesOf(ctx, uid, sub.index)
			}
		}
		all, err := read(ctx, uid)
		if err == nil {
			err = snapshots.EvolveOperatorStates(all, declared)
		}
		return all, err
	}, func() { _ = r.Close() }, nil
}

// ownOperatorStates reads the operator states from one of the job's own checkpoints. Such a checkpoint always has the same
// parallelism as the job.
func (m *States) ownOperatorStates(ctx context.Context, sub *subject) ([]*holdfastv1.OperatorStates, error) {
	parts := sub.restore.OperatorState
	if e := coordinator.CheckRestoredOperatorState(sub.operatorStates, coordinator.FileBytes(parts), sub.parallelism, sub.parallelism); e != nil {
		return nil, errRestore{e}
	}
	union := coordinator.UnionState(sub.operatorStates) != nil
	all := make([]*holdfastv1.OperatorStates, len(parts))
	for i, h := range parts {
		if !union && i != int(sub.index) {
			continue
		}
		var err error
		if all[i], err = m.readOperatorState(ctx, sub.view.DirectoryID, sub.spec.Checkpoint, h); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// openRestore opens the snapshot that a job was submitted with, and checks that the snapshot has not been replaced.
func (m *States) openRestore(ctx context.Context, sub *subject) (*snapshots.Reader, error) {
	from := sub.restore.From
	switch {
	case sub.origin != nil:
		return snapshots.OfJob(sub.origin, m.Source(sub.origin)), nil
	case from.From.GetJob() != "":
		return nil, fmt.Errorf("%w: checkpoint %d of job %s is not in the log any more", backend.ErrDamaged, sub.restore.CheckpointID, from.From.Job)
	}
	r, err := m.OpenSnapshot(ctx, from.From.GetPath())
	if err != nil {
		return nil, err
	}
	if want := from.MetadataSha256; len(want) > 0 && !bytes.Equal(r.SHA256(), want) {
		_ = r.Close() // it was only read
		return nil, fmt.Errorf("%w: the manifest in %s is not the one that the job was submitted with", backend.ErrDamaged, r.URL())
	}
	return r, nil
}

// readOperatorState reads the operator state from one part of a job's checkpoint. It returns nil if there is no such part.
func (m *States) readOperatorState(ctx context.Context, directoryID string, c *holdfastv1.CheckpointConfig, h *holdfastv1.StateHandle) (*holdfastv1.OperatorStates, error) {
	if h == nil {
		return nil, nil
	}
	if h.Size > coordinator.MaxOperatorStatePart {
		return nil, fmt.Errorf("%w: the operator state of a subtask has %d bytes, which is above the limit", backend.ErrDamaged, h.Size)
	}
	packed := h.Inline
	if h.File != "" {
		files, err := m.directories.Files(ctx, directoryID, 0, c, 0, 0)
		if err != nil {
			return nil, err
		}
		in, err := files.Open(ctx, h)
		if err != nil {
			return nil, err
		}
		packed, err = io.ReadAll(io.LimitReader(in, coordinator.MaxOperatorStatePart+1))
		_ = in.Close() // it was only read
		if err != nil {
			return nil, err
		}
	}
	out, err := coordinator.UnpackOperatorStates(packed)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", backend.ErrDamaged, err)
	}
	return out, nil
}

// OperatorStatePart is a subtask's operator state at a checkpoint.
type OperatorStatePart struct {
	Packed []byte // nil: the job has none
	// Declined is why the subtask cannot take part in the checkpoint.
	Declined *holdfastv1.Error
}

// Size returns the size of the packed state.
func (p OperatorStatePart) Size() uint64 { return uint64(len(p.Packed)) }

// `write` writes the part and returns its handle, or nil if there is nothing to write.
func (p OperatorStatePart) write(ctx context.Context, files backend.Files) (*holdfastv1.StateHandle, error) {
	if p.Packed == nil {
		return nil, nil
	}
	w, err := files.Create(ctx, coordinator.OperatorStateFormat, coordinator.OperatorStateFormat, false)
	if err != nil {
		return nil, fmt.Errorf("the operator state: %w", err)
	}
	if _, err := w.Write(p.Packed); err != nil {
		w.Abort()
		return nil, fmt.Errorf("the operator state: %w", err)
	}
	h, err := w.Commit()
	if err != nil {
		return nil, fmt.Errorf("the operator state: %w", err)
	}
	return h, nil
}
