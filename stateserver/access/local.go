package access

import (
	"context"
	"crypto/x509"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	"github.com/holdfast-io/holdfast/stateserver/link"
)

// The headers in which credentials cross a Local connection. The port for clients does not read them.
const (
	localToken       = "holdfast-local-token-bin"
	localCertificate = "holdfast-local-certificate-bin"
	localAddress     = "holdfast-local-address-bin"
)

// localBuffer is what a Local connection holds in each direction, in bytes.
const localBuffer = 256 << 10

// Local is a connection within the process. Its calls are made for the caller of WithCredentials.
type Local struct {
	*grpc.ClientConn
	// Listener is the server's end.
	Listener net.Listener
}

// NewLocal makes both ends. It connects when it is used.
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
		c.Certificate, _ = x509.ParseCertificate([]byte(raw)) // what is no certificate counts as none
	}
	return c
}
