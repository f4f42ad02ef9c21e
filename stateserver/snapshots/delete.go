package snapshots

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/metadata"
)

// Delete deletes a checkpoint or savepoint, given its directory, and returns the number of deleted files. A snapshot that is
// already gone is not an error. Delete keeps files that neighbouring checkpoints share, and files that Holdfast did not write. The
// manifest is deleted last, so an interrupted deletion can be finished later. No job can start from a partly deleted snapshot,
// because CheckFiles detects the missing files.
func Delete(ctx context.Context, registry *storage.Registry, url string) (files int, err error) {
	return DeleteClaimed(ctx, registry, url, nil)
}

// ErrReplaced means that a directory now holds a different snapshot from the one that was to be deleted.
var ErrReplaced = errors.New("the directory now holds a different snapshot")

// DeleteClaimed is like [Delete], but returns [ErrReplaced] if the SHA-256 of the manifest differs from `sum`. An empty `sum` skips
// that check.
func DeleteClaimed(ctx context.Context, registry *storage.Registry, url string, sum []byte) (files int, err error) {
	if registry == nil {
		return 0, fmt.Errorf("%w: directory %s: this node has no checkpoint storage", storage.ErrRefused, url)
	}
	snap, err := metadata.Load(ctx, registry, url)
	if errors.Is(err, storage.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	if len(sum) > 0 && !bytes.Equal(sum, snap.SHA256[:]) {
		return 0, ErrReplaced
	}
	named := metadata.Files(snap.Metadata)
	if snap.Metadata.Kind == holdfastv1.SnapshotKind_SNAPSHOT_KIND_SAVEPOINT {
		own := map[string]bool{}
		for _, f := range named {
			own[f.Handle.Path] = true
		}
		return len(named) + 1, deleteDir(ctx, snap.Files, func(name string) bool { return own[name] })
	}
	others, err := namedBeside(ctx, snap)
	if err != nil {
		return 0, err
	}
	for _, f := range named {
		if others[f.Handle.Path] {
			continue
		}
		if err := snap.Files.Delete(ctx, f.Handle.Path); err != nil {
			return files, err
		}
		files++
	}
	return files + 1, deleteDir(ctx, storage.Sub(snap.Files, snap.Dir), IsSnapshotFile)
}

// deleteDir deletes the snapshot's files for which `own` reports true, then the manifest, and then the directory unless other files
// remain. DeleteAll alone would not guarantee this order.
func deleteDir(ctx context.Context, dir storage.Storage, own func(name string) bool) error {
	if _, _, err := storage.DeleteOwn(ctx, dir, "", func(name string) bool { return name != storage.MetadataName && own(name) }); err != nil {
		return err
	}
	_, _, err := storage.DeleteOwn(ctx, dir, "", func(name string) bool { return name == storage.MetadataName })
	return err
}

// farFuture is later than the time of any file.
var farFuture = time.Unix(1<<40, 0)

// namedBeside returns the files that the other checkpoints of the same job refer to.
func namedBeside(ctx context.Context, snap *metadata.Snapshot) (map[string]bool, error) {
	named := map[string]bool{}
	for info, err := range snap.Files.List(ctx, "") {
		if err != nil {
			return nil, err
		}
		dir, manifest := strings.CutSuffix(info.Name, "/"+storage.MetadataName)
		if !manifest || dir == snap.Dir || !IsJobFile(info.Name) {
			continue
		}
		m, err := metadata.Read(ctx, snap.Files, dir)
		if err != nil {
			return nil, err
		}
		for _, f := range metadata.Files(m) {
			named[f.Handle.Path] = true
		}
	}
	return named, nil
}
