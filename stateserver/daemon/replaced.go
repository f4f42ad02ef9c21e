package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

const (
	// replacedDir is the subdirectory of a checkpoint directory that has a notice for each replaced cluster, named by the cluster's id.
	replacedDir = "replaced/"
	// noticeText is the content of a notice, with the name of the survivor.
	noticeText = "%s\nThis node has recovered the cluster. Nodes of the old cluster stop when they find this file.\n"
	// maxNoticeBytes is how much of a notice is read.
	maxNoticeBytes = 1 << 10
	// noticeWaitAtStart is how long a storage that does not answer may delay the start of a node.
	noticeWaitAtStart = time.Second
	// noticePeriod is the time between two looks for notices, and the timeout of each.
	noticePeriod = 30 * time.Second
)

// notices keeps the nodes of a replaced cluster away from the checkpoint directories, also if they cannot reach the survivor. See rule
// D5 of raftstore/DESIGN.md.
type notices struct {
	store    *raftstore.Store
	storages *storage.Registry
	// defaultDir is the node's own checkpoint directory. It may be empty.
	defaultDir string
	log        *slog.Logger
}

// atStart exchanges notices before the node serves. It fails if the node's cluster was replaced.
func (n notices) atStart(ctx context.Context) error {
	if !n.store.Restarted() || !n.matter() {
		return nil
	}
	was := n.store.Membership()
	n.exchange(ctx, noticeWaitAtStart)
	if n.store.Membership() != was && n.store.Membership() == raftstore.WasRemoved {
		return raftstore.ErrReplaced
	}
	return nil
}

// watch exchanges notices after each change of the leader, and periodically, until ctx ends.
func (n notices) watch(ctx context.Context) {
	changes, stop := n.store.LeaderChanges()
	defer stop()
	for {
		select {
		case <-changes:
		case <-time.After(noticePeriod):
		case <-ctx.Done():
			return
		}
		if !n.matter() {
			continue
		}
		if n.store.IsLeader() {
			_ = n.store.Barrier(ctx) // a new leader may not have applied the entries with its jobs yet
		}
		if _, _, known := n.store.Leader(); !known || n.store.IsLeader() || len(n.store.Replaces()) > 0 {
			n.exchange(ctx, noticePeriod)
		}
	}
}

// matter reports whether this node has notices to write, or is a voter whose cluster another node could have replaced.
func (n notices) matter() bool {
	return len(n.store.Replaces()) > 0 || !n.store.IsAgent() && len(n.store.Members()) > 1
}

// exchange reads and writes the notices of all checkpoint directories, within the given time.
func (n notices) exchange(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var wg sync.WaitGroup
	for _, url := range n.directories() {
		wg.Go(func() {
			dir, err := n.storages.Open(ctx, url)
			if err == nil {
				err = errors.Join(n.read(ctx, dir), n.write(ctx, dir), dir.Close())
			}
			if err != nil {
				n.log.Log(ctx, n.levelOfFailure(), "the notices about replaced clusters could not be read or written; the node tries again", "directory", url, "err", err)
			}
		})
	}
	wg.Wait()
}

// levelOfFailure returns the log level for a storage that fails. Only a survivor warns, because jobs report such a storage anyway.
func (n notices) levelOfFailure() slog.Level {
	if len(n.store.Replaces()) > 0 {
		return slog.LevelWarn
	}
	return slog.LevelDebug
}

func (n notices) directories() []string {
	all := []string{n.defaultDir}
	n.store.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, d := range view.JobDirectories() {
			all = append(all, d.Directory)
		}
	})
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(url string) bool { return url == "" })
}

// read retires this node if the directory has a notice about the node's cluster.
func (n notices) read(ctx context.Context, dir storage.Storage) error {
	file, err := dir.Open(ctx, replacedDir+n.store.ClusterID(), 0, -1)
	if errors.Is(err, storage.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxNoticeBytes))
	if err != nil {
		return err
	}
	if survivor, _, _ := strings.Cut(string(text), "\n"); survivor != "" {
		n.store.Retire(survivor)
	}
	return nil
}

// write adds the missing notices about the clusters that this node has replaced.
func (n notices) write(ctx context.Context, dir storage.Storage) error {
	for _, id := range n.store.Replaces() {
		_, err := dir.Stat(ctx, replacedDir+id)
		if errors.Is(err, storage.ErrNotFound) {
			err = n.writeOne(ctx, dir, replacedDir+id)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (n notices) writeOne(ctx context.Context, dir storage.Storage, name string) error {
	w, err := dir.Create(ctx, name)
	if err != nil {
		return err
	}
	defer func() { _ = w.Abort() }() // no effect after Commit
	if _, err := fmt.Fprintf(w, noticeText, n.store.Name()); err != nil {
		return err
	}
	return w.Commit()
}
