package coordinator

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// subsume lets go of the completed checkpoints beyond the retained number, the
// oldest first. The snapshot that a job claimed is the oldest of all.
func (m *Machine) subsume(j jobState) {
	retained, most := uint32(0), j.Spec.Checkpoint.NumRetained
	if allFinished(j) || IsCut(completedCheckpoint(j)) || stands(j) {
		most = max(most, 1) // also without checkpoints: see completeEnd, and saveAsItIs
	}
	for i := len(j.History) - 1; i >= 0; i-- {
		c := j.History[i]
		if !c.Retained {
			continue
		}
		if retained++; retained > most && !pinned(c) {
			m.release(j, c)
		}
	}
	if retained >= j.Spec.Checkpoint.NumRetained {
		subsumeRestored(j)
	}
}

// pinned reports whether a savepoint of this checkpoint is still to be written.
func pinned(c *holdfastv1.Checkpoint) bool {
	return c.Retained && c.Kind == holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT && c.SavepointPath == "" && c.ExportError == nil
}

// release gives up the state of a checkpoint: that of the log at once, files by an
// entry of their own that says they are gone.
func (m *Machine) release(j jobState, c *holdfastv1.Checkpoint) {
	m.endRetention(j, c)
	if j.Spec.Checkpoint.Directory != "" {
		addDeletions(j, c)
		releaseOutput(j)
	}
	dropHandles(c)
	c.ExternalPath = ""
}

// addDeletions decides the deletion of what a checkpoint had for itself: its
// directory, and the shared files that nothing else needs.
func addDeletions(j jobState, c *holdfastv1.Checkpoint) {
	needed := neededFiles(j)
	l := newDeletionList(j)
	for _, a := range c.Acks {
		for _, h := range a.Handles {
			if strings.HasPrefix(h.File, SharedDir) && !needed[h.File] {
				l.add(h.File)
			}
		}
	}
	l.add(CheckpointDir(c.Id))
}

// deletionList adds to what is to be deleted of a job. The list may be long, and so
// may be what one checkpoint adds: each file is looked up in a set.
type deletionList struct {
	j    jobState
	have map[string]bool
}

func newDeletionList(j jobState) *deletionList {
	l := &deletionList{j: j, have: make(map[string]bool, len(j.Deletions))}
	for _, f := range j.Deletions {
		l.have[f] = true
	}
	return l
}

// add adds a file after the others, once.
func (l *deletionList) add(file string) {
	if len(l.j.Deletions) < MaxDeletions && !l.have[file] {
		l.have[file] = true
		l.j.Deletions = append(l.j.Deletions, file)
	}
}

// neededFiles are those that retained checkpoints and finished subtasks name, and output
// that is not published or whose unit a manifest names. What acks of the pending one share is among them: its base is retained.
func neededFiles(j jobState) map[string]bool {
	needed := map[string]bool{}
	add := func(hs []*holdfastv1.StateHandle) {
		for _, h := range hs {
			needed[h.File] = true
		}
	}
	for _, c := range j.History {
		if c.Retained {
			for _, a := range c.Acks {
				add(a.Handles)
			}
		}
	}
	for _, a := range j.Pending.GetAcks() {
		add(a.Handles)
	}
	ForSubtasks(j, func(_ vertexState, st subtaskState) { add(st.FinishedHandles) })
	outputFiles(j, needed)
	return needed
}

// dropHandles leaves of a checkpoint what people look at.
func dropHandles(c *holdfastv1.Checkpoint) {
	for _, a := range c.Acks {
		a.Handles = nil
	}
}

// applyFilesDeleted takes files off the list of what is to be deleted.
func (m *Machine) applyFilesDeleted(c *internalv1.FilesDeleted) *internalv1.CommandResult {
	j := m.byID[c.JobId]
	if j == nil {
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND, fmt.Sprintf("no job %q", c.JobId)))
	}
	gone := map[string]bool{}
	for _, f := range c.Files {
		gone[f] = true
	}
	j.Deletions = slices.DeleteFunc(j.Deletions, func(f string) bool { return gone[f] })
	if c.Directory && j.DeleteDirectory {
		j.DeleteDirectory, j.Deletions = false, nil
	}
	if c.Restored {
		j.DeleteRestored = false
	}
	if c.Topics {
		j.DeleteTopics = false
	}
	m.touch(j)
	return &internalv1.CommandResult{}
}

// keepsCheckpoints reports whether the checkpoints of a job that has ended stay, as
// Flink's retention has it: never those of a job that came to its own end.
func keepsCheckpoints(j jobState) bool {
	switch j.Spec.Checkpoint.GetRetention() {
	case holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_RETAIN_ON_CANCELLATION:
		return j.Status != holdfastv1.JobStatus_JOB_STATUS_FINISHED
	case holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_DELETE_ON_CANCELLATION:
		return j.Status == holdfastv1.JobStatus_JOB_STATUS_FAILED
	}
	return false
}

// settleEnded decides what of a job that has ended goes, and again whenever
// something of it was written: what a person was promised is written first.
func (m *Machine) settleEnded(j jobState) {
	keep, needed := keepsCheckpoints(j), m.stateNeeded(j)
	kept, waits := 0, needed
	for _, c := range j.History {
		if c.Retained && !keep && !needed && !pinned(c) {
			c.Retained = false
			m.dropVersion(j, c.Id)
			dropHandles(c)
			c.ExternalPath = ""
		}
		if c.Retained {
			kept++
			waits = waits || pinned(c) || metadataDue(j, c)
		}
	}
	if !keep && !needed {
		subsumeRestored(j)
	}
	if (!keep || kept == 0) && !needed && j.Spec.Checkpoint.GetDirectory() != "" && !j.DeleteDirectory && !outputWaits(j) {
		j.DeleteDirectory, j.Deletions = true, nil
	}
	if waits {
		return
	}
	if kept == 0 {
		m.settleTopics(j)
	}
	for _, c := range j.History {
		dropHandles(c) // their metadata has them
	}
	ForSubtasks(j, func(_ vertexState, st subtaskState) {
		st.FinishedHandles = nil
		if !OnHost(j) {
			m.keyed.Drop(st.Id)
		}
	})
}

// directoryGoes reports whether the directory of a job that has ended is to be deleted, now
// or once its output is published.
func (m *Machine) directoryGoes(j jobState) bool {
	return j.DeleteDirectory || (outputWaits(j) || m.stateNeeded(j)) && (!keepsCheckpoints(j) || len(kept(j)) == 0)
}

// outstanding reports whether files of a job are still to be written or deleted, or output
// of it is still to be published.
func outstanding(j jobState) bool {
	return outputWaits(j) || j.DeleteDirectory || j.DeleteRestored || j.DeleteTopics || len(j.Deletions) > 0 ||
		slices.ContainsFunc(j.History, func(c *holdfastv1.Checkpoint) bool { return pinned(c) || metadataDue(j, c) })
}

// trimEnded forgets the oldest ended jobs beyond the bound, but none whose output is still
// to be published: it would be lost.
func (m *Machine) trimEnded() {
	all, settled := 0, 0
	origins := map[string]bool{}
	for _, j := range m.jobs {
		origins[originOf(j)] = true
		if !Ended(j.Status) { // by its earlier generations a program that starts again is known
			for i, before := 0, m.byID[j.ReplacesJobId]; i < MaxGenerations && before != nil; i++ {
				origins[before.JobId] = true
				before = m.byID[before.ReplacesJobId]
			}
		}
	}
	forgettable := func(j jobState) bool {
		return Ended(j.Status) && !outputWaits(j) && !j.StateKept && !origins[j.JobId]
	}
	for _, j := range m.jobs {
		if forgettable(j) {
			all++
			if !outstanding(j) {
				settled++
			}
		}
	}
	if settled <= MaxEndedJobs && all <= 2*MaxEndedJobs {
		return
	}
	kept := make([]jobState, 0, len(m.jobs))
	for _, j := range m.jobs {
		if forgettable(j) && (all > 2*MaxEndedJobs || settled > MaxEndedJobs && !outstanding(j)) {
			all--
			if !outstanding(j) {
				settled--
			}
			m.forget(j)
			continue
		}
		kept = append(kept, j)
	}
	m.jobs = kept
}

func (m *Machine) forget(j jobState) {
	if m.byName[j.Spec.Name] == j && m.Has(feature.EndedNames) {
		n := endedName(j)
		n.LeftNothing = m.Has(feature.KeptState) && leftNothing(j) && !j.WithoutGroups
		m.endedNames.keep(n)
	}
	m.unindex(j)
	if !OnHost(j) {
		ForSubtasks(j, func(_ vertexState, st subtaskState) { m.keyed.Drop(st.Id) })
	}
}

// endRetention ends the retention of a completed checkpoint whose place newer ones
// have taken: with it goes the state that it kept in the log.
func (m *Machine) endRetention(j jobState, c *holdfastv1.Checkpoint) {
	c.Retained = false
	m.dropVersion(j, c.Id)
}

// Orphans selects, from the files in a job's directory, those that nobody is writing and no retained checkpoint names. Names are relative to
// that directory. Any node may delete the result, however far behind its log is; the age only spares uploads that are about to fail.
func (m *Machine) Orphans(jobID string, files []string) []string {
	j := m.byID[jobID]
	if j == nil || Ended(j.Status) && !j.DeleteDirectory {
		return nil // what is kept is in the metadata, and not remembered here
	}
	needed := neededFiles(j)
	var out []string
	for _, f := range files {
		if m.orphan(j, f, needed) {
			out = append(out, f)
		}
	}
	return out
}

func (m *Machine) orphan(j jobState, file string, needed map[string]bool) bool {
	if !strings.HasPrefix(file, SharedDir) {
		n, ok := checkpointOf(file)
		return ok && decided(j, n) && !remembered(j, n).GetRetained()
	}
	token, checkpoint, subtask, ok := parseFile(file)
	if !ok || checkpoint != 0 && !decided(j, checkpoint) {
		return false
	}
	if checkpoint == 0 {
		st := m.bySubtask[subtask].Subtask
		if st == nil || token >= st.FencingToken && st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED {
			return false
		}
	}
	return !needed[file] && !packMayCome(j, file)
}

// OrphansOfEnded is like Orphans for a job that has ended and keeps its checkpoints. The machine no longer knows their files, so the caller
// reads the manifests and passes them in named. No file is still being written, whatever its name says.
func (m *Machine) OrphansOfEnded(jobID string, files []string, named map[string]bool) []string {
	j := m.byID[jobID]
	if j == nil || !keepsDirectory(j) {
		return nil
	}
	var out []string
	for _, f := range files {
		n, own := checkpointOf(f)
		_, _, _, upload := parseFile(f)
		switch {
		case named[f]:
		case own && !remembered(j, n).GetRetained(), upload && (own || strings.HasPrefix(f, SharedDir)):
			out = append(out, f)
		}
	}
	return out
}

// keepsDirectory reports whether a job has ended and keeps checkpoints, all with their
// manifests, and nothing of it is still to be written or deleted.
func keepsDirectory(j jobState) bool {
	return Ended(j.Status) && keepsCheckpoints(j) && !outstanding(j) && len(kept(j)) > 0
}

// kept returns the checkpoints that are retained.
func kept(j jobState) (ids []uint64) {
	for _, c := range j.History {
		if c.Retained {
			ids = append(ids, c.Id)
		}
	}
	return ids
}

// decided reports whether nothing is written for a checkpoint any more.
func decided(j jobState, id uint64) bool { return id < j.NextCheckpointId && id != j.Pending.GetId() }

// checkpointOf reads the checkpoint in whose directory a file is.
func checkpointOf(file string) (id uint64, ok bool) {
	dir, _, _ := strings.Cut(file, "/")
	id, err := strconv.ParseUint(strings.TrimPrefix(dir, "chk-"), 10, 64)
	return id, err == nil && CheckpointDir(id) == dir+"/"
}

// JobDirectory is where a job keeps its checkpoints.
type JobDirectory struct {
	JobID string
	// Directory is that of the job's specification; below it the job has <job id>.
	Directory string
	// TimeoutMs is how long a checkpoint may take: files that are younger may be of an
	// upload that goes on.
	TimeoutMs uint64
	// Kept are the checkpoints of a job that has ended; nil: the job goes on.
	Kept []uint64
}

// JobDirectories lists the directories of running jobs, and of ended jobs that keep checkpoints.
func (m *Machine) JobDirectories() []JobDirectory {
	var out []JobDirectory
	for _, j := range m.jobs {
		d := JobDirectory{JobID: j.JobId, Directory: j.Spec.Checkpoint.GetDirectory(), TimeoutMs: j.Spec.Checkpoint.GetTimeoutMs()}
		switch {
		case d.Directory == "":
		case !Ended(j.Status):
			out = append(out, d)
		case keepsDirectory(j):
			d.Kept = kept(j)
			out = append(out, d)
		}
	}
	return out
}
