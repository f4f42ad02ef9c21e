package coordinator

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A job that continues another one may keep its checkpoints in the earlier job's directory, and so share the earlier job's files.
// This file implements rules F6 and F7 of stateserver/backend/LARGE-STATE.md.

// RocksDBBackend is the name of the RocksDB backend. A later generation of a job can adopt this backend's files.
const RocksDBBackend = "rocksdb"

// directoryID returns the name of the job's subdirectory within the checkpoint directory.
func directoryID(j jobState) string { return cmp.Or(j.SharedDirectoryId, j.JobId) }

// directoryURL returns the URL of a job's directory.
func directoryURL(j jobState) string { return j.Spec.Checkpoint.GetDirectory() + "/" + directoryID(j) }

// DirectoryOf returns the URL of a job's directory, or "" if the job is unknown or has no checkpoint directory.
func (view *View) DirectoryOf(jobID string) string {
	if j := view.byID[jobID]; j.GetSpec().GetCheckpoint().GetDirectory() != "" {
		return directoryURL(j)
	}
	return ""
}

// `sharers` returns all jobs that use the directory of j, including j, oldest first.
func (view *View) sharers(j jobState) (out []jobState) {
	if j.SharedDirectoryId == "" {
		return []jobState{j}
	}
	for _, x := range view.jobs {
		if x.SharedDirectoryId == j.SharedDirectoryId {
			out = append(out, x)
		}
	}
	return out
}

// sharesFiles reports whether the checkpoints of a job are files that other subtasks can open as they are.
func sharesFiles(j jobState) bool {
	return j.Spec.StateBackend.GetName() == RocksDBBackend && CheckpointsEnabled(j) &&
		j.Spec.Checkpoint.Storage == holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM
}

// joinDirectory makes j share the checkpoint directory of the job that wrote j's restore point, if possible. `from` is the job that
// j continues.
func (m *Machine) joinDirectory(j, from jobState) {
	origin := m.byID[j.Restore.From.GetJob()]
	if !m.Has(feature.SharedFiles) || j.Fresh || origin == nil || !sharesFiles(j) || !sharesFiles(origin) || j.Spec.Name != origin.Spec.Name ||
		j.Spec.Checkpoint.Directory != origin.Spec.Checkpoint.Directory || !remembered(origin, j.Restore.CheckpointId).GetRetained() {
		return
	}
	others := m.sharers(origin)
	takesOver := from.ReplacedByJobId == j.JobId && slices.Contains(others, from)
	if slices.ContainsFunc(others, func(x jobState) bool { return !Ended(x.Status) || x.DeleteDirectory || retainsForUser(x) && !takesOver }) {
		return
	}
	origin.SharedDirectoryId, j.SharedDirectoryId = directoryID(origin), directoryID(origin)
	m.touch(origin)
	for _, x := range others {
		j.NextCheckpointId = max(j.NextCheckpointId, x.NextCheckpointId)
	}
}

// retainsForUser reports whether an ended job has checkpoints that are kept until the user deletes them.
func retainsForUser(j jobState) bool { return keepsCheckpoints(j) && len(kept(j)) > 0 }

// directoryInUse reports whether a job that has not ended uses the directory of j.
func (view *View) directoryInUse(j jobState) bool {
	return slices.ContainsFunc(view.sharers(j), func(x jobState) bool { return !Ended(x.Status) })
}

// subsumeSharers stops retaining the checkpoints of the other jobs in j's directory. subsumeSharers is called once j has completed
// its first checkpoint.
func (m *Machine) subsumeSharers(j jobState) {
	if j.SharedDirectoryId == "" {
		return
	}
	for _, x := range m.sharers(j) {
		x.CheckpointsSubsumed = x != j
	}
	m.settleShared(j)
}

// settleShared is like settleEnded, but handles all ended jobs of a shared directory. The handles of their retained checkpoints
// stay in the log, because the other jobs must know which files not to delete.
func (m *Machine) settleShared(j jobState) {
	all, empty := m.sharers(j), true
	for _, x := range all {
		if Ended(x.Status) && !m.stateNeeded(x) {
			m.settleSharer(x)
		}
		empty = empty && Ended(x.Status) && len(kept(x)) == 0 && !outputWaits(x)
		m.touch(x)
	}
	if empty {
		for _, x := range all {
			x.Deletions = nil
		}
		all[len(all)-1].DeleteDirectory = true
	}
}

// settleSharer releases the checkpoints of an ended job in a shared directory, unless the user retains them. It is called once no
// other job can start from those checkpoints.
func (m *Machine) settleSharer(j jobState) {
	ForSubtasks(j, func(_ vertexState, st subtaskState) { st.FinishedHandles = nil })
	if !keepsCheckpoints(j) {
		for _, c := range j.History {
			if c.Retained && !pinned(c) {
				m.release(j, c)
			}
		}
		subsumeRestored(j)
	}
	if len(kept(j)) == 0 {
		m.settleTopics(j)
	}
}

// neededInDirectory returns the files in the directory of j that any job needs.
func (view *View) neededInDirectory(j jobState) map[string]bool {
	needed := map[string]bool{}
	for _, x := range view.sharers(j) {
		neededFiles(x, needed)
	}
	return needed
}

// inheritedOutput adds to `needed` the files of unpublished output that other jobs have inherited from the jobs in j's shared
// directory.
func (view *View) inheritedOutput(j jobState, needed map[string]bool) {
	if j.SharedDirectoryId == "" {
		return
	}
	dir := directoryURL(j) + "/"
	for _, x := range view.jobs {
		for _, s := range x.Sinks {
			for _, f := range unitFiles(s.Units...) {
				if name, ok := strings.CutPrefix(UnitURL(baseURL(x, s), f.Path), dir); ok {
					needed[name] = true
				}
			}
		}
	}
}

// firstBase returns the base for a job's first incremental checkpoint: the id and the shareable files of the checkpoint that the
// job restored. It returns nothing if that checkpoint is in another directory.
func (view *View) firstBase(j jobState) (id uint64, handles []*holdfastv1.StateHandle) {
	origin := view.byID[originOf(j)]
	if origin == nil || directoryID(origin) != directoryID(j) {
		return 0, nil
	}
	for _, a := range remembered(origin, j.Restore.CheckpointId).GetAcks() {
		for _, h := range BackendParts(a.Handles) {
			if strings.HasPrefix(h.File, SharedDir) {
				handles = append(handles, h)
			}
		}
	}
	return j.Restore.CheckpointId, handles
}
