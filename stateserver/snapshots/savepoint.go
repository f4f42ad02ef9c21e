package snapshots

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// Savepoint is one leader's attempt to write a savepoint. Each term writes its own directory, and the log records which directory
// is the savepoint.
type Savepoint struct {
	// Base is the directory for savepoints.
	Base    storage.Storage
	Snap    *coordinator.Snapshot
	Cluster string // its id
	Term    uint64 // of the leader
	Inline  int64  // as in Target
	Retry   storage.RetryPolicy
}

func (s Savepoint) target() Target {
	return Target{
		Files: storage.Sub(s.Base, savepointDir(s.Cluster, s.Snap, s.Term)),
		Kind:  holdfastv1.SnapshotKind_SNAPSHOT_KIND_SAVEPOINT, Cluster: s.Cluster, Inline: s.Inline, Retry: s.Retry,
	}
}

// Write writes the savepoint and returns its directory. If this leader has already written the whole savepoint, Write does not
// write the savepoint again. The remains of an earlier, unfinished try are deleted first.
func (s Savepoint) Write(ctx context.Context, src Source) (url string, err error) {
	to := s.target()
	whole, err := Whole(ctx, to, s.Snap)
	if err == nil && !whole {
		_, err = to.Files.DeleteUnfinished(ctx, "", farFuture)
	}
	if err == nil && !whole {
		// Delete the output that the earlier try copied, because some of that output may have been published since.
		err = to.Files.DeleteAll(ctx, outputDir)
	}
	if err == nil && !whole {
		err = WriteCanonical(ctx, to, s.Snap, src)
	}
	return to.Files.URL(), err
}

// Outcome is the result of a savepoint as the log records it.
type Outcome struct {
	Known bool   // the savepoint is written or has failed
	Path  string // where it is written; "" if it has failed
	// Earlier lists the savepoints of the same checkpoint that were already returned to users.
	Earlier []string
}

// Tidy deletes the copies of a savepoint that the log did not record as the result. It checks this leader's directory and the
// directories of the previous `before` terms. Tidy deletes nothing until the log has recorded an outcome, because until then any
// copy may still become the savepoint. Tidy never deletes what another cluster wrote, because a cluster that is restored from a
// backup does not know what the original cluster recorded after the backup. Each manifest is deleted first, so that no partly
// deleted directory looks like a savepoint.
func (s Savepoint) Tidy(ctx context.Context, o Outcome, before uint64) error {
	var errs []error
	for term := s.Term - min(before, s.Term); term <= s.Term; term++ {
		dir := storage.Sub(s.Base, savepointDir(s.Cluster, s.Snap, term))
		if !o.mayDelete(dir.URL()) {
			continue
		}
		err := dir.Delete(ctx, storage.MetadataName)
		if err == nil {
			_, _, err = storage.DeleteOwn(ctx, dir, "", IsSnapshotFile)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("remove the incomplete savepoint at %s: %w", dir.URL(), err))
		}
	}
	return errors.Join(errs...)
}

// mayDelete reports whether a leader's directory is not the savepoint and can no longer become the savepoint.
func (o Outcome) mayDelete(url string) bool {
	return o.Known && url != o.Path && !slices.Contains(o.Earlier, url)
}
