package connect

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// View asks one node for that node's own view of the cluster. The call works without a leader.
func View(ctx context.Context, conn grpc.ClientConnInterface) (*holdfastv1.ClusterServiceDescribeResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, viewLimit)
	defer cancel()
	return holdfastv1.NewClusterServiceClient(conn).Describe(ctx, &holdfastv1.ClusterServiceDescribeRequest{})
}

// Views asks all addresses concurrently for their nodes' views. The view of a node that did not answer is nil.
func (c *Cluster) Views(ctx context.Context) []*holdfastv1.ClusterServiceDescribeResponse {
	views := make([]*holdfastv1.ClusterServiceDescribeResponse, len(c.conns))
	var wg sync.WaitGroup
	for i, conn := range c.conns {
		wg.Go(bug.Guarded(func() {
			if v, err := View(ctx, conn); err == nil {
				views[i] = v
			}
		}))
	}
	wg.Wait()
	return views
}

// BestView asks all addresses for their nodes' views, and returns the one that [Best] chooses, together with the result of
// [Cluster.Views]. It retries like [Cluster.Do] until a node answers.
func (c *Cluster) BestView(ctx context.Context) (best *holdfastv1.ClusterServiceDescribeResponse, all []*holdfastv1.ClusterServiceDescribeResponse, err error) {
	var first *holdfastv1.ClusterServiceDescribeResponse
	err = c.Do(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
		first, err = View(ctx, conn)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	all = c.Views(ctx)
	if best = Best(all); best == nil {
		best = first
	}
	return best, all, nil
}

// Best returns the view that describes the cluster best, or nil if all views are nil. The first answer will not do, because that node may
// have lost its data, have formed a cluster of its own, or be catching up. So Best prefers a member's view, then the cluster that has
// members at most of the addresses, then the cluster with most members, and then the highest applied index.
func Best(views []*holdfastv1.ClusterServiceDescribeResponse) (best *holdfastv1.ClusterServiceDescribeResponse) {
	answers, size := map[string]uint64{}, map[string]uint64{}
	for _, v := range views {
		if isMember(v) {
			answers[v.ClusterId]++
			size[v.ClusterId] = max(size[v.ClusterId], uint64(len(v.Members)))
		}
	}
	rank := func(v *holdfastv1.ClusterServiceDescribeResponse) []uint64 {
		if !isMember(v) {
			return nil
		}
		return []uint64{answers[v.ClusterId], size[v.ClusterId], v.AppliedIndex}
	}
	for _, v := range views {
		if best == nil || slices.Compare(rank(v), rank(best)) > 0 {
			best = v
		}
	}
	return best
}

// isMember reports whether a view comes from a member of a cluster.
func isMember(v *holdfastv1.ClusterServiceDescribeResponse) bool {
	return v != nil && v.Membership != holdfastv1.Membership_MEMBERSHIP_WAITING && v.Membership != holdfastv1.Membership_MEMBERSHIP_REMOVED
}
