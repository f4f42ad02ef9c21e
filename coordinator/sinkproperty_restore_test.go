package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// sinkManifest is a snapshot as it was written: a checkpoint, which names files of its
// job's directory, or a savepoint, which has all in its own.
type sinkManifest struct {
	job       string
	n         uint64
	path      string
	savepoint bool
	gone      bool
	positions []*holdfastv1.Position
	sinks     []*holdfastv1.SinkSnapshot
}

// export writes a snapshot that a node sees as due, and proposes to record it.
func (w *sinkWorld) export(string, uint64) {
	m := w.view()
	for _, x := range m.Exports() {
		v, ok := m.SnapshotOf(x.JobID, x.CheckpointID)
		if !ok {
			w.r.Fatalf("checkpoint %d of %s is to be written and not retained", x.CheckpointID, x.JobID)
		}
		s := &sinkManifest{job: x.JobID, n: x.CheckpointID, savepoint: x.Savepoint, path: fmt.Sprintf("file:///mnt/chk/%s/chk-%d", x.JobID, x.CheckpointID)}
		if x.Savepoint {
			s.path = fmt.Sprintf("file:///mnt/sp/%d", len(w.snapshot))
		}
		for _, a := range v.Checkpoint.Acks {
			s.positions = append(s.positions, a.Positions...)
		}
		if !w.written(s, v) {
			continue // something is gone: it is not needed any more
		}
		w.snapshot = append(w.snapshot, s)
		c := exported(x.CheckpointID, x.Savepoint, s.path, nil)
		c.GetRecordExport().JobId = x.JobID
		w.frames = append(w.frames, c)
		if rapid.Bool().Draw(w.r, "record") {
			w.apply(c)
		}
	}
}

// written fills a manifest; false if a file is gone.
func (w *sinkWorld) written(s *sinkManifest, v *Snapshot) bool {
	for _, x := range v.Sinks {
		x = proto.CloneOf(x)
		for i, u := range x.Units {
			content, ok := w.read("file:///mnt/chk/"+s.job, u)
			if !ok {
				return false
			}
			if f := u.Content.GetFile(); f != nil && s.savepoint {
				f.Path = fmt.Sprintf("output-%s-%d", x.Id, i)
				w.storage[s.path+"/"+f.Path] = content
			}
		}
		s.sinks = append(s.sinks, x)
	}
	return true
}

// named returns the files that manifests of a job's retained checkpoints name, as URLs.
func (w *sinkWorld) named(job string) map[string]bool {
	out := map[string]bool{}
	for _, s := range w.snapshot {
		c := remembered(w.M.byID[s.job], s.n)
		if s.job != job || s.savepoint || !c.GetRetained() || c.ExternalPath == "" {
			continue
		}
		for _, x := range s.sinks {
			for _, u := range x.Units {
				if f := u.Content.GetFile(); f != nil {
					out[UnitURL("file:///mnt/chk/"+job, f.Path)] = true
				}
			}
		}
	}
	return out
}

// checkManifests checks that what the manifest of a retained checkpoint names is there
// (rule E12). A node that was behind may have written it, so all that anybody wrote count.
func (w *sinkWorld) checkManifests() {
	for _, job := range w.jobs {
		for url := range w.named(job) {
			if _, ok := w.storage[url]; !ok && strings.Contains(url, "/"+job+"/") {
				w.r.Fatalf("the manifest of a retained checkpoint of %s names %s, which is gone (E12)", job, url)
			}
		}
	}
}

// remove deletes by a list of deletions from any time.
func (w *sinkWorld) remove(string, uint64) {
	list := w.M.Deletions()
	if len(w.lists) > 0 && rapid.Bool().Draw(w.r, "behind") {
		list = w.lists[rapid.IntRange(0, len(w.lists)-1).Draw(w.r, "list")]
	}
	for _, d := range list {
		gone := func(url string) bool {
			file, own := strings.CutPrefix(url, d.Directory+"/"+d.JobID+"/")
			return own && (d.All || slices.Contains(d.Files, file)) || d.Restored != "" && strings.HasPrefix(url, d.Restored+"/")
		}
		maps.DeleteFunc(w.storage, func(url, _ string) bool { return gone(url) })
		for _, s := range w.snapshot {
			s.gone = s.gone || gone(s.path+"/_metadata") || d.Restored == s.path
		}
		c := deleted(&internalv1.FilesDeleted{Files: d.Files, Directory: d.All, Restored: d.Restored != ""})
		c.GetFilesDeleted().JobId = d.JobID
		w.frames = append(w.frames, c)
	}
}

func (w *sinkWorld) collect(job string, _ uint64) {
	dir := "file:///mnt/chk/" + job + "/"
	files, named := []string{}, map[string]bool{}
	for url := range w.storage {
		if f, own := strings.CutPrefix(url, dir); own {
			files = append(files, f)
		}
	}
	for url := range w.named(job) {
		named[strings.TrimPrefix(url, dir)] = true
	}
	m := w.view()
	if m.byID[job] == nil {
		return
	}
	// What is known of manifests is newer than the list.
	for _, f := range append(m.Orphans(job, files), w.M.OrphansOfEnded(job, files, named)...) {
		delete(w.storage, dir+f)
	}
}

// restore begins a job from any snapshot that is there.
func (w *sinkWorld) restore(string, uint64) {
	if len(w.snapshot) == 0 || len(w.jobs) > 3 {
		return
	}
	s := w.snapshot[rapid.IntRange(0, len(w.snapshot)-1).Draw(w.r, "snapshot")]
	for _, x := range s.sinks {
		for _, u := range x.Units {
			if _, ok := w.read(w.base(s), u); !ok {
				return // not to be read
			}
		}
	}
	if s.gone {
		return
	}
	id := fmt.Sprint("restored", len(w.jobs))
	c := Submit(w.spec(id), "", id)
	r := &internalv1.Restore{
		From: &holdfastv1.RestoreFrom{
			Path: s.path, OutputMode: holdfastv1.OutputMode(rapid.IntRange(0, 2).Draw(w.r, "mode")), ClaimMode: holdfastv1.ClaimMode(rapid.IntRange(0, 2).Draw(w.r, "claim")),
		},
		MetadataSha256: make([]byte, 32), CheckpointId: s.n, JobId: s.job, BaseUrl: w.base(s),
		Positions: []*internalv1.RestorePositions{{OperatorUid: "source", Positions: s.positions}},
	}
	if !s.savepoint {
		r.OwnerJobId = s.job
	}
	for _, x := range s.sinks {
		r.Sinks = append(r.Sinks, proto.CloneOf(x))
	}
	c.GetSubmitJob().Restore = r
	if w.Do(c).Error == nil {
		w.begun(id)
	}
}

func (w *sinkWorld) base(s *sinkManifest) string {
	if s.savepoint {
		return s.path
	}
	return "file:///mnt/chk/" + s.job
}

// bordersOf is up to where the sinks are to be finished that a job took over.
func (w *sinkWorld) bordersOf(job string) map[string]uint64 {
	out := map[string]uint64{}
	r := w.M.byID[job].Restore
	for _, s := range w.snapshot {
		if s.path != r.GetFrom().GetPath() || s.n != r.GetCheckpointId() {
			continue
		}
		for _, x := range s.sinks {
			if n := len(x.Units); n > 0 {
				out[x.Id] = x.Units[n-1].CheckpointId
			}
		}
	}
	return out
}
