package admin

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// withDirectory returns the submitted specification with this node's checkpoint directory filled in, if the program has not set
// one.
func (s *Services) withDirectory(submitted *holdfastv1.JobSpec) *holdfastv1.JobSpec {
	if s.cfg.CheckpointDir == "" || !jobspec.TakesDirectory(submitted) {
		return submitted
	}
	if e := s.checkDirectories(s.cfg.CheckpointDir); e != nil {
		s.log.Warn("jobs do not get the node's execution.checkpointing.dir", "err", e.Message)
		return submitted
	}
	spec := proto.CloneOf(submitted)
	spec.Checkpoint.Directory = s.cfg.CheckpointDir
	return spec
}

// chooseBackend fills in the backend and the key groups if the program has not set them.
func (j *jobService) chooseBackend(ctx context.Context, spec *holdfastv1.JobSpec, r *holdfastv1.SubmitRequest) error {
	// A lagging node would miss the job's settings, and would treat a process that only reconnects as a new version.
	if _, err := j.ofLeader(ctx, spec.Name); err == nil {
		ctx, cancel := link.WithReserve(ctx, proposalWait)
		defer cancel()
		if e := j.s.catchUp(ctx); e != nil {
			return failure.Status(e)
		}
	} else if status.Code(err) != codes.NotFound {
		return err
	}
	j.s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		lacks := slices.ContainsFunc(view.SortedNodes(), func(n *internalv1.Node) bool { return !slices.Contains(n.StateBackends, coordinator.RocksDBBackend) })
		jobspec.ChooseBackend(spec, r.Spec, predecessor(view, r, &internalv1.Restore{From: r.Restore}), !lacks)
	})
	return nil
}

// `predecessor` returns the specification of the previous job with the submitted name, if a new job would inherit that job's state.
// Otherwise it returns nil.
func predecessor(view *coordinator.View, r *holdfastv1.SubmitRequest, restore *internalv1.Restore) *holdfastv1.JobSpec {
	id, unknown := view.JobID(r.Spec.Name)
	if unknown != nil || r.Fresh {
		return nil
	}
	d := view.Describe(id)
	if coordinator.Ended(d.GetSummary().GetStatus()) &&
		view.WouldContinue(&internalv1.SubmitJob{Spec: r.Spec, SubmissionId: r.SubmissionId, Release: r.Release, Restore: restore}) == "" {
		return nil
	}
	return d.GetSpec()
}

// continuedJob returns the specification of the job whose state a submission continues, or nil. `restored` describes the snapshot that
// the submission names.
func continuedJob(view *coordinator.View, spec *holdfastv1.JobSpec, r *holdfastv1.SubmitRequest, restore *internalv1.Restore, restored *holdfastv1.JobSpec) *holdfastv1.JobSpec {
	if last := predecessor(view, r, restore); last != nil {
		return last
	}
	// A version that the job already knows keeps the state, although the program's environment still asks for a fresh start.
	if id, unknown := view.JobID(spec.Name); unknown == nil {
		if d := view.Describe(id); knownVersion(view, spec, r, d) != nil {
			return d.Spec
		}
	}
	return restored
}

// joins reports whether a submission comes from a process of a version that its job already has.
func joins(view *coordinator.View, spec *holdfastv1.JobSpec, r *holdfastv1.SubmitRequest) bool {
	id, unknown := view.JobID(spec.Name)
	return r.StandsBy || unknown == nil && knownVersion(view, spec, r, view.Describe(id)) != nil
}

// knownVersion finds the job's newest generation that runs the submitted program, and returns spec with that generation's defaults.
// It returns nil if there is no such generation. This lets a process join its job even after an upgrade or a configuration change
// has altered the defaults.
func knownVersion(view *coordinator.View, spec *holdfastv1.JobSpec, r *holdfastv1.SubmitRequest, last *holdfastv1.JobDescription) *holdfastv1.JobSpec {
	ids := []string{last.Summary.JobId}
	if !coordinator.Ended(last.Summary.Status) {
		for _, g := range last.Generations {
			ids = append(ids, g.JobId)
		}
	} else if r.SubmissionId == "" || r.SubmissionId != last.Summary.SubmissionId {
		return nil // only a process from the job's own run may join a job that has ended
	}
	for _, id := range slices.Backward(ids) {
		d := view.Describe(id)
		release := d.GetSummary().GetRelease()
		if d == nil || release != r.Release && release != "" && r.Release != "" {
			continue
		}
		kept := jobspec.WithDefaultsOf(spec, r, d.Spec)
		if coordinator.SameShape(kept, d.Spec) {
			return kept
		}
	}
	return nil
}
