package stateserver

import (
	"context"
	"fmt"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// DialFor opens a connection for a program in the simple mode. ctx is the context of the program's stream or derives from that
// context, and the connection breaks when ctx ends. If `address` is empty, the connection leads to this node, which authorizes each
// call with the permissions of that stream's caller.
//
// If `address` is another node's client address, the streams go to that node's peer port. That node does not check the streams'
// permissions, because this node has already admitted the streams' slot and directed the slot to a subtask's state.
func (s *Server) DialFor(ctx context.Context, address string, opts ...grpc.DialOption) (*grpc.ClientConn, error) {
	if address == "" || address == s.cfg.ClientAddress {
		return s.localConn.DialFor(ctx, append(opts, grpc.WithChainStreamInterceptor(s.shortcuts.Client))...)
	}
	id := ""
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, n := range view.Nodes() {
			if view.NodeOf(n).GetClientAddress() == address {
				id = n
			}
		}
	})
	if id == "" {
		return nil, fmt.Errorf("no node has the address %s", address)
	}
	other, err := s.node.RecordsConn(id)
	if err != nil {
		return nil, err
	}
	return s.localConn.DialFor(ctx, append(opts, grpc.WithChainStreamInterceptor(
		func(call context.Context, d *grpc.StreamDesc, _ *grpc.ClientConn, method string, _ grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			call, cancel := context.WithCancel(call)
			unbind := context.AfterFunc(ctx, cancel)
			context.AfterFunc(call, func() { unbind() })
			return other.NewStream(call, d, method, opts...)
		}))...)
}

// MayRun refuses the stream that ctx belongs to unless the caller may run the named job. It ends the stream if the caller later
// loses that permission.
func (s *Server) MayRun(ctx context.Context, job string) error {
	return failure.Status(access.Require(ctx, access.RunJobs, job))
}
