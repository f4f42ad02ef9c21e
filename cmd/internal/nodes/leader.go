package nodes

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Leader waits for at most `limit` until a running node reports that it leads, and returns that node. It does not ask the nodes named
// in `not`.
func (c *Cluster) Leader(ctx context.Context, limit time.Duration, not ...string) (Node, error) {
	for deadline := time.Now().Add(limit); ; {
		asked := slices.DeleteFunc(c.Nodes(), func(n Node) bool { return n.Named(not) || !n.Running() })
		if len(asked) == 0 {
			return Node{}, exit.Errorf(exit.Unavailable, "there is no leader, because no node is running; `holdfast cluster start --dir %s` starts them", c.dir)
		}
		views, err := c.views(ctx, asked)
		if err != nil {
			return Node{}, err
		}
		if i := leading(views); i >= 0 {
			return asked[i], nil
		}
		if time.Now().After(deadline) {
			return Node{}, exit.Errorf(exit.Unavailable, "no node has become the leader within %s; `holdfast cluster status --dir %s` shows why", limit, c.dir)
		}
		select {
		case <-ctx.Done():
			return Node{}, ctx.Err()
		case <-time.After(servingPoll):
		}
	}
}

// `views` returns what answers at the client address of each of the given nodes, or nil where nothing does.
func (c *Cluster) views(ctx context.Context, asked []Node) ([]*holdfastv1.ClusterServiceDescribeResponse, error) {
	client, err := c.ClientTLS().Open()
	if err != nil {
		return nil, err
	}
	api, err := connect.Open(clientAddresses(asked), 0, client)
	if err != nil {
		return nil, err
	}
	defer api.Close()
	return api.Views(ctx), nil
}

// `leading` returns the index of the view whose node leads, or -1. A node that has not yet learned of a newer term does not count.
func leading(views []*holdfastv1.ClusterServiceDescribeResponse) int {
	var term uint64
	for _, v := range views {
		term = max(term, v.GetTerm())
	}
	return slices.IndexFunc(views, func(v *holdfastv1.ClusterServiceDescribeResponse) bool {
		return v.GetLeaderId() != "" && v.GetLeaderId() == v.GetNodeId() && v.GetTerm() == term
	})
}
