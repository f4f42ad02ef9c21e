package access

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	"github.com/holdfast-io/holdfast/stateserver/link"
)

// These headers carry credentials across a Local connection. The client port ignores them.
const (
	localToken       = "holdfast-local-token-bin"
	localCertificate = "holdfast-local-certificate-bin"
	localAddress     = "holdfast-local-address-bin"
	localIdentity    = "holdfast-local-identity-bin"
)

// localBuffer is the number of bytes that a Local connection buffers in each direction.
const localBuffer = 256 << 10

// Local is an in-process connection. Its calls are made on behalf of the caller whose credentials were passed to WithCredentials.
type Local struct {
	*grpc.ClientConn
	// Listener is the server's end.
	Listener *bufconn.Listener
}

// NewLocal creates both ends of a Local connection, which connects on first use.
func NewLocal() (*Local, error) {
	lis := bufconn.Listen(localBuffer)
	conn, err := grpc.NewClient("passthrough:///local", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) }),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(link.MaxMessageBytes)),
		grpc.WithUnaryInterceptor(func(ctx context.Context, method string, in, out any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			return call(localHeaders(ctx), method, in, out, cc, opts...)
		}),
		grpc.WithStreamInterceptor(func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			return open(localHeaders(ctx), d, cc, method, opts...)
		}))
	if err != nil {
		return nil, err
	}
	return &Local{ClientConn: conn, Listener: lis}, nil
}

// DialFor opens another connection, whose calls are made for the caller of a stream. The caller is identified once, when the stream starts, so
// a worker outlives the expiry of its token. The connection breaks when ctx ends; ctx is the stream's context or derives from it.
func (l *Local) DialFor(ctx context.Context, opts ...grpc.DialOption) (*grpc.ClientConn, error) {
	c := callerOf(ctx)
	if c == nil {
		return nil, errors.New("the request has no known caller")
	}
	dial := func(dialing context.Context, _ string) (net.Conn, error) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		conn, err := l.Listener.DialContext(dialing)
		if err != nil {
			return nil, err
		}
		return boundConn{conn, context.AfterFunc(ctx, func() { _ = conn.Close() })}, nil
	}
	return grpc.NewClient("passthrough:///local", append(opts,
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(dial), grpc.WithPerRPCCredentials(onBehalf{c}))...)
}

// AsNode returns a context with which DialFor connects for the node itself, which may run any job.
func (g *Guard) AsNode(ctx context.Context) context.Context {
	return context.WithValue(ctx, callerKey{}, &caller{guard: g, id: Identity{Name: g.node.Name(), Source: byNode}})
}

// boundConn is a connection that is closed automatically when a context ends.
type boundConn struct {
	net.Conn
	unbind func() bool
}

// Close implements net.Conn.
func (c boundConn) Close() error {
	c.unbind()
	return c.Conn.Close()
}

// onBehalf adds a caller's headers to each call. It implements credentials.PerRPCCredentials.
type onBehalf struct{ *caller }

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (o onBehalf) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	id, err := json.Marshal(o.identity())
	return map[string]string{localIdentity: string(id), localToken: o.credentials.Token, localAddress: o.credentials.Address}, err
}

// RequireTransportSecurity implements credentials.PerRPCCredentials.
func (onBehalf) RequireTransportSecurity() bool { return false }

// localHeaders replaces all headers of a call, since a gateway may have copied some from its own caller.
func localHeaders(ctx context.Context) context.Context {
	c, _ := ctx.Value(credentialsKey{}).(Credentials)
	md := metadata.Pairs(localToken, c.Token, localAddress, c.Address)
	if c.Certificate != nil {
		md.Set(localCertificate, string(c.Certificate.Raw))
	}
	return metadata.NewOutgoingContext(ctx, md)
}

// FromLocal reads the credentials of a call that came by a Local connection.
func FromLocal(ctx context.Context) Credentials {
	c := Credentials{Token: header(ctx, localToken), Address: header(ctx, localAddress)}
	if raw := header(ctx, localCertificate); raw != "" {
		c.Certificate, _ = x509.ParseCertificate([]byte(raw)) // an invalid certificate counts as none
	}
	if known := new(Identity); json.Unmarshal([]byte(header(ctx, localIdentity)), known) == nil {
		c.known = known
	}
	return c
}
