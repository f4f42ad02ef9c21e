package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// RecoverCluster implements holdfastv1.ClusterService. See "Recovery from a lost majority" in raftstore/DESIGN.md.
func (c *clusterService) RecoverCluster(ctx context.Context, r *holdfastv1.RecoverClusterRequest) (*holdfastv1.RecoverClusterResponse, error) {
	node := c.s.node
	s, err := node.Survival(ctx)
	if err != nil {
		return nil, recoveryError(err, node.ID())
	}
	// A node that has restarted without a leader has not applied the rules in its log.
	if e := access.RequireAdministrator(ctx, s.State.Rules()); e != nil {
		return nil, failure.Status(e)
	}
	out := &holdfastv1.RecoverClusterResponse{
		ClusterId: node.ClusterID(), Survivor: c.memberOf(node.ID()), LastLogTerm: s.Term, LastLogIndex: s.Index,
		Lost: describeVoters(s.Lost, s.State.View), Answering: describeVoters(s.Answering, s.State.View),
		Confirmation: fmt.Sprintf("%s/%d/%d", node.ID(), s.Term, s.Index),
	}
	if r.Confirmation != "" && r.Confirmation != out.Confirmation {
		return nil, failure.Status(refuse(holdfastv1.ErrorReason_ERROR_REASON_QUORUM_AT_RISK, node.ID(),
			"nothing was recovered: the confirmation is for another node, or the log has changed since; look again at what would be lost"))
	}
	jobs, err := c.recoveredJobs(ctx, s)
	if err != nil {
		return nil, err
	}
	if r.Confirmation == "" {
		out.Jobs = jobs
		return out, nil
	}
	if err := node.BeginRecovery(ctx, c.upToDate(s.State.View, jobs)...); err != nil {
		return nil, recoveryError(err, node.ID())
	}
	out.Begun = true
	return out, nil
}

// upToDate returns the ids of the jobs whose directory was searched, and has no checkpoint that the survivor does not know.
func (c *clusterService) upToDate(view *coordinator.View, jobs []*holdfastv1.RecoveredJob) (ids []string) {
	searched := map[string]bool{}
	for _, d := range view.JobDirectories() {
		searched[d.JobID] = c.s.cfg.Storages != nil
	}
	for _, j := range jobs {
		if searched[j.JobId] && j.NewerCheckpoint == "" && j.StorageError == "" {
			ids = append(ids, j.JobId)
		}
	}
	return ids
}

func recoveryError(err error, node string) error {
	switch {
	case errors.Is(err, raftstore.ErrHasMajority):
		return failure.Status(refuse(holdfastv1.ErrorReason_ERROR_REASON_QUORUM_AT_RISK, node,
			"nothing was recovered: "+plain(err)+"; to replace a lost node, use `holdfast cluster remove` and `holdfast cluster add`"))
	case errors.Is(err, raftstore.ErrNotMember):
		return failure.Status(refuse(holdfastv1.ErrorReason_ERROR_REASON_NOT_A_MEMBER, node, "only a voter can recover its cluster: "+plain(err)))
	}
	return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INTERNAL, "nothing was recovered: "+plain(err)+"; try another survivor, or restore a backup"))
}

func describeVoters(voters []raftstore.Member, view *coordinator.View) (out []*holdfastv1.Member) {
	for _, m := range voters {
		described := &holdfastv1.Member{NodeId: m.ID, Name: m.Name, PeerAddress: m.Address, Voter: true}
		if n := view.NodeOf(m.ID); n != nil {
			described.Name, described.ClientAddress = n.Name, n.ClientAddress
		}
		out = append(out, described)
	}
	return out
}

// recoveredJobs says how each job would continue. It fails if the checkpoints of a job advance. It changes s.State.
func (c *clusterService) recoveredJobs(ctx context.Context, s raftstore.Survival) (jobs []*holdfastv1.RecoveredJob, _ error) {
	gaps := map[string]time.Duration{}
	for _, j := range s.State.JobRecords() {
		gaps[j.JobId] = longestGap(j)
	}
	s.State.Refound(s.Index + 1)
	directories := map[string]coordinator.JobDirectory{}
	for _, d := range s.State.JobDirectories() {
		directories[d.JobID] = d
	}
	looks, looking := errgroup.WithContext(ctx)
	for _, summary := range s.State.Summaries() {
		if coordinator.Ended(summary.Status) {
			continue
		}
		j := s.State.JobRecord(summary.JobId)
		job := &holdfastv1.RecoveredJob{
			JobId: j.JobId, Name: summary.Name, CheckpointId: j.LatestCompleted,
			StateLost: j.Reason.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST,
		}
		for _, k := range j.History {
			if k.Id == j.LatestCompleted {
				job.CheckpointMs = k.TriggeredMs
			}
		}
		jobs = append(jobs, job)
		if d, ok := directories[j.JobId]; ok && c.s.cfg.Storages != nil {
			looks.Go(func() error { return c.watchCheckpoints(looking, d, job, gaps[j.JobId]) })
		}
	}
	if err := looks.Wait(); err != nil {
		return nil, err
	}
	return jobs, status.FromContextError(ctx.Err()).Err()
}
