package admin

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

// Checkpoints and savepoints are identified by their directory. Any node can read them, and their job need not exist.

// DescribeSnapshot implements holdfastv1.StateService.
func (t *stateService) DescribeSnapshot(ctx context.Context, r *holdfastv1.DescribeSnapshotRequest) (*holdfastv1.DescribeSnapshotResponse, error) {
	s, err := t.open(ctx, r.Path, access.Look)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	d, err := s.Describe(ctx)
	if err != nil {
		return nil, failure.Status(failure.FromStorage("the snapshot cannot be read", err))
	}
	return &holdfastv1.DescribeSnapshotResponse{Snapshot: d}, nil
}

// open opens the named snapshot. The caller needs the given role for the job that wrote the snapshot.
func (t *stateService) open(ctx context.Context, path string, role access.Role) (*snapshots.Reader, error) {
	path = strings.TrimSuffix(path, "/"+storage.MetadataName)
	url, e := jobspec.Directory(path)
	if e != nil {
		return nil, failure.Status(e)
	}
	s, err := t.s.states.OpenSnapshot(ctx, url)
	if err != nil {
		return nil, failure.Status(failure.FromStorage("the snapshot cannot be read", err))
	}
	if e := access.Require(ctx, role, s.Metadata().JobName); e != nil {
		_ = s.Close() // it was only read
		return nil, failure.Status(e)
	}
	return s, nil
}

// ReadSnapshot implements holdfastv1.StateService.
func (t *stateService) ReadSnapshot(r *holdfastv1.ReadSnapshotRequest, out grpc.ServerStreamingServer[holdfastv1.ReadSnapshotResponse]) error {
	if len(r.Keys) > maxGetKeys {
		return failure.InvalidRequest("keys", fmt.Sprintf("%d keys, at most %d are allowed; read them in several calls", len(r.Keys), maxGetKeys))
	}
	ctx := out.Context()
	s, err := t.open(ctx, r.Path, access.ReadState)
	if err != nil {
		return err
	}
	defer s.Close()
	d := s.State(r.OperatorUid, r.StateName)
	if od := s.OperatorState(r.OperatorUid, r.StateName); od != nil {
		return readOperatorState(ctx, s, od, r, out.Send)
	}
	if d == nil {
		return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_NOT_FOUND,
			fmt.Sprintf("the snapshot has no state %q of operator %q; it has: %s", failure.Cut(r.StateName, failure.MaxShownBytes), failure.Cut(r.OperatorUid, failure.MaxShownBytes), s.StateNames())))
	}
	wanted := []snapshots.Wanted{{OperatorUID: r.OperatorUid, StateName: r.StateName, Number: 1}}
	es := s.Entries(ctx, wanted, 0, coordinator.MaxParallelism)
	if r.Declared != nil {
		if e := checkDeclared(r, d); e != nil {
			return failure.Status(e)
		}
		d, wanted[0].As, wanted[0].NowMs = r.Declared, r.Declared, t.s.node.Now().UnixMilli()
		es = s.EntriesAs(ctx, wanted, 0, coordinator.MaxParallelism)
	}
	defer es.Close()
	if err := sendEntries(es, r, &holdfastv1.ReadSnapshotResponse{StateDescriptor: d}, out.Send); err != nil {
		return err
	}
	if err := es.Err(); err != nil {
		return failure.Status(failure.FromStorage("the snapshot cannot be read", err))
	}
	return nil
}

// sendEntries sends entries in messages of a bounded size, starting with the message m.
func sendEntries(es backend.Entries, r *holdfastv1.ReadSnapshotRequest, m *holdfastv1.ReadSnapshotResponse, send func(*holdfastv1.ReadSnapshotResponse) error) error {
	wanted := map[string]bool{}
	for _, k := range r.Keys {
		wanted[string(k)] = true
	}
	d, size, sent := m.StateDescriptor, 0, false
	if k := d.GetKind(); k != holdfastv1.StateKind_STATE_KIND_LIST && k != holdfastv1.StateKind_STATE_KIND_MAP {
		es = &wholeValues{Entries: es}
	}
	for es.Next() {
		e := es.Entry()
		key, shown := byentry.Shown(e.Key)
		if !shown || len(wanted) > 0 && !wanted[string(key)] || r.KeysOnly && repeats(m.Entries, key) {
			continue
		}
		parts := [][]byte{e.Value}
		if r.KeysOnly {
			parts[0] = nil
		} else if r.InParts && r.DeclaredOperator == nil {
			parts = inParts(d, e.Value, maxReadBytes/2)
		}
		for _, value := range parts {
			x := &holdfastv1.StateEntry{Key: bytes.Clone(key), Value: bytes.Clone(value), Found: true, KeyGroup: e.KeyGroup}
			if keyedstate.IsRow(e.Key) {
				x.Part = bytes.Clone(e.Key)
			}
			n := len(x.Key) + len(x.Value) + entryOverheadBytes
			if size+n > maxReadBytes && len(m.Entries) > 0 {
				if err := send(m); err != nil {
					return err
				}
				m, size, sent = &holdfastv1.ReadSnapshotResponse{}, 0, true
			}
			m.Entries = append(m.Entries, x)
			size += n
		}
	}
	if len(m.Entries) == 0 && sent {
		return nil
	}
	return send(m)
}

// wholeValues joins values that are stored in consecutive pieces.
type wholeValues struct {
	backend.Entries
	entry backend.Entry
	ahead bool // the current entry of Entries has not been returned yet
}

// Next implements [backend.Entries].
func (w *wholeValues) Next() bool {
	if !w.ahead && !w.Entries.Next() {
		return false
	}
	w.ahead = false
	w.entry = w.Entries.Entry()
	if !byentry.IsHead(w.entry.Key) {
		return true
	}
	of, _, _, _ := keyedstate.SplitRow(w.entry.Key)
	of = bytes.Clone(of)
	w.entry.Key, w.entry.Value = append(keyedstate.RowPrefix(nil, of), keyedstate.RowEntry), nil
	for w.Entries.Next() {
		e := w.Entries.Entry()
		if key, shown := byentry.Shown(e.Key); !shown || !keyedstate.IsRow(e.Key) || !bytes.Equal(key, of) {
			w.ahead = true
			break
		}
		w.entry.Value = append(w.entry.Value, e.Value...)
	}
	return true
}

// Entry implements [backend.Entries].
func (w *wholeValues) Entry() backend.Entry { return w.entry }

// maxReadBytes bounds a message of ReadSnapshot.
const maxReadBytes = 256 << 10

// VerifySnapshot implements holdfastv1.StateService.
func (t *stateService) VerifySnapshot(r *holdfastv1.VerifySnapshotRequest, out grpc.ServerStreamingServer[holdfastv1.VerifySnapshotResponse]) error {
	s, err := t.open(out.Context(), r.Path, access.ReadState)
	if err != nil {
		return err
	}
	defer s.Close()
	report, err := s.Verify(out.Context())
	if len(report.Problems) > 0 {
		if e := t.subsumed(out.Context(), s.Metadata()); e != nil {
			return failure.Status(e)
		}
	}
	for _, p := range report.Problems {
		if err := out.Send(&holdfastv1.VerifySnapshotResponse{Finding: &holdfastv1.VerifySnapshotResponse_Problem{Problem: &holdfastv1.SnapshotProblem{
			Path: p.Path, Fault: faults[p.Fault], Detail: p.Detail, OperatorUid: p.OperatorUID, SubtaskIndex: p.Subtask,
		}}}); err != nil {
			return err
		}
	}
	if err != nil {
		return failure.Status(failure.FromStorage("the verification was not finished", err))
	}
	return out.Send(&holdfastv1.VerifySnapshotResponse{Finding: &holdfastv1.VerifySnapshotResponse_Verified{Verified: &holdfastv1.SnapshotVerified{
		Files: uint64(report.Files), Bytes: uint64(report.Bytes), Problems: uint32(len(report.Problems)),
	}}})
}

// `subsumed` returns an error if m describes a checkpoint of this cluster that newer checkpoints have replaced, so that the
// checkpoint's files are expected to be missing. It returns nil if the files should exist, or if that is unknown.
func (t *stateService) subsumed(ctx context.Context, m *holdfastv1.CheckpointMetadata) (e *holdfastv1.Error) {
	if m.Kind != holdfastv1.SnapshotKind_SNAPSHOT_KIND_CHECKPOINT {
		return nil
	}
	index, err := t.s.node.ReadIndex(ctx)
	if err == nil {
		err = t.s.node.WaitApplied(ctx, index)
	}
	if err != nil {
		return nil
	}
	t.s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		if job := view.Describe(m.JobId); job != nil && !view.Checkpoint(m.JobId, m.CheckpointId).GetRetained() {
			e = coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_NOT_FOUND, fmt.Sprintf(
				"checkpoint %d of job %q was replaced by newer ones while it was being verified; `holdfast checkpoints` lists those that are kept", m.CheckpointId, job.GetSpec().GetName()))
		}
	})
	return e
}

// faults maps the faults of package metadata to those of the API.
var faults = map[metadata.Fault]holdfastv1.SnapshotFault{
	metadata.Missing:   holdfastv1.SnapshotFault_SNAPSHOT_FAULT_MISSING,
	metadata.Truncated: holdfastv1.SnapshotFault_SNAPSHOT_FAULT_TRUNCATED,
	metadata.TooLong:   holdfastv1.SnapshotFault_SNAPSHOT_FAULT_TOO_LONG,
	metadata.Flipped:   holdfastv1.SnapshotFault_SNAPSHOT_FAULT_FLIPPED,
	metadata.Foreign:   holdfastv1.SnapshotFault_SNAPSHOT_FAULT_FOREIGN,
}
