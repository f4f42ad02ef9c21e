package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/canonical"
)

// Keyed holds the canonical files of one subtask, by operator uid.
type Keyed = map[string]*holdfastv1.StateSnapshot

// Distributed is a Source whose subtasks can be written by the nodes that hold those subtasks' files (rule F12).
type Distributed interface {
	Source
	// Writer returns the node that should write a subtask, or "" for this node.
	Writer(subtask uint64) (node string)
	// WriteOn runs WriteKeyed on another node. It returns nil if that node has not written the files.
	WriteOn(ctx context.Context, node string, to Target, subtask uint64) Keyed
}

// addKeyed writes the keyed state of all subtasks, and adds that state to the manifest m.
func addKeyed(ctx context.Context, to Target, snap *coordinator.Snapshot, src Source, m *holdfastv1.CheckpointMetadata) error {
	others, distributed := src.(Distributed)
	here := make(turns, writers)
	byNode := map[string]turns{}
	g, ctx := errgroup.WithContext(ctx)
	for _, v := range snap.Vertices {
		for index, st := range v.Subtasks {
			node := ""
			if distributed && to.Kind == holdfastv1.SnapshotKind_SNAPSHOT_KIND_SAVEPOINT {
				node = others.Writer(st.ID)
			}
			if byNode[node] == nil {
				byNode[node] = make(turns, writers)
			}
			there := byNode[node]
			g.Go(func() (err error) {
				var files Keyed
				if node != "" {
					there.take(func() { files = others.WriteOn(ctx, node, to, st.ID) })
				}
				if files == nil {
					here.take(func() { files, err = WriteKeyed(ctx, to, snap, src, st.ID) })
				}
				for _, op := range m.Operators {
					if x := files[op.Operator.Uid]; x != nil {
						op.Subtasks[index].Snapshots = []*holdfastv1.StateSnapshot{x}
					}
				}
				return err
			})
		}
	}
	return g.Wait()
}

// `turns` is a semaphore that limits how many functions run at a time.
type turns chan struct{}

func (t turns) take(f func()) {
	t <- struct{}{}
	defer func() { <-t }()
	f()
}

// WriteKeyed writes a canonical file for each operator of a subtask that has keyed state. It reads the subtask once.
func WriteKeyed(ctx context.Context, to Target, snap *coordinator.Snapshot, src Source, subtask uint64) (Keyed, error) {
	for i := range snap.Vertices {
		v := &snap.Vertices[i]
		if index := slices.IndexFunc(v.Subtasks, func(st coordinator.SubtaskRange) bool { return st.ID == subtask }); index >= 0 {
			w := keyedWriter{v: v, index: index}
			w.from.open = func() (backend.Entries, error) { return src.Entries(ctx, v.Subtasks[index], v.Spaces[index]) }
			files, err := w.writeAll(ctx, to, snap.Spec)
			return files, errors.Join(err, w.from.close())
		}
	}
	return nil, fmt.Errorf("checkpoint %d has no subtask %d", snap.Checkpoint.Id, subtask)
}

// keyedWriter writes the files of one subtask.
type keyedWriter struct {
	v     *coordinator.SnapshotVertex
	index int
	from  native
}

func (k *keyedWriter) writeAll(ctx context.Context, to Target, spec *holdfastv1.JobSpec) (Keyed, error) {
	files, r := Keyed{}, k.v.Subtasks[k.index]
	for number, op := range spec.Operators {
		if len(op.States) == 0 || r.Start == r.End || !slices.Contains(k.v.Chain, op.Uid) {
			continue
		}
		x := &holdfastv1.StateSnapshot{Format: CanonicalFormat}
		h, err := storage.PutHandle(ctx, to.Files, join(to.Dir, fileName(op, number, k.index)), to.Inline, to.Retry, func(w io.Writer) (err error) {
			if x.Divided, err = k.write(ctx, op, w); err != nil {
				_ = k.from.close() // the next try reads from the start
			}
			return forGood(err)
		})
		if err != nil {
			return nil, fmt.Errorf("the state of subtask %d of operator %q: %w", k.index, op.Uid, err)
		}
		x.Files, files[op.Uid] = []*holdfastv1.SnapshotFile{{Name: "state", Handle: h.Proto()}}, x
	}
	return files, nil
}

// write writes the states of an operator, ordered by state number. It reports whether the states contain lists or maps that are
// stored by entry.
func (k *keyedWriter) write(ctx context.Context, op *holdfastv1.Operator, w io.Writer) (divided bool, err error) {
	r, ids := k.v.Subtasks[k.index], statesOf(k.v, op.Uid)
	h := &holdfastv1.SnapshotHeader{OperatorUid: op.Uid, MaxParallelism: k.v.KeyGroups, KeyGroupStart: r.Start, KeyGroupEnd: r.End}
	for _, id := range ids {
		d := slices.IndexFunc(op.States, func(d *holdfastv1.StateDescriptor) bool { return d.Name == id.StateName })
		h.States = append(h.States, &holdfastv1.SnapshotState{State: op.States[d]})
	}
	c, err := canonical.NewWriter(w, h)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return false, err
	}
	for i, id := range ids {
		es, err := k.from.state(id.Id, 0, coordinator.MaxParallelism)
		if err != nil {
			return false, err
		}
		for err == nil && es.Next() {
			e := es.Entry()
			divided, err = divided || keyedstate.IsRow(e.Key), cmp.Or(c.Add(i, e.KeyGroup, e.Key, e.Value), ctx.Err())
		}
		if err = cmp.Or(err, es.Err()); err != nil {
			return false, err
		}
	}
	return divided, c.Close()
}
