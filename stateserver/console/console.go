// Package console is the web console of a node: pages that the node renders from what its public services answer.
package console

import (
	"errors"
	"log/slog"
	"net/http"

	"google.golang.org/grpc"
)

// Config is what a console needs of its node.
type Config struct {
	// Conn reaches the public services of the node.
	Conn grpc.ClientConnInterface
	// NodeName is shown on every page.
	NodeName string
	// TLS says that browsers reach the console by HTTPS.
	TLS bool
	// Logger may be nil.
	Logger *slog.Logger
}

// Console is an [http.Handler]. It is safe for concurrent use.
type Console struct{ mux *http.ServeMux }

// New makes a console.
func New(cfg Config) (*Console, error) {
	if cfg.Conn == nil {
		return nil, errors.New("the console needs a connection to its node")
	}
	return &Console{mux: http.NewServeMux()}, nil
}

// ServeHTTP implements [http.Handler].
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) { c.mux.ServeHTTP(w, r) }

// Close ends the event streams of open pages.
func (c *Console) Close() {}
