package stateserver

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// This file remembers the writes that have found no space. A failed attempt frees its own files, so the next probe would succeed.

// A fullWrite is a write to a checkpoint directory that has found no space.
type fullWrite struct {
	// `completed` was the job's newest checkpoint.
	completed uint64
	cause     string
}

// writeFailed takes an error with which the state or the output of a job could not be written.
func (s *Server) writeFailed(job string, err error) {
	switch {
	case errors.Is(err, storage.ErrNoSpace):
		w := fullWrite{cause: err.Error()}
		s.node.Read(func(view *coordinator.View, _ *keyed.Store) { w.completed = view.JobRecord(job).GetLatestCompleted() })
		s.full.Store(job, w)
	case errors.Is(storage.OSKind(err), storage.ErrNoSpace):
		s.disk.guard.RanOut()
	}
}

// fullDirectories returns a problem for each job that has completed no checkpoint since its directory was full. No work moves for that,
// because all nodes share the directory.
func (s *Server) fullDirectories() (out []*holdfastv1.NodeProblem) {
	for job, value := range s.full.Range {
		w := value.(fullWrite)
		s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
			j := view.JobRecord(job.(string))
			if j == nil || coordinator.Ended(j.Status) || !coordinator.CheckpointsEnabled(j) || j.LatestCompleted != w.completed {
				s.full.CompareAndDelete(job, value)
				return
			}
			message := fmt.Sprintf("%s finds no space for the checkpoints of job %q (%s)", s.node.Name(), j.Spec.Name, w.cause)
			out = append(out, &holdfastv1.NodeProblem{
				Resource: string(storageKind), Message: failure.Cut(message, maxProblemBytes), Remedy: "free space in the checkpoint directory, or enlarge it",
			})
		})
	}
	slices.SortFunc(out, func(a, b *holdfastv1.NodeProblem) int { return strings.Compare(a.Message, b.Message) })
	return out
}
