package stateserver

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// atAnyVersion lists the calls that a node answers below coordinator.ServedVersion: those that repair the membership, and those that
// need no leader.
var atAnyVersion = []string{
	holdfastv1.ClusterService_Describe_FullMethodName,
	holdfastv1.ClusterService_AddNode_FullMethodName,
	holdfastv1.ClusterService_RemoveNode_FullMethodName,
	holdfastv1.ClusterService_TransferLeadership_FullMethodName,
	holdfastv1.ClusterService_SaveSnapshot_FullMethodName,
	holdfastv1.ClusterService_RecoverCluster_FullMethodName,
	holdfastv1.AccessService_WhoAmI_FullMethodName,
	holdfastv1.JobService_ReportProcessExit_FullMethodName,
	holdfastv1.StateService_DescribeSnapshot_FullMethodName,
	holdfastv1.StateService_ReadSnapshot_FullMethodName,
	holdfastv1.StateService_VerifySnapshot_FullMethodName,
	holdfastv1.StateService_WriteSnapshot_FullMethodName,
}

// servedOnly returns the server options that refuse clients below coordinator.ServedVersion. They must follow those that identify the
// caller, because the refusal names nodes.
func (s *Server) servedOnly() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ChainUnaryInterceptor(func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
			if e := s.checkServed(ctx, info.FullMethod); e != nil {
				return nil, failure.Status(e)
			}
			return handler(ctx, request)
		}),
		grpc.ChainStreamInterceptor(func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
			if server == nil { // an unknown method is answered with an error anyway
				return handler(server, stream)
			}
			if e := s.checkServed(stream.Context(), info.FullMethod); e != nil {
				return failure.Status(e)
			}
			return handler(server, stream)
		}),
	}
}

// checkServed waits briefly for the cluster to reach coordinator.ServedVersion, and returns an error if it does not.
func (s *Server) checkServed(ctx context.Context, method string) *holdfastv1.Error {
	if s.isServed() || access.IsOpen(method) || slices.Contains(atAnyVersion, method) {
		return nil
	}
	if e := s.node.NotMember(); e != nil {
		return e
	}
	if access.IsWorker(method) { // a worker is better off with another node
		if e := s.awaitCaughtUp(ctx); e != nil {
			return e
		}
	}
	_, e := s.admin.SettledVersion(ctx)
	return e
}

func (s *Server) isServed() bool { return s.node.ClusterVersion() >= coordinator.ServedVersion }

// unserved returns why the cluster serves nobody, or nil if it does, or if this node has not caught up and so cannot tell.
func (s *Server) unserved() *holdfastv1.Error {
	select {
	case <-s.caughtUp:
		return s.admin.Unserved()
	default:
		return nil
	}
}

// watchVersion closes s.served once the cluster is at coordinator.ServedVersion. Until then, it logs what the cluster waits for.
func (s *Server) watchVersion(ctx context.Context) {
	const lookEvery, warnEvery = 10 * time.Millisecond, 10 * time.Second
	for warned := time.Now(); !s.isServed() && ctx.Err() == nil; pause(ctx, lookEvery) {
		if time.Since(warned) < warnEvery {
			continue
		}
		warned = time.Now()
		if e := s.unserved(); e != nil {
			s.log.Warn("this node serves no client", "why", e.Message)
		}
	}
	if ctx.Err() == nil {
		close(s.served)
	}
}

// goOnceServed runs f in a goroutine once the cluster is at coordinator.ServedVersion.
func (s *Server) goOnceServed(f func()) {
	s.node.Go(func() {
		select {
		case <-s.served:
			f()
		case <-s.ctx.Done():
		}
	})
}
