package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// putInFlight writes the in-flight records of a subtask next to the state files, or into the manifest if the records are small.
func putInFlight(ctx context.Context, to Target, m *holdfastv1.CheckpointMetadata, f *holdfastv1.InFlight) error {
	packed, err := proto.MarshalOptions{Deterministic: true}.Marshal(f)
	if err != nil {
		return err
	}
	name := join(to.Dir, fmt.Sprintf("%d.%s", len(m.InFlight), coordinator.InFlightFormat))
	h, err := storage.PutHandle(ctx, to.Files, name, to.Inline, to.Retry, func(w io.Writer) error {
		_, err := w.Write(packed)
		return err
	})
	if err != nil {
		return fmt.Errorf("the in-flight records of subtask %d: %w", f.SubtaskIndex, err)
	}
	m.InFlight = append(m.InFlight, h.Proto())
	return nil
}

// forInFlight calls `do` for each subtask that has in-flight records in the checkpoint.
func forInFlight(snap *coordinator.Snapshot, do func(st coordinator.SubtaskRange, part *holdfastv1.StateHandle) error) error {
	for _, v := range snap.Vertices {
		for _, st := range v.Subtasks {
			if h := coordinator.InFlightPart(ackOf(snap, st.ID).GetHandles()); h != nil {
				if err := do(st, h); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// InFlight returns the in-flight records of each subtask, ordered by operator and index. It may return a storage error or
// backend.ErrDamaged.
func (r *Reader) InFlight(ctx context.Context) (out []*holdfastv1.InFlight, err error) {
	if r.job != nil {
		err = forInFlight(r.job.snap, func(st coordinator.SubtaskRange, _ *holdfastv1.StateHandle) error {
			f, err := r.job.src.InFlight(ctx, st)
			out = append(out, f)
			return err
		})
		return out, err
	}
	for _, c := range r.snap.Metadata.InFlight {
		h, err := storage.HandleOf(c)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", backend.ErrDamaged, err)
		}
		in, err := storage.Open(ctx, r.files, h)
		if err != nil {
			return nil, err
		}
		f, err := ReadInFlight(in)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r.name(h), err)
		}
		out = append(out, f)
	}
	return out, nil
}

// ReadInFlight reads and closes a part that holds the in-flight records of a subtask.
func ReadInFlight(in io.ReadCloser) (*holdfastv1.InFlight, error) {
	defer in.Close()
	packed, err := io.ReadAll(in)
	if err != nil {
		return nil, err
	}
	f := &holdfastv1.InFlight{}
	err = proto.Unmarshal(packed, f)
	if err == nil && f.Parallelism == 0 {
		err = errors.New("no parallelism")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: records between subtasks: %w", backend.ErrDamaged, err)
	}
	return f, nil
}
