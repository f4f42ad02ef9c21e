package leader

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// deletionBatch is the most file deletions that one log entry records.
const deletionBatch = 256

// delete deletes the files that the log lists for deletion, and records the deletion in the log.
func (x *Exporter) delete(ctx context.Context, t *exportTask, d coordinator.Deletion) error {
	if !d.All {
		if err := x.seesNewest(ctx, d.JobID, d.Directory, d.DirectoryID); err != nil {
			return err
		}
	}
	var errs []error
	if d.Restored != "" {
		errs = append(errs, x.deleteRestored(ctx, d))
	}
	switch {
	case d.All:
		errs = append(errs, x.deleteJob(ctx, t, d))
	case len(d.Files) > 0:
		errs = append(errs, x.deleteNamed(ctx, d))
	}
	return errors.Join(errs...)
}

// seesNewest returns an error if this node cannot see all files of a job's newest checkpoint. The older checkpoints may then be the only
// ones that can be restored, and must be kept.
func (x *Exporter) seesNewest(ctx context.Context, job, directory, directoryID string) error {
	newest := func() (files []string) {
		x.node.Read(func(view *coordinator.View, _ *keyed.Store) { files = view.NewestFiles(job) })
		return files
	}
	for files := newest(); len(files) > 0; {
		dir, err := x.directories.Get(ctx, directory)
		if err != nil {
			return err
		}
		if err = seen(ctx, storage.Sub(dir, directoryID), files); err == nil {
			return nil
		}
		now := newest()
		if slices.Equal(now, files) {
			return err
		}
		files = now // a newer checkpoint has completed, so the missing files may simply have been deleted
	}
	return nil
}

// deleteRestored deletes the snapshot that a job was restored from and has taken ownership of.
func (x *Exporter) deleteRestored(ctx context.Context, d coordinator.Deletion) error {
	switch n, err := snapshots.DeleteClaimed(ctx, x.directories.Registry, d.Restored, d.RestoredSHA256); {
	case errors.Is(err, snapshots.ErrReplaced):
		x.log.Warn("the snapshot that a job claimed has been replaced by another one, which is not deleted", "job", d.JobID, "path", d.Restored)
	case err != nil:
		return err
	default:
		x.metrics.deleted.WithLabelValues("claimed").Add(float64(n))
		x.log.Info("the snapshot that a job claimed is deleted", "job", d.JobID, "path", d.Restored)
	}
	return x.deleted(ctx, &internalv1.FilesDeleted{JobId: d.JobID, Restored: true})
}

// deleteNamed deletes the listed files of a job that has not ended.
func (x *Exporter) deleteNamed(ctx context.Context, d coordinator.Deletion) error {
	dir, err := x.directories.Get(ctx, d.Directory)
	if err != nil {
		return err
	}
	s := storage.Sub(dir, d.DirectoryID)
	for files := range slices.Chunk(d.Files, deletionBatch) {
		for _, f := range files {
			if below, whole := strings.CutSuffix(f, "/"); whole {
				_, _, err = storage.DeleteOwn(ctx, s, below, snapshots.IsJobFile)
			} else {
				err = s.Delete(ctx, f)
			}
			if err != nil {
				return err
			}
		}
		x.metrics.deleted.WithLabelValues("subsumed").Add(float64(len(files)))
		if err := x.deleted(ctx, &internalv1.FilesDeleted{JobId: d.JobID, Files: files}); err != nil {
			return err
		}
	}
	return nil
}

// deleteJob deletes the directory of an ended job. A host that does not yet know that the job has ended may still upload files, so
// the deletion is repeated until no file has appeared for one checkpoint timeout.
func (x *Exporter) deleteJob(ctx context.Context, t *exportTask, d coordinator.Deletion) error {
	dir, err := x.directories.Get(ctx, d.Directory)
	if err != nil {
		return err
	}
	s := storage.Sub(dir, d.DirectoryID)
	n, others, err := storage.DeleteOwn(ctx, s, "", snapshots.IsJobFile)
	if err != nil {
		return err
	}
	if len(others) > 0 && t.empty.IsZero() {
		x.log.Warn("the checkpoint directory of a job that has ended has files that Holdfast did not write; they stay", "job", d.JobID, "path", s.URL(),
			"files", len(others), "first", others[0])
	}
	var age time.Duration
	var endedMs int64
	x.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		age = time.Duration(view.SpecOf(d.JobID).GetCheckpoint().GetTimeoutMs()) * time.Millisecond
		endedMs, _ = view.KeptState(d.JobID)
	})
	if n > 0 || t.empty.IsZero() {
		x.metrics.deleted.WithLabelValues("job_ended").Add(float64(n))
		x.log.Info("the checkpoint directory of a job that has ended is deleted", "job", d.JobID, "path", s.URL(), "files", n)
		t.empty = time.Now()
		if n == 0 { // otherwise each new leader would begin the wait again
			t.empty = t.empty.Add(-max(x.node.Now().Sub(time.UnixMilli(endedMs)), 0))
		}
	}
	if since := time.Since(t.empty); since < age {
		t.again = min(max(since, time.Second), time.Minute, age-since)
		return nil
	}
	return x.deleted(ctx, &internalv1.FilesDeleted{JobId: d.JobID, Directory: true})
}

// deleteTopics deletes the managed topics of a job once nothing else is left of that job. A topic that the job did not create, or
// that the brokers refuse to delete, is kept, and a warning is logged.
func (x *Exporter) deleteTopics(ctx context.Context, d coordinator.TopicDeletion) error {
	for _, s := range d.Sinks {
		switch stays, err := x.topics(ctx, d.JobName, s, d.Created); {
		case err != nil:
			return err
		case stays != nil:
			x.log.Warn("the job no longer needs its managed topic, but the topic is not deleted; delete it yourself if nothing else uses it", "job", d.JobID, "topics", s.Topics, "err", stays)
		default:
			x.log.Info("the topic between two parts of a job is deleted", "job", d.JobID, "topics", s.Topics)
		}
	}
	return x.deleted(ctx, &internalv1.FilesDeleted{JobId: d.JobID, Topics: true})
}

func (x *Exporter) deleted(ctx context.Context, c *internalv1.FilesDeleted) error {
	_, _, e := x.node.Do(ctx, &internalv1.Command{Command: &internalv1.Command_FilesDeleted{FilesDeleted: c}})
	if e != nil && ctx.Err() == nil {
		return errors.New(e.Message)
	}
	return ctx.Err()
}
