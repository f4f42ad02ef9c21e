package admin

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/version"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// replicaWait bounds the wait for the hash of one replica.
const replicaWait = 10 * time.Second

// clusterService describes and administers the nodes.
type clusterService struct {
	holdfastv1.UnimplementedClusterServiceServer
	s *Services
}

// Describe implements holdfastv1.ClusterService.
func (c *clusterService) Describe(context.Context, *holdfastv1.ClusterServiceDescribeRequest) (*holdfastv1.ClusterServiceDescribeResponse, error) {
	st := c.s.node.Stats()
	out := &holdfastv1.ClusterServiceDescribeResponse{
		ClusterId: c.s.node.ClusterID(), NodeId: c.s.node.ID(), LeaderId: c.s.node.LeaderID(), Term: st.Term,
		AppliedIndex: st.AppliedIndex, LastLogIndex: st.LastIndex, SnapshotIndex: st.SnapshotIndex,
		Limits: c.s.cfg.Limits, ServerVersion: version.Version, CommandsApplied: c.s.node.CommandsApplied(),
		ClusterVersion: c.s.node.ClusterVersion(),
		MetricsAddress: c.s.cfg.MetricsAddress,
		Membership:     holdfastv1.Membership(c.s.node.Membership()), PeerAddress: c.s.node.Address(),
	}
	for _, m := range c.s.node.Members() {
		member := c.member(m, out.LeaderId)
		member.Problems = c.s.cfg.Problems(m.ID)
		out.Members = append(out.Members, member)
	}
	return out, nil
}

func (c *clusterService) member(m raftstore.Member, leader string) *holdfastv1.Member {
	out := &holdfastv1.Member{NodeId: m.ID, Name: m.Name, PeerAddress: m.Address, Voter: m.Voter, Leader: m.ID == leader}
	var n *internalv1.Node
	c.s.node.Read(func(view *coordinator.View, _ *keyed.Store) { n = view.NodeOf(m.ID) })
	if n != nil {
		out.Name, out.ClientAddress, out.Version = n.Name, n.ClientAddress, n.Version
		out.MinClusterVersion, out.MaxClusterVersion, out.Agent = n.MinClusterVersion, n.MaxClusterVersion, n.Agent
	}
	if out.Agent {
		out.SilentMs = uint64(c.s.cfg.Silence(m.ID).Milliseconds())
	}
	return out
}

// VerifyReplicas implements holdfastv1.ClusterService.
func (c *clusterService) VerifyReplicas(ctx context.Context, _ *holdfastv1.VerifyReplicasRequest) (*holdfastv1.VerifyReplicasResponse, error) {
	ctx, cancel := link.WithReserve(ctx, proposalWait)
	defer cancel()
	_, index, e := c.s.node.Do(ctx, &internalv1.Command{Command: &internalv1.Command_MarkHash{MarkHash: &internalv1.MarkHash{}}})
	if e != nil {
		return nil, failure.Status(e)
	}
	out := &holdfastv1.VerifyReplicasResponse{Index: index, Equal: true}
	members := c.s.node.Members()
	out.Replicas = make([]*holdfastv1.ReplicaHash, len(members))
	done := make(chan struct{})
	for i, m := range members {
		go func() {
			defer func() { done <- struct{}{} }()
			out.Replicas[i] = c.replica(ctx, m, index)
		}()
	}
	for range members {
		<-done
	}
	first := ""
	for _, r := range out.Replicas {
		if !r.Reachable {
			continue
		}
		if first == "" {
			first = r.Hash
		}
		out.Equal = out.Equal && r.Hash == first
	}
	return out, nil
}

// `replica` asks one member for the hash of its state at the given log index.
func (c *clusterService) replica(ctx context.Context, m raftstore.Member, index uint64) *holdfastv1.ReplicaHash {
	ctx, cancel := context.WithTimeout(ctx, replicaWait)
	defer cancel()
	out := &holdfastv1.ReplicaHash{NodeId: m.ID, Name: c.member(m, "").Name}
	var err error
	if m.ID == c.s.node.ID() {
		out.Hash, err = c.s.node.StateHash(ctx, index)
		out.RestoredSnapshotIndex = c.s.node.RestoredIndex()
	} else {
		var r *internalv1.StateHashResponse
		if r, err = c.remoteHash(ctx, m.ID, index); err == nil {
			out.Hash, out.RestoredSnapshotIndex = r.Hash, r.RestoredSnapshotIndex
		}
	}
	if err != nil {
		out.Error = fmt.Sprintf("no answer from %s within %s: %s", m.Address, replicaWait, status.Convert(err).Message())
		return out
	}
	out.Reachable = true
	return out
}

func (c *clusterService) remoteHash(ctx context.Context, id string, index uint64) (*internalv1.StateHashResponse, error) {
	client, err := c.s.node.Peer(id)
	if err != nil {
		return nil, err
	}
	return client.StateHash(ctx, &internalv1.StateHashRequest{Index: index})
}
