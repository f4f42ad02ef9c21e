package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

const (
	// nameLayout is the time layout of the name of a backup's directory.
	nameLayout   = "backup-20060102T150405.000Z"
	snapshotFile = "cluster.snap"
	manifestFile = "backup.json"
	// maxManifestBytes limits the size of a manifest. It is enough for the savepoints of 50,000 jobs.
	maxManifestBytes = 16 << 20
)

// `backup` represents the directory of one backup. The exported fields form the backup's manifest.
type backup struct {
	name     string
	began    time.Time
	complete bool

	// Bytes is the size of the snapshot.
	Bytes      int64       `json:"bytes"`
	Savepoints []savepoint `json:"savepoints"`
}

// savepoint holds a job's savepoint, or the reason why there is none.
type savepoint struct {
	Job   string `json:"job"`
	Path  string `json:"path,omitempty"`
	Error string `json:"error,omitempty"`
}

// `lacks` describes the backup's missing savepoints, or returns "" if none are missing.
func (b *backup) lacks() string {
	failed := slices.DeleteFunc(slices.Clone(b.Savepoints), func(s savepoint) bool { return s.Path != "" })
	if len(failed) == 0 {
		return ""
	}
	return fmt.Sprintf("the newest backup lacks %d of %d savepoints; the savepoint of job %q failed: %s", len(failed), len(b.Savepoints), failed[0].Job, failed[0].Error)
}

func complete(all []*backup) []*backup {
	return slices.DeleteFunc(slices.Clone(all), func(b *backup) bool { return !b.complete })
}

// `directory` is the storage directory that holds this cluster's backups.
type directory struct{ storage.Storage }

func (s *Schedule) open(ctx context.Context) (directory, error) {
	if s.cfg.Storages == nil {
		return directory{}, errors.New("this node has no checkpoint storage")
	}
	url, e := jobspec.Directory(s.cfg.Settings.Directory)
	if e != nil {
		return directory{}, errors.New(e.Message)
	}
	dir, err := s.cfg.Storages.Open(ctx, url+"/"+s.node.ClusterID())
	return directory{dir}, err
}

func (d directory) url(name string) string { return d.URL() + "/" + name }

// list returns the backups, newest first. It ignores directories with other names.
func (d directory) list(ctx context.Context) ([]*backup, error) {
	found := map[string]*backup{}
	for f, err := range d.List(ctx, "") {
		if err != nil {
			return nil, err
		}
		name, file, _ := strings.Cut(f.Name, "/")
		began, err := time.Parse(nameLayout, name)
		if err != nil || !isBackupFile(file) {
			continue
		}
		if found[name] == nil {
			found[name] = &backup{name: name, began: began}
		}
		found[name].complete = found[name].complete || file == manifestFile
	}
	all := slices.SortedFunc(maps.Values(found), func(a, b *backup) int { return b.began.Compare(a.began) })
	for _, b := range complete(all) {
		if err := d.readManifest(ctx, b); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// readManifest fills b from its manifest. If the manifest is damaged or gone, b counts as incomplete.
func (d directory) readManifest(ctx context.Context, b *backup) error {
	r, err := d.Open(ctx, b.name+"/"+manifestFile, 0, -1)
	if errors.Is(err, storage.ErrNotFound) {
		b.complete = false
		return nil
	}
	if err != nil {
		return err
	}
	defer r.Close()
	manifest, err := io.ReadAll(io.LimitReader(r, maxManifestBytes))
	b.complete = json.Unmarshal(manifest, b) == nil
	return err
}

// `put` writes a file atomically.
func (d directory) put(ctx context.Context, name string, fill func(io.Writer) error) error {
	w, err := d.Create(ctx, name)
	if err != nil {
		return err
	}
	if err := fill(w); err != nil {
		return errors.Join(err, w.Abort())
	}
	return w.Commit()
}

// remove deletes a backup, starting with its manifest, so that a partly deleted backup is never taken for a complete one.
func (d directory) remove(ctx context.Context, b *backup) error {
	if err := d.Delete(ctx, b.name+"/"+manifestFile); err != nil {
		return err
	}
	return d.removeFiles(ctx, b.name)
}

// removeFiles deletes the files of a backup, but leaves any other files in the backup's directory.
func (d directory) removeFiles(ctx context.Context, name string) error {
	_, _, err := storage.DeleteOwn(ctx, storage.Sub(d, name), "", isBackupFile)
	return err
}

func isBackupFile(name string) bool {
	return name == snapshotFile || name == manifestFile || snapshots.IsSavepointFile(name)
}
