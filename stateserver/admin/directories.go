package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// Directories are tested when a job is submitted, so that the submitter learns of a wrong one at once, instead of a checkpoint
// failing later.

// These are the timeouts for testing a directory and for getting another node's answer.
const (
	probeWait = 5 * time.Second
	askWait   = time.Second
)

// checkDirectories refuses directories that this node does not allow.
func (s *Services) checkDirectories(urls ...string) *holdfastv1.Error {
	for _, url := range urls {
		if url == "" {
			continue
		}
		if s.cfg.Storages == nil {
			return failure.FromStorage("the directory cannot be used", fmt.Errorf("%w: directory %s: this node has no checkpoint storage", storage.ErrRefused, url))
		}
		if _, _, err := s.cfg.Storages.Check(url); err != nil {
			return failure.FromStorage("the directory cannot be used", err)
		}
	}
	return nil
}

// tryDirectory tests the checkpoint directory of a new job. This node writes and reads a file there, and every other reachable node
// must see that file. If the storage does not respond, the job is accepted anyway, since the storage may recover before the first
// checkpoint.
func (s *Services) tryDirectory(ctx context.Context, spec *holdfastv1.JobSpec) *holdfastv1.Error {
	url := spec.Checkpoint.GetDirectory()
	if url == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	dir, err := s.cfg.Storages.Open(ctx, url)
	if err != nil {
		return s.unusable("", url, err.Error(), storage.Permanent(err))
	}
	defer dir.Close()
	probes := storage.Sub(dir, jobfiles.ProbesDir)
	if err := storage.Probe(ctx, probes); err != nil {
		return s.unusable("", url, err.Error(), storage.Permanent(err))
	}
	mark, err := storage.PlantMark(ctx, probes)
	if err != nil {
		return s.unusable("", url, err.Error(), storage.Permanent(err))
	}
	defer func() {
		clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeWait)
		defer cancel()
		err := errors.Join(probes.Delete(clean, mark), jobfiles.DeleteProbes(clean, dir, s.node.Now()))
		if err != nil {
			s.log.Warn("the file that tested a checkpoint directory could not be deleted", "path", probes.URL(), "err", err)
		}
	}()
	return s.askDirectories(ctx, url, jobfiles.ProbesDir+"/"+mark)
}

// askDirectories runs askDirectory on all other nodes concurrently.
func (s *Services) askDirectories(ctx context.Context, url, mark string) *holdfastv1.Error {
	members := s.node.Members()
	problems := make([]*holdfastv1.Error, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		if m.ID != s.node.ID() {
			wg.Go(func() { problems[i] = s.askDirectory(ctx, m.ID, url, mark) })
		}
	}
	wg.Wait()
	for _, e := range problems {
		if e != nil {
			return e
		}
	}
	return nil
}

// goesOn reports whether a live job with this name exists.
func (s *Services) goesOn(name string) (there bool) {
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		id, e := view.JobID(name)
		st, _, ok := view.JobStatusOf(id)
		there = e == nil && ok && !coordinator.Ended(st)
	})
	return there
}

// askDirectory asks another node to look for the test file that tryDirectory wrote. A node that does not answer is skipped, because
// it may be down for a long time.
func (s *Services) askDirectory(ctx context.Context, node, url, mark string) *holdfastv1.Error {
	client, err := s.node.Peer(node)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	r, err := client.CheckDirectory(ctx, &internalv1.CheckDirectoryRequest{Url: url, Mark: mark})
	switch {
	case err != nil:
		if status.Code(err) != codes.Unimplemented {
			s.log.Warn("a node did not say whether it sees a checkpoint directory", "node_id", node, "path", url, "err", err)
		}
		return nil
	case r.Problem == "":
		return nil
	}
	return s.unusable(" on node "+cmp.Or(r.NodeName, node), url, r.Problem, !r.Transient)
}

// unusable returns the error for a submission with an unusable directory.
func (s *Services) unusable(where, url, problem string, forGood bool) *holdfastv1.Error {
	if !forGood {
		s.log.Warn("a checkpoint directory does not answer"+where, "path", url, "err", problem)
		return nil
	}
	return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC,
		"the checkpoint directory cannot be used"+where+": "+problem, "field", "checkpoint.directory", "path", url)
}

// CheckDirectory tells another node whether this node can see a given file in a checkpoint directory.
func (s *Services) CheckDirectory(ctx context.Context, r *internalv1.CheckDirectoryRequest) (*internalv1.CheckDirectoryResponse, error) {
	if s.cfg.Storages == nil {
		return &internalv1.CheckDirectoryResponse{Problem: "this node has no checkpoint storage", NodeName: s.node.Name()}, nil
	}
	dir, err := s.cfg.Storages.Open(ctx, r.Url)
	if err == nil {
		defer dir.Close()
		err = storage.CheckMark(ctx, dir, r.Mark)
	}
	if err != nil {
		return &internalv1.CheckDirectoryResponse{Problem: err.Error(), Transient: !storage.Permanent(err), NodeName: s.node.Name()}, nil
	}
	return &internalv1.CheckDirectoryResponse{}, nil
}
