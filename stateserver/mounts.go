package stateserver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// This file notices a file:// directory that is missing, emptied or not the one that the other nodes have. Writes to such a directory
// succeed. docs/internals/failover.md has the rules.

const (
	// lookEvery is how often a node looks at its mounts.
	lookEvery = 2 * time.Second
	// witnessWait is how long a written file waits for another node to see it. A probe waits for probeWitnessWait.
	witnessWait, probeWitnessWait = 5 * time.Second, time.Second
	// mostLandmarks limits the jobs whose files identify a directory.
	mostLandmarks = 3
)

// mountPath returns the path of a file:// directory, and "" for any other URL.
func mountPath(url string) string {
	if at, err := storage.ParseLocation(url); err == nil && at.Scheme == "file" {
		return at.Path
	}
	return ""
}

// mounts returns the file:// directories that this node needs. The value is true if a job keeps its checkpoints there, and false if only
// the configuration names the directory.
func (s *Server) mounts() map[string]bool {
	all := map[string]bool{}
	configured := []string{s.cfg.CheckpointDir}
	if !s.node.IsAgent() { // it may lead
		configured = append(configured, s.cfg.SavepointDir, s.cfg.Backup.Directory)
	}
	for _, url := range configured {
		if at, err := storage.ParseLocation(url); err == nil {
			all[at.String()] = false
		}
	}
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, j := range view.JobRecords() {
			if !coordinator.Ended(j.Status) {
				all[j.Spec.GetCheckpoint().GetDirectory()] = true
			}
		}
	})
	maps.DeleteFunc(all, func(url string, _ bool) bool { return mountPath(url) == "" })
	return all
}

// watchMounts suspects the directories that have changed, until ctx ends. It writes nothing.
func (s *Server) watchMounts(ctx context.Context) {
	// looking holds one value for each directory, unless a look at it is under way. The value describes its probes at the last look.
	looking := map[string]chan fs.FileInfo{}
	for {
		select {
		case <-time.After(lookEvery):
		case <-ctx.Done():
			return
		}
		mounts := s.mounts()
		maps.DeleteFunc(looking, func(url string, _ chan fs.FileInfo) bool {
			_, needed := mounts[url]
			return !needed
		})
		for url, hasJobs := range mounts {
			if looking[url] == nil {
				looking[url] = make(chan fs.FileInfo, 1)
				looking[url] <- nil
			}
			select {
			case before := <-looking[url]:
				go func(next chan<- fs.FileInfo) { next <- s.lookAt(ctx, url, hasJobs, before) }(looking[url])
			default: // the mount hangs
				s.probes.Suspect(url, "")
			}
		}
	}
}

// lookAt suspects a directory that is missing, or is not the one of the last look. It may hang.
func (s *Server) lookAt(ctx context.Context, url string, hasJobs bool, before fs.FileInfo) (now fs.FileInfo) {
	err := s.openRoot(ctx, url)
	if err == nil && hasJobs {
		now, err = os.Stat(filepath.Join(mountPath(url), jobfiles.ProbesDir))
	}
	if err != nil || hasJobs && (!os.SameFile(before, now) || s.findLandmark(ctx, url) != nil) {
		s.probes.Suspect(url, "")
	}
	return now
}

// openRoot returns an error unless the allowed root above a directory is there.
func (s *Server) openRoot(ctx context.Context, url string) error {
	dir, err := s.directories.Open(ctx, url)
	if err != nil {
		return err
	}
	return dir.Close()
}

// testMount probes a file:// directory. It never creates the directory, since a mount may be about to appear there.
func (s *Server) testMount(ctx context.Context, url string) error {
	if err := s.openRoot(ctx, url); err != nil || !s.mounts()[url] {
		return err
	}
	if _, err := os.Stat(mountPath(url)); err != nil {
		return err
	}
	if err := s.findLandmark(ctx, url); err != nil {
		return err
	}
	dir, err := s.directories.Get(ctx, url)
	if err != nil {
		return err
	}
	probes := storage.Sub(dir, jobfiles.ProbesDir)
	mark, err := storage.PlantMark(ctx, probes)
	if err != nil {
		return err
	}
	err = s.askWitnesses(ctx, url, jobfiles.ProbesDir+"/"+mark, probeWitnessWait)
	return errors.Join(err, probes.Delete(context.WithoutCancel(ctx), mark))
}

// landmarks returns a few files that the log says are in a directory, each from the newest checkpoint of a running job.
func (s *Server) landmarks(url string) (names []string) {
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, d := range view.JobDirectories() {
			if d.Directory != url || !view.Runs(d.JobID) || !coordinator.CheckpointsEnabled(view.JobRecord(d.JobID)) {
				continue
			}
			if files := view.NewestFiles(d.JobID); len(files) > 0 {
				names = append(names, d.DirectoryID+"/"+files[len(files)-1])
			}
			if len(names) == mostLandmarks {
				return
			}
		}
	})
	return names
}

// findLandmark returns an error if a directory has landmarks, and this node sees none of them.
func (s *Server) findLandmark(ctx context.Context, url string) error {
	dir, err := s.directories.Get(ctx, url)
	if err != nil {
		return err
	}
	for names := s.landmarks(url); len(names) > 0; {
		for _, name := range names {
			if _, err := dir.Stat(ctx, name); !errors.Is(err, storage.ErrNotFound) {
				return err
			}
		}
		s.followLeader(ctx) // a newer checkpoint may have replaced the files
		newer := s.landmarks(url)
		if slices.Equal(newer, names) {
			return errNoLandmark
		}
		names = newer
	}
	return nil
}

var errNoLandmark = errors.New("the files of the newest checkpoints are missing: the directory was emptied, or something else is mounted there")

// followLeader waits briefly until this node has applied what the leader has committed.
func (s *Server) followLeader(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, probeWitnessWait)
	defer cancel()
	if index, err := s.node.ReadIndex(ctx); err == nil {
		_ = s.node.WaitApplied(ctx, index) // after a timeout, the caller uses what this node has
	}
}

// checkShared implements [jobfiles.Directories.Shared].
func (s *Server) checkShared(ctx context.Context, url, name string) error {
	if mountPath(url) == "" {
		return nil
	}
	if err := s.askWitnesses(ctx, url, name, witnessWait); err != nil {
		return &storage.Error{Op: "write", URL: storage.JoinURL(url, name), Kind: storage.ErrUnavailable, Err: err}
	}
	return nil
}

// A `testimony` is what another voter says about a new file.
type testimony struct {
	node string
	// A voter that neither `sees` the file nor `objects` has not answered, or has a wrong directory itself.
	sees, objects bool
}

// askWitnesses returns nil as soon as another voter sees a new file. If none does, it returns an error if a voter objects, or if this node
// finds no landmark.
func (s *Server) askWitnesses(ctx context.Context, url, name string, limit time.Duration) error {
	asking, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	members, asked := s.node.Members(), 0
	testimonies := make(chan testimony, len(members))
	for _, m := range members {
		if m.Voter && m.ID != s.node.ID() {
			asked++
			go func() { testimonies <- s.askWitness(asking, m.ID, url, name) }()
		}
	}
	if asked == 0 {
		return nil
	}
	var objector string
	for range asked {
		switch t := <-testimonies; {
		case t.sees:
			return nil
		case t.objects:
			objector = max(objector, t.node)
		}
	}
	if objector != "" {
		return fmt.Errorf("%s does not see the files that this node writes there; mount the same file system at this path on every node", objector)
	}
	return s.findLandmark(ctx, url)
}

// askWitness asks a voter for a new file. A voter that lacks it objects, unless it lacks the directory's landmarks too.
func (s *Server) askWitness(ctx context.Context, node, url, name string) (t testimony) {
	client, err := s.node.Peer(node)
	if err != nil {
		return t
	}
	r, err := client.CheckDirectory(ctx, &internalv1.CheckDirectoryRequest{Url: url, Mark: name})
	if err != nil || r.Transient {
		return t
	}
	if r.Problem == "" {
		return testimony{sees: true}
	}
	landmarks := s.landmarks(url)
	return testimony{node: r.NodeName, objects: len(landmarks) == 0 || slices.ContainsFunc(landmarks, func(landmark string) bool {
		r, err := client.CheckDirectory(ctx, &internalv1.CheckDirectoryRequest{Url: url, Mark: landmark})
		return err != nil || r.Problem == ""
	})}
}
