package job

import (
	"context"
	"errors"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/require"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

type answersQueries struct {
	simplev1.UnimplementedQueryServiceServer
}

func (answersQueries) Query(context.Context, *simplev1.QueryRequest) (*simplev1.QueryResponse, error) {
	return &simplev1.QueryResponse{CheckpointId: 7}, nil
}

func TestQuerier_PassesOverOlderNodes(t *testing.T) {
	serve := func(service simplev1.QueryServiceServer) *grpc.ClientConn {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		server := grpc.NewServer()
		simplev1.RegisterQueryServiceServer(server, service)
		go func() { _ = server.Serve(listener) }()
		conn, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close(); server.Stop() })
		return conn
	}
	older, newer := serve(simplev1.UnimplementedQueryServiceServer{}), serve(answersQueries{})
	answer, err := (&Querier{conns: []*grpc.ClientConn{older, older, newer}}).Query(t.Context(), &simplev1.QueryRequest{})
	if answer.GetCheckpointId() != 7 {
		t.Errorf("during an upgrade: %v, %v", answer, err)
	}
	_, err = (&Querier{conns: []*grpc.ClientConn{older, older}}).Query(t.Context(), &simplev1.QueryRequest{})
	if _, refused := errors.AsType[*slot.FatalError](err); !refused {
		t.Errorf("with only older nodes: %v, want a refusal", err)
	}
}
