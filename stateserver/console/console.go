// Package console implements a node's web console. The node renders the console's pages from the responses of the node's public
// services. See DESIGN.md.
package console

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"

	"google.golang.org/grpc"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
)

// Guard identifies and authorizes callers. [access.Guard] implements it.
type Guard interface {
	// Identify authenticates the credentials c. The error has the code Unauthenticated if the credentials are not valid.
	Identify(ctx context.Context, c access.Credentials) (access.Identity, error)
	// Allows decides which buttons are shown. The services authorize the actions themselves.
	Allows(id access.Identity, role access.Role, job string) bool
	// OIDC returns the issuer at which people can sign in, if there is one.
	OIDC() (access.OIDC, bool)
}

// Config holds the settings and dependencies of a console.
type Config struct {
	// Conn is a connection to the node's public services. Its calls use the credentials from [access.WithCredentials].
	Conn grpc.ClientConnInterface
	// Guard is the guard of the same node.
	Guard Guard
	// NodeName is shown on every page.
	NodeName string
	// TLS is set if browsers reach the console over HTTPS.
	TLS bool
	// Logger may be nil.
	Logger *slog.Logger
}

// Console is an [http.Handler]. It is safe for concurrent use.
type Console struct {
	cfg     Config
	jobs    holdfastv1.JobServiceClient
	state   holdfastv1.StateServiceClient
	cluster holdfastv1.ClusterServiceClient
	handler http.Handler

	sessions *sessions
	probes   probes
	streams  atomic.Int32
	// `comparing` is a semaphore that a comparison holds while it has two states in memory.
	comparing chan struct{}

	open  context.Context
	close context.CancelFunc
}

// contentPolicy allows the console's own script and style sheet, and nothing inline.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// New makes a console.
func New(cfg Config) (*Console, error) {
	if cfg.Conn == nil || cfg.Guard == nil {
		return nil, errors.New("the console needs a connection to its node, and an access guard")
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	c := &Console{
		cfg: cfg, sessions: newSessions(), comparing: make(chan struct{}, 1),
		jobs: holdfastv1.NewJobServiceClient(cfg.Conn), state: holdfastv1.NewStateServiceClient(cfg.Conn), cluster: holdfastv1.NewClusterServiceClient(cfg.Conn),
	}
	c.open, c.close = context.WithCancel(context.Background())
	origins := http.NewCrossOriginProtection()
	origins.SetDenyHandler(c.public(func(*visit) (*page, error) {
		return nil, refusal(http.StatusForbidden, "This request came from another site. Nothing was done.")
	}))
	c.handler = origins.Handler(c.routes())
	return c, nil
}

func (c *Console) routes() *http.ServeMux {
	mux := http.NewServeMux()
	for path, load := range map[string]loader{
		"/{$}":                                  overviewPage,
		"/nodes":                                nodesPage,
		"/jobs/{job}":                           ofJob("", jobPage),
		"/jobs/{job}/operators/{uid}":           ofJob("", operatorPage),
		"/jobs/{job}/views/{name}":              ofJob("", viewPage),
		"/jobs/{job}/checkpoints":               ofCheckpoints("", checkpointsPage),
		"/jobs/{job}/checkpoints/history":       ofCheckpoints("history", historyPage),
		"/jobs/{job}/checkpoints/summary":       ofCheckpoints("summary", summaryPage),
		"/jobs/{job}/checkpoints/configuration": ofCheckpoints("configuration", checkpointConfigurationPage),
		"/jobs/{job}/checkpoints/{id}":          ofJob("checkpoints", checkpointPage),
		"/jobs/{job}/exceptions":                ofJob("exceptions", exceptionsPage),
		"/jobs/{job}/metrics":                   ofJob("metrics", metricsPage),
		"/jobs/{job}/records":                   ofJob("records", recordsPage),
		"/jobs/{job}/logs":                      ofJob("logs", logsPage),
		"/jobs/{job}/sinks":                     ofJob("sinks", sinksPage),
		"/jobs/{job}/state":                     ofState("", statePage),
		"/jobs/{job}/state/diff":                ofState("diff", diffPage),
		"/jobs/{job}/state/export":              ofState("", exportState),
		"/jobs/{job}/configuration":             ofJob("configuration", configurationPage),
		"/jobs/{job}/operation":                 ofJob("checkpoints", operationPage),
		"/jobs/{job}/actions/{action}":          ofJob(noTab, actionPage),
	} {
		mux.Handle("GET "+path, c.signedIn(load))
	}
	mux.Handle("POST /jobs/{job}/actions/{action}", c.signedIn(ofJob(noTab, act)))
	mux.Handle("GET /sign-in", c.public(signInPage))
	mux.Handle("POST /sign-in", c.public(signInWithToken))
	mux.Handle("GET /sign-in/oidc", c.public(beginOIDC))
	mux.Handle("GET "+callbackPath, c.public(finishOIDC))
	mux.Handle("POST /sign-out", c.public(signOut))
	mux.HandleFunc("GET /assets/{name}", serveAsset)
	mux.Handle("/", c.public(func(*visit) (*page, error) {
		return nil, refusal(http.StatusNotFound, "The console has no such page.")
	}))
	return mux
}

// ServeHTTP implements [http.Handler].
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	c.handler.ServeHTTP(w, r)
}

// Close ends the event streams of open pages.
func (c *Console) Close() { c.close() }
