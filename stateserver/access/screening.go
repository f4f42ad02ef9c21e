package access

import (
	"context"
	"strings"

	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// screenedKey is the context key for the *Identity that Screen has found.
type screenedKey struct{}

// Screen identifies the caller of a call on the client port from the headers alone, before any message is read. The interceptors
// find the identity in the returned context.
func (g *Guard) Screen(ctx context.Context, method string) (context.Context, error) {
	credentials := FromConnection(ctx)
	id, err := g.Identify(ctx, credentials)
	if err != nil {
		g.cfg.Logger.Debug("a caller is not known", "method", failure.Cut(method, failure.MaxShownBytes), "remote", credentials.Address, "err", err)
		return ctx, err
	}
	return context.WithValue(ctx, screenedKey{}, &id), nil
}

// IsOpen reports whether anybody may call the given method. Health probes have no credentials, and reflection shows only the
// published protos.
func IsOpen(method string) bool {
	return strings.HasPrefix(method, "/grpc.health.") || strings.HasPrefix(method, "/grpc.reflection.")
}
