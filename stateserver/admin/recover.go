package admin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// searchLimit is how long the directories of jobs are searched for newer checkpoints.
const searchLimit = 20 * time.Second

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
	switch r.Confirmation {
	case "":
		out.Jobs = c.recoveredJobs(ctx, s)
		return out, nil
	case out.Confirmation:
	default:
		return nil, failure.Status(refuse(holdfastv1.ErrorReason_ERROR_REASON_QUORUM_AT_RISK, node.ID(),
			"nothing was recovered: the confirmation is for another node, or the log has changed since; look again at what would be lost"))
	}
	if err := node.BeginRecovery(ctx); err != nil {
		return nil, recoveryError(err, node.ID())
	}
	out.Begun = true
	return out, nil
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

// recoveredJobs says how each job would continue. It changes s.State.
func (c *clusterService) recoveredJobs(ctx context.Context, s raftstore.Survival) (jobs []*holdfastv1.RecoveredJob) {
	ctx, cancel := context.WithTimeout(ctx, searchLimit)
	defer cancel()
	s.State.Refound(s.Index + 1)
	directories := map[string]coordinator.JobDirectory{}
	for _, d := range s.State.JobDirectories() {
		directories[d.JobID] = d
	}
	var wg sync.WaitGroup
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
			wg.Go(func() {
				var err error
				if job.NewerCheckpoint, err = c.newerCheckpoint(ctx, d, job.CheckpointId); err != nil {
					job.StorageError = strings.ToValidUTF8(err.Error(), "?")
				}
			})
		}
	}
	wg.Wait()
	return jobs
}

// newerCheckpoint returns the URL of the newest complete checkpoint in a job's directory if its id is above `known`, and otherwise "".
func (c *clusterService) newerCheckpoint(ctx context.Context, d coordinator.JobDirectory, known uint64) (url string, err error) {
	dir, err := c.s.cfg.Storages.Open(ctx, storage.JoinURL(d.Directory, d.DirectoryID))
	if err != nil {
		return "", err
	}
	defer dir.Close()
	for file, err := range dir.List(ctx, "") {
		if err != nil {
			return "", err
		}
		name, isManifest := strings.CutSuffix(file.Name, "/"+storage.MetadataName)
		id, err := strconv.ParseUint(strings.TrimPrefix(name, "chk-"), 10, 64)
		if isManifest && err == nil && id > known {
			known, url = id, storage.JoinURL(dir.URL(), name)
		}
	}
	return url, nil
}
