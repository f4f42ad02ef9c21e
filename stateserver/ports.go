package stateserver

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/reflection"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/grpccodec"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/link"
	"github.com/holdfast-io/holdfast/stateserver/output"
)

// Local is a connection to all public services of this node, within the process. Calls on it are judged like those on the port
// for clients, by the credentials of access.WithCredentials.
func (s *Server) Local() grpc.ClientConnInterface { return s.localConn }

// Access judges the callers of this node.
func (s *Server) Access() *access.Guard { return s.access }

// Memory is the budget of this node, nil if it has none.
func (s *Server) Memory() *budget.Budget { return s.cfg.Memory }

// makePorts makes the gRPC servers: for clients, for this process, and for other nodes.
func (s *Server) makePorts() (err error) {
	s.access, err = access.New(s.node, access.Config{
		Settings: s.cfg.Access, Certificates: s.cfg.ClientCertificates, CaughtUp: s.caughtUp, AwaitCaughtUp: s.awaitCaughtUp,
		ClusterVersion: s.admin.SettledVersion, Logger: s.log,
		SecretsOf: func(sink *holdfastv1.SinkSpec) []string { return output.SecretsOf(sink, s.cfg.SecretsDir) },
	})
	if err != nil {
		return err
	}
	if s.localConn, err = access.NewLocal(); err != nil {
		return err
	}
	var secured []grpc.ServerOption
	if s.cfg.Credentials != nil {
		secured = append(secured, grpc.Creds(s.cfg.Credentials))
	}
	s.public, s.local = s.newPublic(access.FromConnection, secured...), s.newPublic(access.FromLocal)
	if s.cfg.Simple != nil {
		simplev1.RegisterSimpleServiceServer(s.public, s.cfg.Simple)
	}
	s.internal = grpc.NewServer(grpc.MaxSendMsgSize(link.MaxMessageBytes), grpc.MaxRecvMsgSize(link.MaxMessageBytes),
		grpc.StaticStreamWindowSize(link.WindowBytes), grpc.StaticConnWindowSize(link.WindowBytes), grpc.WriteBufferSize(link.WriteBytes),
		grpc.ForceServerCodecV2(grpccodec.Codec{}), grpc.ChainUnaryInterceptor(s.node.ToLeader(false), s.access.Forwarded))
	s.admin.Register(s.internal)
	holdfastv1.RegisterOperatorServiceServer(s.internal, s.operators) // for what other nodes run in the simple mode
	internalv1.RegisterPeerServiceServer(s.internal, &peerService{link.PeerService{Node: s.node}, s})
	return nil
}

// newPublic makes a server for clients. It forwards to the leader what only the leader may answer.
func (s *Server) newPublic(credentials func(context.Context) access.Credentials, opts ...grpc.ServerOption) *grpc.Server {
	opts = slices.Concat(opts, s.guard(), []grpc.ServerOption{grpc.ChainUnaryInterceptor(s.membersOnly)}, s.access.Intercept(credentials))
	g := grpc.NewServer(append(opts, grpc.MaxSendMsgSize(maxSendBytes), grpc.StatsHandler(newStatsHandler(s.metrics)),
		grpc.ChainUnaryInterceptor(s.node.ToLeader(true)))...)
	s.admin.Register(g)
	s.access.Register(g)
	holdfastv1.RegisterOperatorServiceServer(g, s.operators)
	healthv1.RegisterHealthServer(g, s.health)
	reflection.Register(g)
	return g
}
