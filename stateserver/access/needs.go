package access

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/shell"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access/rules"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// RequireSink refuses the RPC unless the named job may use every secret and location that the sink refers to.
func RequireSink(ctx context.Context, job string, sink *holdfastv1.SinkSpec) *holdfastv1.Error {
	if c := callerOf(ctx); c != nil {
		return RequireNeeds(ctx, job, c.guard.cfg.NeedsOf(sink))
	}
	return nil
}

// requireSlot is like RequireSink, for a source whose replication slot the leader watches.
func requireSlot(ctx context.Context, job string, source *holdfastv1.SourceSpec) *holdfastv1.Error {
	if c := callerOf(ctx); c != nil && c.guard.cfg.NeedsOfSlot != nil {
		return RequireNeeds(ctx, job, c.guard.cfg.NeedsOfSlot(source))
	}
	return nil
}

// RequireNeeds refuses the RPC unless the named job may use the given secrets and locations.
func RequireNeeds(ctx context.Context, job string, needs connector.Needs) *holdfastv1.Error {
	if c := callerOf(ctx); c != nil {
		return c.guard.forbidden(c.guard.rules(), job, needs)
	}
	return nil
}

func (g *Guard) forbidden(r *holdfastv1.Rules, job string, needs connector.Needs) *holdfastv1.Error {
	if !g.restricts(r) {
		return nil
	}
	for _, secret := range needs.Secrets {
		if !rules.MayUse(r.GetSecrets(), job, secret) {
			secret, job := failure.Cut(secret, failure.MaxShownBytes), failure.Cut(job, failure.MaxShownBytes)
			return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_PERMISSION_DENIED,
				fmt.Sprintf("job %q may not use the secret %q; an administrator allows it with `holdfast rules grant --secret %s --jobs %s`", job, secret, shell.Word(secret), shell.Word(job)),
				"secret", secret, "job", job)
		}
	}
	for _, p := range needs.Places {
		if !rules.MayAccess(r.GetPlaces(), job, p.URL, p.Write) {
			url, job, verb := failure.Cut(p.URL, rules.MaxNameBytes), failure.Cut(job, failure.MaxShownBytes), rules.Verb(p.Write)
			return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_PERMISSION_DENIED,
				fmt.Sprintf("job %q may not %s %s; an administrator allows it with `holdfast rules grant --%s %s --jobs %s`", job, verb, url, verb, shell.Word(grantFor(url, p.Write)), shell.Word(job)),
				"place", url, "job", job)
		}
	}
	return nil
}

// grantFor returns the place to grant for a URL. The path of a source ends in a slash even if it names a file.
func grantFor(url string, write bool) string {
	if write {
		return url
	}
	return strings.TrimSuffix(url, "/")
}
