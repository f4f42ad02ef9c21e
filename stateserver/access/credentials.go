package access

import (
	"context"
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
)

// Credentials holds the token and certificate that a caller presented.
type Credentials struct {
	// Token is a token from the token file, or a JWT from the OIDC issuer. It takes precedence over a certificate.
	Token string
	// Certificate is a client certificate that TLS has verified.
	Certificate *x509.Certificate
	// Address is where the call came from, for the audit log.
	Address string

	// socket is set if the caller connected through the node's Unix socket.
	socket bool
	// `known` is the caller's identity if that has already been established, either by Screen or by the stream on whose behalf this
	// node makes the call. Otherwise it is nil.
	known *Identity
}

// The sources of identities.
const (
	ByCertificate = "certificate"
	ByToken       = "token"
	ByOIDC        = "oidc"
	BySocket      = "socket"
	// byNode is the source of the identity with which a node runs SQL jobs.
	byNode = "node"
)

// SocketUser is the user name of a caller who connects through the Unix socket without credentials.
const SocketUser = "unix-socket"

// Identity describes an authenticated caller.
type Identity struct {
	Name   string
	Groups []string
	// Anonymous is set if the caller presented no credentials.
	Anonymous bool
	// Expires is when the caller's credentials expire, or zero for never.
	Expires time.Time
	// Source is one of the By constants; empty if Anonymous.
	Source string
	// Remark is an optional sentence that explains why the caller may lack a role. It is appended to refusals.
	Remark string
}

// String returns the caller's name in a form that fits into a sentence.
func (id Identity) String() string {
	if id.Anonymous {
		return "an anonymous caller"
	}
	return fmt.Sprintf("user %q", id.Name)
}

// ofCertificate returns the identity in a client certificate. As in Kubernetes, the common name is the user and the organizations
// are the groups. A workload's certificate often has only a URI or a DNS name.
func ofCertificate(c *x509.Certificate) Identity {
	id := Identity{Name: c.Subject.CommonName, Groups: c.Subject.Organization, Expires: c.NotAfter, Source: ByCertificate}
	switch {
	case id.Name != "":
	case len(c.URIs) > 0:
		id.Name = c.URIs[0].String()
	case len(c.DNSNames) > 0:
		id.Name = c.DNSNames[0]
	case len(c.EmailAddresses) > 0:
		id.Name = c.EmailAddresses[0]
	default:
		id.Name = c.Subject.String()
	}
	return id
}

type credentialsKey struct{}

// WithCredentials returns a context whose calls on a Local connection are made with the given credentials. Other connections ignore
// the credentials.
func WithCredentials(ctx context.Context, c Credentials) context.Context {
	return context.WithValue(ctx, credentialsKey{}, c)
}

// FromConnection reads the credentials of a call that arrived on the client port.
func FromConnection(ctx context.Context) (c Credentials) {
	if scheme, token, _ := strings.Cut(header(ctx, "authorization"), " "); strings.EqualFold(scheme, "bearer") {
		c.Token = token
	}
	c.known, _ = ctx.Value(screenedKey{}).(*Identity)
	p, ok := peer.FromContext(ctx)
	if !ok {
		return c
	}
	c.Address, c.socket = p.Addr.String(), p.LocalAddr != nil && p.LocalAddr.Network() == "unix"
	if c.socket {
		c.Address = "unix:" + p.LocalAddr.String()
	}
	if tls, ok := p.AuthInfo.(credentials.TLSInfo); ok && len(tls.State.VerifiedChains) > 0 {
		c.Certificate = tls.State.VerifiedChains[0][0]
	}
	return c
}

// `header` returns the first value of the named header of a call.
func header(ctx context.Context, name string) string {
	if values := metadata.ValueFromIncomingContext(ctx, name); len(values) > 0 {
		return values[0]
	}
	return ""
}
