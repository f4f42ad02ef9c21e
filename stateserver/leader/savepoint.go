package leader

import (
	"context"
	"errors"
	"path"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

const (
	// exportPatience is how long a savepoint is retried while the storage does not respond. After that, the savepoint fails. A
	// checkpoint's own export is retried forever.
	exportPatience = 30 * time.Second
	// tidyTime is the timeout for deleting the leftovers of a savepoint.
	tidyTime = 10 * time.Second
	// tidyTerms is how many earlier terms a leader searches for incomplete copies when writing a savepoint.
	tidyTerms = 8
)

// exportSavepoint writes a savepoint and records the result in the log, which ends ctx. It then deletes the savepoint's leftover
// files under the context `lead`, which lasts as long as this node leads.
func (x *Exporter) exportSavepoint(ctx, lead context.Context, t *exportTask, e coordinator.Export, snap *coordinator.Snapshot) error {
	defer x.tidySavepoint(lead, snap, x.inherited[exportKey(e)])
	began := time.Now()
	pauses := newPauses()
	for {
		url, err := x.writeSavepoint(ctx, snap)
		if err == nil || ctx.Err() != nil || storage.Permanent(err) || time.Since(began) > x.patience {
			return x.exported(ctx, t, e, url, err, began)
		}
		pause := pauses.Next()
		x.log.Warn("a savepoint could not be written; trying again", "job", e.JobID, "checkpoint", e.CheckpointID, "in_seconds", pause.Seconds(), "err", err)
		if err := backoff.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

func (x *Exporter) openSavepoint(ctx context.Context, snap *coordinator.Snapshot) (snapshots.Savepoint, error) {
	url := snap.Checkpoint.SavepointDirectory
	base, err := x.directories.Open(ctx, url)
	return snapshots.Savepoint{
		Base: base, Snap: snap, Cluster: x.node.ClusterID(), Term: x.term, Inline: int64(snap.Spec.Checkpoint.InlineThreshold),
	}, err
}

// writeSavepoint writes a savepoint into a directory that only this leader uses.
func (x *Exporter) writeSavepoint(ctx context.Context, snap *coordinator.Snapshot) (url string, err error) {
	sp, err := x.openSavepoint(ctx, snap)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, sp.Base.Close()) }()
	if url, err = sp.Write(ctx, x.source(snap)); err != nil {
		return url, err
	}
	return url, x.directories.CheckShared(ctx, sp.Base.URL(), path.Base(url)+"/"+storage.MetadataName)
}

// tidySavepoint deletes the leftovers of a savepoint once the log has recorded the savepoint's result. The leftovers are the copies
// that earlier leaders began, and this leader's own copy if the savepoint failed or another leader's copy was recorded. A node that
// no longer leads deletes nothing.
func (x *Exporter) tidySavepoint(lead context.Context, snap *coordinator.Snapshot, inherited bool) {
	var o snapshots.Outcome
	x.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		o.Path, o.Earlier, o.Known = view.SavepointOutcome(snap.JobID, snap.Checkpoint.Id)
	})
	before := uint64(0)
	if inherited {
		before = tidyTerms
	}
	if lead.Err() != nil || !o.Known {
		return
	}
	ctx, cancel := context.WithTimeout(lead, tidyTime)
	defer cancel()
	sp, err := x.openSavepoint(ctx, snap)
	if err == nil {
		err = errors.Join(sp.Tidy(ctx, o, before), deleteCut(ctx, sp.Base, snap), sp.Base.Close())
	}
	if err != nil {
		x.log.Warn("leftover files of a savepoint could not be deleted", "job", snap.JobID, "checkpoint", snap.Checkpoint.Id, "path", o.Path, "err", err)
	}
}

// deleteCut deletes the files that hosts wrote solely for a savepoint. It applies only to a job that has no checkpoint directory.
func deleteCut(ctx context.Context, base storage.Storage, snap *coordinator.Snapshot) error {
	if snap.Spec.Checkpoint.GetDirectory() != "" || len(coordinator.StateFiles(snap.Checkpoint)) == 0 {
		return nil
	}
	_, _, err := storage.DeleteOwn(ctx, storage.Sub(base, snap.JobID), storage.CheckpointDir(snap.Checkpoint.Id), snapshots.IsJobFile)
	return err
}
