package hosting

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// KeepCopies keeps the file store in step with the log until ctx ends (rules F1 and F5). It deletes the copies that no checkpoint
// refers to. If `standby` is set, it also downloads the files of the subtasks for which this node keeps standby copies. It starts
// when caughtUp is closed, because an outdated log would not list the newest files.
func (m *States) KeepCopies(ctx context.Context, store *filestore.Store, caughtUp <-chan struct{}, standby bool) {
	select {
	case <-caughtUp:
	case <-ctx.Done():
	}
	k := keeper{m: m, store: store, standby: standby}
	for ctx.Err() == nil {
		began := time.Now()
		named := k.follow(ctx)
		pause := min(max(sweepEvery, 50*time.Since(began)), time.Minute)
		store.Tidy(began, named)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// keeper holds the standby copies of a node.
type keeper struct {
	m       *States
	store   *filestore.Store
	standby bool
	// The field `kept` holds the references by file name. File names are unique in a cluster.
	kept map[string]*filestore.File
}

// `follow` brings the standby copies up to date, and returns the hashes of all files that checkpoints refer to.
func (k *keeper) follow(ctx context.Context) map[filestore.Hash]bool {
	var all []coordinator.NamedFiles
	k.m.node.Read(func(view *coordinator.View, _ *keyed.Store) { all = view.NamedFiles() })
	named, kept := map[filestore.Hash]bool{}, map[string]*filestore.File{}
	for _, of := range all {
		for _, h := range of.Handles {
			if hash, ok := filestore.HashOf(h.Sha256); ok {
				named[hash] = true
			}
		}
		if k.standby && of.Keeper == k.m.node.ID() {
			k.keep(ctx, of, kept)
		}
	}
	for name, f := range k.kept {
		if kept[name] == nil {
			f.Release()
		}
	}
	k.kept = kept
	return named
}

// `keep` adds the shared files of a subtask to the map `kept`, and starts the downloads of new ones.
func (k *keeper) keep(ctx context.Context, of coordinator.NamedFiles, kept map[string]*filestore.File) {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	files, err := k.m.files(ctx, of.DirectoryID, of.Subtask, of.Config, 0, 0)
	if err != nil {
		return // the next round tries again
	}
	for _, h := range coordinator.BackendParts(of.Handles) {
		if f := cmp.Or(kept[h.File], k.kept[h.File]); f != nil {
			kept[h.File] = f
		} else if strings.HasPrefix(h.File, coordinator.SharedDir) {
			if f, err := k.store.Name(h, files.Sources()); err == nil {
				f.Want(filestore.Standby)
				kept[h.File] = f
			}
		}
	}
}
