package link

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// agentTimeout is the timeout for adding or removing an agent. Such a change does not wait for the agent to catch up.
const agentTimeout = 10 * time.Second

// Join asks the member at the given peer address to add this agent to the cluster.
func (n *Node) Join(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	conn, err := n.DialMember(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	var taken atomic.Bool
	client, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if taken.Swap(true) {
				return nil, net.ErrClosed
			}
			return conn, nil
		}))
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = internalv1.NewPeerServiceClient(client).Join(ctx, &internalv1.JoinRequest{NodeId: n.ID(), Name: n.Name(), PeerAddress: n.Address()})
	if err != nil {
		return errors.New(status.Convert(err).Message())
	}
	return nil
}

// Leave asks the leader to remove this agent.
func (n *Node) Leave(ctx context.Context) error {
	r := &internalv1.RemoveAgentRequest{NodeId: n.ID()}
	_, err := n.AskLeader(ctx, internalv1.PeerService_RemoveAgent_FullMethodName, r, func(context.Context, any) (any, error) {
		return nil, failure.Status(failure.NoLeader()) // an agent never leads
	})
	return err
}
