package admin

import (
	"cmp"
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
)

// WriteSnapshot implements holdfastv1.StateService.
func (t *stateService) WriteSnapshot(in grpc.ClientStreamingServer[holdfastv1.WriteSnapshotRequest, holdfastv1.WriteSnapshotResponse]) error {
	first, err := in.Recv()
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if first.GetBegin() == nil {
		return failure.InvalidRequest("begin", "the first message of a savepoint must name its directory")
	}
	ctx := in.Context()
	d, done, err := t.beginDraft(ctx, first.GetBegin())
	if err != nil {
		return err
	}
	defer done()
	for {
		m, err := in.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if err := addToDraft(d, m); err != nil {
			return err
		}
	}
	url, err := d.Write(ctx)
	if err != nil {
		return notWritten(err)
	}
	t.s.log.Info("a program wrote a savepoint", "path", url, "base", first.GetBegin().Base)
	return in.SendAndClose(&holdfastv1.WriteSnapshotResponse{Path: url})
}

// beginDraft opens the draft of a savepoint, and the snapshot that the draft is based on. The returned function releases both.
func (t *stateService) beginDraft(ctx context.Context, b *holdfastv1.BeginSnapshot) (d *snapshots.Draft, done func(), err error) {
	url, e := jobspec.Directory(b.Directory)
	if e == nil {
		e = t.s.checkDirectories(url)
	}
	if e != nil {
		return nil, nil, failure.Status(e)
	}
	cfg := snapshots.DraftConfig{
		Registry: t.s.cfg.Storages, Cluster: t.s.node.ClusterID(), JobName: b.JobName, NowMs: t.s.node.Now().UnixMilli(), Disk: t.s.states.Disk(),
		MaxKeyBytes: int(t.s.cfg.Limits.GetKeyBytes()), MaxValueBytes: int(t.s.cfg.Limits.GetValueBytes()),
	}
	if cfg.Scratch, err = t.s.states.Scratch(); err != nil {
		return nil, nil, notWritten(err)
	}
	if b.Base != "" {
		if cfg.Base, err = t.open(ctx, b.Base, access.ReadState); err != nil {
			return nil, nil, err
		}
		if err := cfg.Base.CheckFormats(t.s.states.Names()); err != nil {
			_ = cfg.Base.Close() // it was only read
			return nil, nil, failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED, err.Error()))
		}
	}
	if err = failure.Status(mayWrite(ctx, b.JobName, cfg.Base)); err == nil {
		if cfg.Directory, err = t.s.cfg.Storages.Open(ctx, url); err != nil {
			err = notWritten(err)
		}
	}
	if err != nil {
		if cfg.Base != nil {
			_ = cfg.Base.Close() // it was only read
		}
		return nil, nil, err
	}
	d = snapshots.NewDraft(cfg)
	return d, func() {
		err := errors.Join(d.Close(), cfg.Directory.Close())
		if cfg.Base != nil {
			err = errors.Join(err, cfg.Base.Close())
		}
		if err != nil {
			t.s.log.Warn("the snapshot from which a savepoint was made could not be closed", "err", err)
		}
	}, nil
}

// mayWrite checks that the caller may write a savepoint for the named job. If the savepoint builds on another job's snapshot, the
// caller must also be allowed to restore from that job, because the new job would receive that job's sinks.
func mayWrite(ctx context.Context, job string, base *snapshots.Reader) *holdfastv1.Error {
	if base != nil {
		m := base.Metadata()
		job = cmp.Or(job, m.JobName)
		if e := access.RequireRestore(ctx, job, m.JobName, len(m.Sinks) > 0); e != nil {
			return e
		}
	}
	return access.Require(ctx, access.RunJobs, job)
}

// addToDraft adds one request message, other than the first, to the draft.
func addToDraft(d *snapshots.Draft, m *holdfastv1.WriteSnapshotRequest) error {
	switch p := m.Part.(type) {
	case *holdfastv1.WriteSnapshotRequest_Operator:
		if e := jobspec.NormalizeChange(p.Operator); e != nil {
			return failure.Status(e)
		}
		if text := d.Change(p.Operator); text != "" {
			return failure.InvalidRequest("operator", text)
		}
	case *holdfastv1.WriteSnapshotRequest_Entries:
		if err := d.Add(p.Entries.OperatorUid, p.Entries.StateName, p.Entries.Entries); err != nil {
			return notWritten(err)
		}
	default:
		return failure.InvalidRequest("part", "every message after the first must contain changes of operators, or entries")
	}
	return nil
}

// notWritten converts an error to a status, distinguishing the program's mistakes from failures of the storage.
func notWritten(err error) error {
	if errors.Is(err, snapshots.ErrEntry) {
		return failure.InvalidRequest("entries", err.Error())
	}
	return failure.Status(failure.FromStorage("the savepoint cannot be written", err))
}

// checkDeclared checks the reader's declaration of a state, as a restore would.
func checkDeclared(r *holdfastv1.ReadSnapshotRequest, was *holdfastv1.StateDescriptor) *holdfastv1.Error {
	e := jobspec.NormalizeChange(&holdfastv1.OperatorChange{OperatorUid: r.OperatorUid, States: []*holdfastv1.StateDescriptor{r.Declared}})
	if e == nil {
		e = jobspec.CheckRestorable(r.OperatorUid, was, r.Declared)
	}
	return e
}

// inParts splits a list or map at element boundaries into parts of about `size` bytes.
func inParts(d *holdfastv1.StateDescriptor, value []byte, size int) (parts [][]byte) {
	timed := d.GetTtl().GetTtlMs() > 0
	isList, isMap := d.GetKind() == holdfastv1.StateKind_STATE_KIND_LIST, d.GetKind() == holdfastv1.StateKind_STATE_KIND_MAP
	if len(value) <= size || !isList && !isMap {
		return [][]byte{value}
	}
	for from, rest := value, value; len(rest) > 0; {
		var err error
		if isList {
			_, rest, err = statevalue.NextElement(rest, timed)
		} else {
			_, rest, err = statevalue.NextEntry(rest, timed)
		}
		if err != nil {
			return append(parts, from) // the decoder will report the damage
		}
		if n := len(from) - len(rest); n >= size || len(rest) == 0 {
			parts, from = append(parts, from[:n]), rest
		}
	}
	return parts
}
