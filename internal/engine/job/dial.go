package job

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/grpccodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func (e *Environment) dial(address string) (*grpc.ClientConn, error) {
	if e.onNode != nil {
		return e.onNode.Embedder.Dial(address)
	}
	return grpc.NewClient(address, append(DialOptions(),
		grpc.WithTransportCredentials(e.Credentials(address)),
		e.bearer.For(address),
		grpc.WithNoProxy(), // HTTPS_PROXY is for the web: few proxies let other ports through
		grpc.WithUnaryInterceptor(refuseLarge),
	)...)
}

// socketBytes is the size of gRPC's read and write buffers, and thus the most bytes that one system call transfers. With the
// default of 32 KiB, a batch of records would wake the node many times.
const socketBytes = 256 << 10

// DialOptions returns the options that every connection from the engine to a node needs.
func DialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithDisableRetry(), grpc.WithInitialWindowSize(1 << 20), grpc.WithInitialConnWindowSize(4 << 20),
		grpc.WithWriteBufferSize(socketBytes), grpc.WithReadBufferSize(socketBytes),
		experimental.WithBufferPool(grpccodec.Buffers()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.ForceCodecV2(grpccodec.Codec{})),
	}
}

// connectTimeout is how long a node may take to answer.
const connectTimeout = 5 * time.Second

// Connect returns a connection to the first member of the cluster that answers.
func (e *Environment) Connect(ctx context.Context) (*grpc.ClientConn, error) {
	if len(e.Problems) > 0 {
		return nil, errors.Join(e.Problems...)
	}
	var errs []error
	for _, address := range e.Addresses {
		conn, err := e.dial(address)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", address, err))
			continue
		}
		asked, cancel := context.WithTimeout(ctx, connectTimeout)
		view, err := holdfastv1.NewClusterServiceClient(conn).Describe(asked, &holdfastv1.ClusterServiceDescribeRequest{})
		cancel()
		if m := view.GetMembership(); m == holdfastv1.Membership_MEMBERSHIP_WAITING || m == holdfastv1.Membership_MEMBERSHIP_REMOVED {
			errs = append(errs, fmt.Errorf("%s: the node is not a member of a cluster", address), conn.Close())
			continue
		}
		if err == nil {
			return conn, nil
		}
		if f := slot.NewFatal(err); Forbidden(f.Reason) {
			_ = conn.Close() // the refusal is the error that matters
			return nil, f
		}
		errs = append(errs, fmt.Errorf("%s: %w", address, err), conn.Close())
	}
	err := fmt.Errorf("no node answers: %w", errors.Join(errs...))
	if e.guessed.where != "" {
		err = fmt.Errorf("%w; %s", err, e.guessed.advice)
	}
	return nil, err
}

// maxRequest is the size of the largest unary request that the program sends. The size equals a node's default message_bytes
// (docs/internals/protocol.md, 10), because these calls are made before a Welcome could announce a different limit.
const maxRequest = 4 << 20

// refuseLarge is a unary interceptor that refuses an oversized request as the node would. The check is needed because the node's
// transport gives no reason for refusing a request of more than twice the limit.
func refuseLarge(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	m, ok := req.(proto.Message)
	if !ok {
		return invoke(ctx, method, req, reply, cc, opts...)
	}
	if size := proto.Size(m); size > maxRequest {
		return tooLarge(fmt.Sprintf("a message %s has %d bytes, at most %d are allowed; let the program read large settings itself", m.ProtoReflect().Descriptor().Name(), size, maxRequest))
	}
	return invoke(ctx, method, req, reply, cc, opts...)
}

func tooLarge(message string) error {
	st, err := status.New(codes.ResourceExhausted, message).WithDetails(&errdetails.ErrorInfo{
		Reason: "VALUE_TOO_LARGE", Domain: "holdfast", Metadata: map[string]string{"outcome": "final"},
	})
	if err != nil {
		return status.Error(codes.ResourceExhausted, message)
	}
	return st.Err()
}
