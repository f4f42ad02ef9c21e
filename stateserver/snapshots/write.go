package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

// `writers` is how many files of a snapshot one node writes at a time.
const writers = 2

// Source returns the entries of one subtask in a checkpoint. It may be called several times for the same subtask.
type Source interface {
	// Entries returns the entries of all the subtask's keyed states.
	Entries(ctx context.Context, subtask coordinator.SubtaskRange, space coordinator.Space) (backend.Entries, error)
	// OperatorStates returns the operator states of the subtask's chain, or nil.
	OperatorStates(ctx context.Context, subtask coordinator.SubtaskRange) (*holdfastv1.OperatorStates, error)
	// InFlight returns the subtask's in-flight records. It is called only if the subtask's acknowledgement includes such records.
	InFlight(ctx context.Context, subtask coordinator.SubtaskRange) (*holdfastv1.InFlight, error)
	// Output opens the content of a unit of a sink.
	Output(ctx context.Context, unit *holdfastv1.OutputUnit) (io.ReadCloser, error)
}

// Target is where a snapshot is written.
type Target struct {
	// Files is the job's directory for a checkpoint, or the savepoint's own directory.
	Files storage.Storage
	// Dir is chk-<n>, or "" for a savepoint.
	Dir string
	// Kind is checkpoint or savepoint.
	Kind holdfastv1.SnapshotKind
	// Cluster is the id of the job's cluster.
	Cluster string
	// Inline is the size up to which a subtask's state is stored in the manifest.
	Inline int64
	Retry  storage.RetryPolicy
}

// WriteCanonical writes the state of a completed checkpoint in the canonical format, and then the manifest. It holds one block of
// each open file in memory. Writing the same checkpoint again, on any node, yields the same names and bytes; only the manifest may
// differ, because the manifest omits output that has been published since.
func WriteCanonical(ctx context.Context, to Target, snap *coordinator.Snapshot, src Source) error {
	m := manifestOf(snap, to)
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(writers)
	for number, op := range m.Operators {
		v := vertexOf(snap, op.Operator.Uid)
		keyed, unkeyed := len(op.Operator.States) > 0, len(op.Operator.OperatorStates) > 0
		if v == nil || !keyed && !unkeyed {
			continue
		}
		for i := range v.Subtasks {
			s := subtaskOf(snap, v, i, keyed)
			op.Subtasks = append(op.Subtasks, s)
			if unkeyed {
				g.Go(func() (err error) {
					f := operatorStateFile{op: op.Operator, subtask: v.Subtasks[i], src: src}
					s.OperatorState, err = f.put(gctx, to, join(to.Dir, fileName(op.Operator, number, i)))
					if err != nil {
						return fmt.Errorf("the operator state of subtask %d of operator %q: %w", i, op.Operator.Uid, err)
					}
					return nil
				})
			}
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if err := addKeyed(ctx, to, snap, src, m); err != nil {
		return err
	}
	if err := forInFlight(snap, func(st coordinator.SubtaskRange, _ *holdfastv1.StateHandle) error {
		f, err := src.InFlight(ctx, st)
		if err != nil {
			return forGood(err)
		}
		return putInFlight(ctx, to, m, f)
	}); err != nil {
		return err
	}
	return writeManifest(ctx, to, snap, src, m)
}

// writeManifest copies the output and writes the manifest. All other files must already exist.
func writeManifest(ctx context.Context, to Target, snap *coordinator.Snapshot, src Source, m *holdfastv1.CheckpointMetadata) error {
	if err := putOutput(ctx, to, snap, src, m); err != nil {
		return err
	}
	_, err := metadata.Write(ctx, to.Files, to.Dir, m)
	return err
}

// Whole reports whether a snapshot's manifest and all of the snapshot's files exist.
func Whole(ctx context.Context, to Target, snap *coordinator.Snapshot) (bool, error) {
	m, err := metadata.Read(ctx, to.Files, to.Dir)
	if err != nil || m.JobId != snap.JobID || m.CheckpointId != snap.Checkpoint.Id || m.TimestampMs != snap.Checkpoint.TriggeredMs {
		return false, nil // any existing files are written again
	}
	err = checkFiles(ctx, to.Files, m)
	if errors.Is(err, storage.ErrNotFound) || errors.Is(err, storage.ErrCorrupt) {
		return false, nil
	}
	return err == nil, err
}

func join(dir, name string) string {
	if dir == "" {
		return name
	}
	return dir + "/" + name
}

// maxUIDInName limits the length of the uid in a file name, to keep the name readable.
const maxUIDInName = 64

// fileName returns the name of a subtask's state file. The name includes the operator's index for uniqueness, and the operator's
// uid for readability.
func fileName(op *holdfastv1.Operator, operator, subtask int) string {
	uid := strings.Map(func(r rune) rune {
		if r == ' ' {
			return '_'
		}
		return r
	}, op.Uid)
	return fmt.Sprintf("%d-%d-%s", operator, subtask, uid[:min(len(uid), maxUIDInName)])
}

// forGood marks an error as permanent, so that the read is not retried.
func forGood(err error) error {
	if errors.Is(err, backend.ErrDamaged) {
		return fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
	}
	return err
}
