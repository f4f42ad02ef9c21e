package access

import (
	"context"
	"crypto/x509"
	"time"
)

// Credentials is what a caller presented.
type Credentials struct {
	// Token is one of the file of tokens, or a JWT of the OIDC issuer.
	Token string
	// Certificate is a client certificate that TLS has verified.
	Certificate *x509.Certificate
	// Address is where the call came from, for the audit log.
	Address string
}

// Identity is who a caller is.
type Identity struct {
	Name   string
	Groups []string
	// Anonymous: the caller presented nothing.
	Anonymous bool
	// Expires is when what the caller presented is no longer valid; zero: never.
	Expires time.Time
}

type credentialsKey struct{}

// WithCredentials says for whom calls on a Local connection are made. No other connection looks at it.
func WithCredentials(ctx context.Context, c Credentials) context.Context {
	return context.WithValue(ctx, credentialsKey{}, c)
}
