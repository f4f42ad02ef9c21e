package leader

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

// These constants say how often a job's directory is searched for orphaned files. The first search runs soon after a leader starts.
// Later searches run every half checkpoint timeout, clamped to the range from collectLeast to collectMost. An ended job without
// recent files is searched rarely, because only a long-paused host could still add a file.
const (
	collectLeast = time.Second
	collectMost  = 10 * time.Minute
	collectEnded = time.Hour
)

// orphanBatch is how many files are checked for being orphans at a time.
const orphanBatch = 1024

// collect deletes the files of a job that no present or future checkpoint refers to (rules C9 and C10). Such files come from
// cancelled uploads, or from uploads that finished after a deletion. Recent files are skipped, but only so as not to disturb
// uploads that are about to fail anyway.
func (x *Exporter) collect(ctx context.Context, t *exportTask, d coordinator.JobDirectory) error {
	age := time.Duration(d.TimeoutMs) * time.Millisecond
	t.again = min(max(age/2, collectLeast), collectMost)
	dir, err := x.directories.Get(ctx, d.Directory)
	if err != nil {
		return err
	}
	s := storage.Sub(dir, d.DirectoryID)
	named, err := namedByKept(ctx, s, d)
	if errors.Is(err, storage.ErrNotFound) {
		t.again = collectEnded // the user has deleted the checkpoint, or this is another directory
		return nil
	}
	if err != nil {
		return err
	}
	before := x.node.Now().Add(-age)
	young := false
	var newest time.Time // by the clock of the storage
	var names []string
	flush := func() error {
		n, err := x.deleteOrphans(ctx, s, d, named, names)
		if n > 0 {
			x.metrics.deleted.WithLabelValues("orphan").Add(float64(n))
			x.log.Info("files that no checkpoint names are deleted", "job", d.JobID, "files", n)
		}
		names = names[:0]
		return err
	}
	for info, err := range s.List(ctx, "") {
		if err != nil {
			return err
		}
		if info.Modified.After(newest) {
			newest = info.Modified
		}
		if info.Modified.After(before) {
			young = true
			continue
		}
		if storage.CheckName(info.Name) != nil || !snapshots.IsJobFile(info.Name) {
			continue // somebody else's
		}
		if names = append(names, info.Name); len(names) == orphanBatch {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	if err := flush(); err != nil {
		return err
	}
	if d.Kept != nil && !young {
		t.again = collectEnded
	}
	if d.Kept == nil {
		before = unfinishedBefore(before, newest, age)
	}
	if _, err := s.DeleteUnfinished(ctx, "", before); err != nil {
		return err
	}
	return jobfiles.DeleteProbes(ctx, dir, x.node.Now())
}

// unfinishedBefore returns the time before which an unfinished file of a running job counts as abandoned. `before` is that time
// according to this node's clock. If this node's clock is ahead, relying on `before` alone would delete active uploads. So the
// function also uses `newest`, the time of the newest file, as a lower bound on the storage's own clock.
func unfinishedBefore(before, newest time.Time, age time.Duration) time.Time {
	if there := newest.Add(-age); there.Before(before) {
		return there
	}
	return before
}

// namedByKept returns the files listed in the manifests of an ended job's retained checkpoints. If any manifest cannot be read,
// none of the job's files counts as an orphan.
func namedByKept(ctx context.Context, s storage.Storage, d coordinator.JobDirectory) (map[string]bool, error) {
	named := map[string]bool{}
	for _, n := range d.Kept {
		m, err := metadata.Read(ctx, s, storage.CheckpointDir(n))
		if err != nil {
			return nil, err
		}
		for _, f := range metadata.Files(m) {
			named[f.Handle.Path] = true
		}
	}
	return named, nil
}

func (x *Exporter) deleteOrphans(ctx context.Context, s storage.Storage, d coordinator.JobDirectory, named map[string]bool, names []string) (n int, err error) {
	var orphans []string
	x.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		if d.Kept != nil {
			orphans = view.OrphansOfEnded(d.JobID, names, named)
		} else {
			orphans = view.Orphans(d.JobID, names)
		}
	})
	if len(orphans) == 0 {
		return 0, nil
	}
	if err := x.seesNewest(ctx, d.JobID, d.Directory, d.DirectoryID); err != nil {
		return 0, err
	}
	for _, f := range orphans {
		if err := s.Delete(ctx, f); err != nil {
			return n, err
		}
		n++
	}
	return n, deleteEmptiedCheckpoints(ctx, s, orphans)
}

// deleteEmptiedCheckpoints deletes the directories of checkpoints in which the given files were the last ones.
func deleteEmptiedCheckpoints(ctx context.Context, s storage.Storage, files []string) error {
	seen := map[string]bool{}
	for _, f := range files {
		dir, _, _ := strings.Cut(f, "/")
		if seen[dir] || strings.HasPrefix(f, coordinator.SharedDir) {
			continue
		}
		seen[dir] = true
		if _, _, err := storage.DeleteOwn(ctx, s, dir, func(string) bool { return false }); err != nil {
			return err
		}
	}
	return nil
}
