package hosting

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
)

// InFlight reads the in-flight records of the snapshot that an attempt restores. From the job's own checkpoint it reads only the
// same subtask's records. From any other snapshot it reads the records of all subtasks. Temporary errors are retried until ctx
// ends.
func (m *States) InFlight(ctx context.Context, log *slog.Logger, subtask, token uint64) ([]*holdfastv1.InFlight, error) {
	sub, err := m.subjectOf(subtask, token)
	if err != nil {
		return nil, err
	}
	log = log.With("subtask", subtask, "checkpoint", sub.restore.CheckpointID, "what", "records between subtasks")
	return retryRestore(ctx, log, sub, time.Now(), func() ([]*holdfastv1.InFlight, error) { return m.tryInFlight(ctx, log, sub) })
}

func (m *States) tryInFlight(ctx context.Context, log *slog.Logger, sub *subject) ([]*holdfastv1.InFlight, error) {
	if sub.restore.From == nil {
		if sub.restore.InFlight == nil {
			return nil, nil
		}
		f, err := m.readInFlight(ctx, sub.view.DirectoryID, sub.spec.Checkpoint, sub.restore.InFlight)
		return []*holdfastv1.InFlight{f}, err
	}
	r, err := m.openRestore(ctx, sub)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	all, err := r.InFlight(ctx)
	if err != nil {
		return nil, err
	}
	for _, f := range all {
		for _, records := range f.Records {
			if !reroute(sub.spec, records, func(uid string) bool { return r.Operator(uid) == nil }) {
				log.Warn("in-flight records for an operator are dropped, because this version has removed the operator",
					"operator", records.OperatorUid, "from", records.FromUid, "records", len(records.Batch.GetKeyLengths()))
			}
		}
	}
	return all, m.checkEdges(sub, all)
}

// reroute addresses in-flight records to the input that receives them in this version of the job. Normally that is an input of the
// operator to which the records were originally sent. If that operator is gone, the records go to the only new operator that reads
// from the records' sender. reroute returns false if there is no such input.
func reroute(spec *holdfastv1.JobSpec, r *holdfastv1.InFlightRecords, isNew func(uid string) bool) bool {
	if input, from, ok := coordinator.InputFor(spec, r.OperatorUid, r.Input, r.FromUid); ok {
		r.Input, r.FromUid = input, from
		return true
	}
	var heirs []*holdfastv1.InFlightRecords
	for _, o := range spec.Operators {
		for i, in := range o.Inputs {
			if in.OperatorUid == r.FromUid && isNew(o.Uid) {
				heirs = append(heirs, &holdfastv1.InFlightRecords{OperatorUid: o.Uid, Input: uint32(i)})
			}
		}
	}
	if len(heirs) != 1 {
		return false
	}
	r.OperatorUid, r.Input = heirs[0].OperatorUid, heirs[0].Input
	return true
}

// checkEdges returns an error if in-flight records are addressed to an operator in the subtask's chain along an edge that no longer
// exists. Such records could not be delivered.
func (m *States) checkEdges(sub *subject, all []*holdfastv1.InFlight) error {
	var inputs []coordinator.EdgeView
	var head string
	m.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		inputs, _ = view.EdgesOf(sub.view.ID)
		head = view.AssignFrame(sub.view.ID).GetOperatorUid()
	})
	heads := coordinator.ChainHeads(sub.spec.Operators)
	for _, f := range all {
		for _, r := range f.Records {
			if heads[r.OperatorUid] != head || comesOn(inputs, r) {
				continue
			}
			return errRestore{coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED, fmt.Sprintf(
				"checkpoint %d has in-flight records from operator %q to %q, which are one chain in this version; run the previous version until this one takes over, or start from a savepoint",
				sub.restore.CheckpointID, r.FromUid, r.OperatorUid), "operator_uid", r.OperatorUid)}
		}
	}
	return nil
}

func comesOn(inputs []coordinator.EdgeView, r *holdfastv1.InFlightRecords) bool {
	for _, e := range inputs {
		if e.OperatorUID == r.OperatorUid && e.Input == r.Input && e.FromUID == r.FromUid {
			return true
		}
	}
	return false
}

// readInFlight reads the in-flight records from one part of a job's checkpoint.
func (m *States) readInFlight(ctx context.Context, directoryID string, c *holdfastv1.CheckpointConfig, h *holdfastv1.StateHandle) (*holdfastv1.InFlight, error) {
	if h.File == "" {
		return snapshots.ReadInFlight(io.NopCloser(bytes.NewReader(h.Inline)))
	}
	files, err := m.directories.Files(ctx, directoryID, 0, c, 0, 0)
	if err != nil {
		return nil, err
	}
	in, err := files.Open(ctx, h)
	if err != nil {
		return nil, err
	}
	return snapshots.ReadInFlight(in)
}

// writeInFlight waits for the subtask's in-flight records at the cut, and writes them. It returns nil if there are none.
func (r *Ready) writeInFlight(ctx context.Context, files backend.Files) (*holdfastv1.StateHandle, error) {
	if r.InFlight == nil {
		return nil, nil
	}
	f, err := r.InFlight(ctx)
	if err != nil || len(f.Records) == 0 {
		return nil, err
	}
	packed, err := proto.Marshal(f)
	if err != nil {
		return nil, err
	}
	w, err := files.Create(ctx, coordinator.InFlightFormat, coordinator.InFlightFormat, false)
	if err != nil {
		return nil, fmt.Errorf("records between subtasks: %w", err)
	}
	if _, err := w.Write(packed); err != nil {
		w.Abort()
		return nil, fmt.Errorf("records between subtasks: %w", err)
	}
	return w.Commit()
}
