//go:build full

package soak

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
)

const (
	// orphansLast is how long a file may stay that no checkpoint names: a SQL job's timeout of checkpoints, plus the pause between two searches.
	orphansLast = 2*time.Hour + 10*time.Minute
	// logStep is the most by which the file of the Raft log grows at a time.
	logStep = 16 * miB
	// privateLogs is the most that the text logs of a private node take.
	privateLogs = 17 * miB
)

// usage counts files and directories, and the bytes of the files.
type usage struct{ entries, bytes float64 }

func (u *usage) add(other usage) {
	u.entries += other.entries
	u.bytes += other.bytes
}

// keptState is about the most that the state of a replaced generation takes: a few files, and the directories above them.
var keptState = usage{entries: 4, bytes: 100 * kiB}

// listing has the entries below a directory, by their relative paths.
type listing map[string]fs.FileInfo

// list leaves out what is deleted meanwhile.
func list(dir string) (listing, error) {
	all := listing{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if err == nil {
			all[name] = info
		}
		if errors.Is(err, fs.ErrNotExist) && name != "." {
			return nil
		}
		return err
	})
	return all, err
}

// take removes the entries whose paths begin with a prefix, and returns their usage.
func (l listing) take(prefix string) (u usage) {
	for name, info := range l {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		delete(l, name)
		u.entries++
		if !info.IsDir() {
			u.bytes += float64(info.Size())
		}
	}
	return u
}

// takeRecentCheckpoints removes the directories chk-N that may still wait for the leader's search for orphans. A leader that was frozen
// may leave one checkpoint directory behind in each period. The test counts only the directories beyond that number as growth.
func (l listing) takeRecentCheckpoints() (u usage) {
	for name, info := range l {
		if strings.HasPrefix(info.Name(), "chk-") && time.Since(info.ModTime()) < orphansLast {
			u.add(l.take(name + "/"))
			delete(l, name)
		}
	}
	return u
}

// A site is a cluster, as far as its disks are concerned.
type site struct {
	name     string
	dataDirs []string
	// `kept` has the checkpoint directory of each job, with the number of replaced generations whose state is kept there.
	kept map[string]int
	// `metrics` are those of any node.
	metrics map[string]float64
}

// sampleDisks adds up the data directories, so it does not matter which node hosts what.
func (x site) sampleDisks(s sample) error {
	var checkpoints, state, copies, other usage
	for dir, kept := range x.kept {
		all, err := list(dir)
		if err != nil {
			return err
		}
		checkpoints.add(x.sampleCheckpoints(s, filepath.Base(dir), all, float64(kept)))
	}
	for _, dir := range x.dataDirs {
		all, err := list(dir)
		if err != nil {
			return err
		}
		x.sampleRaft(s, filepath.Base(dir), all)
		copies.add(all.take("state/_copies/"))
		state.add(all.take("state/"))
		other.add(all.take(""))
	}
	s.bounded(x.name+": copies of checkpoint files", copies.entries, checkpoints.entries)
	s.level(x.name+": entries of working state", state.entries, slack{amount: 8})
	s.level(x.name+": bytes of working state", state.bytes, slack{amount: 256 * kiB})
	s.level(x.name+": other entries of data directories", other.entries, few)
	s.level(x.name+": other bytes of data directories", other.bytes, slack{amount: 4 * kiB})
	return nil
}

func (x site) sampleRaft(s sample, node string, all listing) {
	config := raftstore.DefaultConfig()
	// The pages of the log are half full, and freed ones are not reused at once.
	mostLog := 3*float64(config.SnapshotThreshold+config.TrailingLogs)*entryBytes(x.metrics) + 2*logStep
	s.bounded(x.name+": bytes of the Raft log of "+node, all.take("raft.db").bytes, mostLog)
	snapshots := all.take("snapshots/")
	s.bounded(x.name+": entries of snapshots of "+node, snapshots.entries, 6) // two snapshots, each a directory with two files
	s.bounded(x.name+": bytes of snapshots of "+node, snapshots.bytes, 3*x.metrics[recordBytes]+miB)
}

// sampleCheckpoints adds the series of one job's checkpoint directory, and returns its usage.
func (x site) sampleCheckpoints(s sample, job string, all listing, kept float64) usage {
	generations := 0.0
	for name := range all {
		if path.Dir(name) == "." && name != "." && name != jobfiles.ProbesDir {
			generations++
		}
	}
	s.level(x.name+": entries of recent checkpoints in "+job, all.takeRecentCheckpoints().entries, slack{amount: 8})
	used := all.take("")
	s.bounded(x.name+": directories of generations in "+job, generations, 3+kept) // deletions take a moment
	s.levelBeside(x.name+": entries in "+job, used.entries, kept*keptState.entries, slack{amount: 5})
	s.levelBeside(x.name+": bytes in "+job, used.bytes, kept*keptState.bytes, slack{amount: 256 * kiB})
	return used
}

func samplePrivateLogs(s sample, name, dir string) error {
	all, err := list(dir)
	s.bounded(name+": bytes of text logs", all.take("").bytes, privateLogs)
	return err
}
