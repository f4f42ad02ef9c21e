package coordinator

import (
	"slices"
	"strings"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// releaseUnits frees the storage of a sink's units. Inline content is dropped immediately, because manifests hold their own copy. A
// unit's file is kept while a retained checkpoint's manifest may name the file. Any checkpoint that completed after the unit was
// created may have such a manifest (rule E12). The files of a taken-over sink belong to another job, and are left alone.
func (m *Machine) releaseUnits(j jobState, s sinkState, units []*holdfastv1.OutputUnit) {
	if IsTakenOver(s) {
		return
	}
	for _, u := range units {
		for _, c := range Contents(u) {
			j.OutputInlineBytes -= uint64(len(c.GetInline()))
		}
		for _, f := range unitFiles(u) {
			s.Kept = append(s.Kept, &internalv1.KeptOutput{File: f.Path, From: u.CheckpointId, Through: j.LatestCompleted})
		}
	}
	releaseKept(j, newDeletionList(j), s)
}

// releaseOutput lists for deletion the files of published units that no retained checkpoint needs. An unpublished unit outlives its
// checkpoint (rule E12).
func releaseOutput(j jobState) {
	l := newDeletionList(j)
	for _, s := range j.Sinks {
		if len(s.Kept) > 0 {
			releaseKept(j, l, s)
		}
	}
}

func releaseKept(j jobState, l *deletionList, s sinkState) {
	s.Kept = slices.DeleteFunc(s.Kept, func(k *internalv1.KeptOutput) bool {
		if manifestMayName(j, k) {
			return false
		}
		if !j.DeleteDirectory {
			l.add(k.File)
		}
		return true
	})
}

// outputFiles adds to `needed` the files that hold a job's output, whether or not the output is published.
func outputFiles(j jobState, needed map[string]bool) {
	for _, o := range j.AckedOutputs {
		for _, x := range o.Outputs {
			needed[x.GetContent().GetFile()] = true
		}
	}
	for _, s := range j.Sinks {
		if IsTakenOver(s) {
			continue
		}
		for _, f := range unitFiles(s.Units...) {
			needed[f.Path] = true
		}
		for _, k := range s.Kept {
			needed[k.File] = true
		}
	}
}

// IsURL reports whether a path is a full URL, and not relative to the job's directory.
func IsURL(path string) bool { return strings.Contains(path, "://") }

// UnitURL returns the URL of a unit's content. The content is stored under the directory of the unit's job or savepoint, unless the
// manifest of a later job gave a full URL.
func UnitURL(base, path string) string {
	if IsURL(path) {
		return path
	}
	return strings.TrimSuffix(base, "/") + "/" + path
}

// unpublishedIn returns a job that still has to publish output from the files of a snapshot, or nil. The result may be the ended
// job that wrote the snapshot. `owner` is set for a checkpoint, which shares files with the other checkpoints of its job.
func (view *View) unpublishedIn(path, owner string) jobState {
	directory := path
	if owner != "" {
		directory = path[:max(strings.LastIndexByte(path, '/'), 0)]
	}
	for _, j := range view.jobs {
		for _, s := range j.Sinks {
			base := baseURL(j, s)
			if slices.ContainsFunc(unitFiles(s.Units...), func(f *holdfastv1.FileHandle) bool {
				return strings.HasPrefix(UnitURL(base, f.Path), directory+"/")
			}) {
				return j
			}
		}
	}
	return nil
}

// manifestMayName reports whether the manifest of a retained checkpoint may name the file of
// a published unit (rule E12).
func manifestMayName(j jobState, k *internalv1.KeptOutput) bool {
	return slices.ContainsFunc(j.History, func(c *holdfastv1.Checkpoint) bool { return c.Retained && c.Id >= k.From && c.Id <= k.Through })
}
