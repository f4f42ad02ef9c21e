package access

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/config"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access/rules"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// Config holds the settings of a Guard.
type Config struct {
	// Settings holds the access.* configuration keys.
	Settings config.Access
	// Certificates is set if the client port has CAs for client certificates.
	Certificates bool
	// CaughtUp is closed once this node has caught up with a leader for the first time since starting. AwaitCaughtUp waits for
	// CaughtUp, with the same timeout as a worker's stream, and returns an error if it times out.
	CaughtUp      <-chan struct{}
	AwaitCaughtUp func(ctx context.Context) *holdfastv1.Error
	// NeedsOf returns the secrets and locations that a node would use to publish a sink.
	NeedsOf func(*holdfastv1.SinkSpec) connector.Needs
	// NeedsOfSlot returns those that the leader would use for the replication slot of a source. It may be nil.
	NeedsOfSlot func(*holdfastv1.SourceSpec) connector.Needs
	Logger      *slog.Logger
}

// Guard authenticates and authorizes the calls to one node. It is safe for concurrent use.
type Guard struct {
	cfg  Config
	node *link.Node
	// administrators holds the grants from this node's configuration.
	administrators []*holdfastv1.Grant
	// `tokens` is nil if the node has no token file, and `issuer` is nil if it has no OIDC issuer.
	tokens *tokenFile
	issuer *issuer
	audit  *auditLog
	open   openStreams
}

// New creates a Guard and reads the files that the settings name. Its errors name the configuration key at fault.
func New(node *link.Node, cfg Config) (g *Guard, err error) {
	g = &Guard{cfg: cfg, node: node}
	if g.administrators, err = rules.Administrators(cfg.Settings.Administrators); err != nil {
		return nil, fmt.Errorf("access.administrators: %w", err)
	}
	if g.tokens, err = openTokenFile(cfg.Settings.TokensFile, cfg.Logger); err != nil {
		return nil, err
	}
	if g.issuer, err = newIssuer(cfg.Settings.OIDC); err != nil {
		return nil, err
	}
	if g.audit, err = openAuditLog(cfg.Settings.AuditFile, cfg.Logger); err != nil {
		return nil, err
	}
	return g, nil
}

// OIDC returns the issuer that this node trusts, if there is one.
func (g *Guard) OIDC() (OIDC, bool) {
	if g.issuer == nil {
		return OIDC{}, false
	}
	c := g.issuer.cfg
	return OIDC{Issuer: c.Issuer, ClientID: c.ClientID, ClientSecret: c.ClientSecret, Scopes: words(c.Scopes), Client: g.issuer.client}, true
}

// Identify authenticates the credentials c. The error has a message for the caller and the code Unauthenticated, or Unavailable if the OIDC
// issuer is needed and does not answer.
func (g *Guard) Identify(ctx context.Context, c Credentials) (Identity, error) {
	id, e := g.identify(ctx, c)
	return id, failure.Status(e)
}

// takesTokens reports whether this node can authenticate tokens. If it cannot, the node ignores tokens, as older releases do.
func (g *Guard) takesTokens() bool { return g.tokens != nil || g.issuer != nil }

func (g *Guard) identify(ctx context.Context, c Credentials) (Identity, *holdfastv1.Error) {
	switch token := strings.TrimSpace(c.Token); {
	case c.known != nil:
		return *c.known, nil
	case token != "" && g.takesTokens():
		return g.ofToken(ctx, token)
	case c.Certificate != nil:
		return ofCertificate(c.Certificate), nil
	case c.socket:
		return Identity{Name: SocketUser, Source: BySocket}, nil
	case !g.cfg.Certificates && !g.takesTokens() && !g.restricts(g.rules()):
		return Identity{Name: "anonymous", Anonymous: true}, nil
	}
	return Identity{}, g.nobody()
}

// The method `nobody` returns the error for a caller without any credentials that this node accepts.
func (g *Guard) nobody() *holdfastv1.Error {
	const certificate, token = "a client certificate (HOLDFAST_TLS_CERT_FILE)", "a token (HOLDFAST_TOKEN or HOLDFAST_TOKEN_FILE)"
	switch {
	case g.cfg.Certificates && g.takesTokens():
		return unauthenticated("this cluster must know who calls: present %s or %s", certificate, token)
	case g.cfg.Certificates:
		return unauthenticated("this cluster must know who calls: present %s; this node has no tokens (access.tokens.file)", certificate)
	case g.takesTokens():
		return unauthenticated("this cluster must know who calls: present %s", token)
	}
	return unauthenticated("this cluster must know who calls, but this node cannot authenticate anybody: set tls.client.ca-file, access.tokens.file or access.oidc.issuer")
}

func (g *Guard) ofToken(ctx context.Context, token string) (Identity, *holdfastv1.Error) {
	e, known := g.tokens.find(token)
	switch {
	case known && !e.Expires.IsZero() && time.Now().After(e.Expires):
		return Identity{}, hasExpired(e.Expires)
	case known:
		return Identity{Name: e.Name, Groups: e.Groups, Expires: e.Expires, Source: ByToken}, nil
	case g.issuer != nil && strings.Count(token, ".") == 2:
		return g.issuer.identify(ctx, token)
	}
	return Identity{}, unauthenticated("node %s does not know this token: it is mistyped or revoked, or belongs to another cluster", g.node.Name())
}

func unauthenticated(format string, args ...any) *holdfastv1.Error {
	return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_UNAUTHENTICATED, fmt.Sprintf(format, args...))
}

func hasExpired(at time.Time) *holdfastv1.Error {
	return unauthenticated("the token expired at %s; get a new one", at.UTC().Format(time.RFC3339))
}

// Allows reports whether id has the given role for the named job, according to the rules that this node has applied. With an empty
// name, a role for any job will do.
func (g *Guard) Allows(id Identity, role Role, job string) bool {
	own := g.grantsOf(id)
	return job == "" && rules.GiveSome(own, role) || rules.Give(own, role, job)
}

// rules returns the rules that this node has applied.
func (g *Guard) rules() (r *holdfastv1.Rules) {
	g.node.Read(func(view *coordinator.View, _ *keyed.Store) { r = view.Rules() })
	return r
}

// restricts reports whether callers are limited to what is granted to them.
func (g *Guard) restricts(r *holdfastv1.Rules) bool {
	return !rules.Empty(r) || len(g.administrators) > 0
}

// The variable `everything` is the grant that every caller has while there are no rules.
var everything = []*holdfastv1.Grant{{User: rules.Any, Role: Administer, Jobs: rules.Any}}

// grantsOf returns the grants that currently apply to a caller.
func (g *Guard) grantsOf(id Identity) []*holdfastv1.Grant {
	r := g.rules()
	if !g.restricts(r) {
		return everything
	}
	return g.grantsBy(r, id)
}

// grantsBy returns a caller's grants under the given rules and this node's configuration.
func (g *Guard) grantsBy(r *holdfastv1.Rules, id Identity) []*holdfastv1.Grant {
	if id.Anonymous {
		return nil
	}
	if id.Source == byNode {
		return everything
	}
	return append(rules.Of(g.administrators, id.Name, id.Groups), rules.Of(r.GetGrants(), id.Name, id.Groups)...)
}

// catchUp waits until this node has applied all committed log entries.
func (g *Guard) catchUp(ctx context.Context) *holdfastv1.Error {
	index, err := g.node.ReadIndex(ctx)
	if err != nil || g.node.WaitApplied(ctx, index) != nil {
		return failure.NoLeader()
	}
	return nil
}
