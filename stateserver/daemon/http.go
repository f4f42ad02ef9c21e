package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/holdfast-io/holdfast/stateserver"
)

// Bounds of the HTTP port. A profile may take half a minute.
const (
	httpHeaderTimeout = 5 * time.Second
	httpWriteTimeout  = 2 * time.Minute
	scrapeTimeout     = 10 * time.Second
	maxScrapes        = 8
	// httpBodyBytes limits request bodies. Only /debug/pprof/symbol reads one.
	httpBodyBytes = 64 << 10
)

// newRegistry creates the metrics registry of one node, with the collectors for the process and the Go runtime.
func newRegistry() *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// httpPort serves metrics and health. It starts before the log is opened, so that a node that waits for the other initial members
// is alive but not ready.
type httpPort struct {
	lis    net.Listener
	server *http.Server
	done   chan struct{}
	// `edge` is nil until the node belongs to a cluster.
	edge atomic.Pointer[stateserver.Server]
	// `waiting` is set while other initial members are missing.
	waiting atomic.Bool
}

// listenHTTP binds and serves the metrics-listen port. It returns nil if that port is not configured.
func listenHTTP(cfg Config, registry *prometheus.Registry) (*httpPort, error) {
	if cfg.MetricsListen == "" {
		return nil, nil
	}
	lis, err := net.Listen("tcp", cfg.MetricsListen)
	if err != nil {
		return nil, fmt.Errorf("listen for metrics: %w", err)
	}
	p := &httpPort{lis: cfg.guardMetrics(lis), done: make(chan struct{})}
	p.server = &http.Server{
		Handler: http.MaxBytesHandler(p.routes(cfg, registry), httpBodyBytes), MaxHeaderBytes: webHeaderBytes,
		ReadHeaderTimeout: httpHeaderTimeout, WriteTimeout: httpWriteTimeout, IdleTimeout: webIdleTimeout,
		ErrorLog: slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelDebug),
	}
	go func() {
		defer close(p.done)
		if err := p.server.Serve(p.lis); !errors.Is(err, http.ErrServerClosed) {
			cfg.Logger.Error("a port stopped serving", "port", "metrics", "err", err)
		}
	}()
	return p, nil
}

func (p *httpPort) routes(cfg Config, registry *prometheus.Registry) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{
		ErrorLog: slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelWarn), ErrorHandling: promhttp.ContinueOnError,
		MaxRequestsInFlight: maxScrapes, Timeout: scrapeTimeout,
	}))
	mux.Handle("GET /healthz", health(p.alive))
	mux.Handle("GET /readyz", health(p.ready))
	mux.Handle("GET /readyz/serving", health(p.serving))
	if cfg.Pprof {
		mux.HandleFunc("/debug/pprof/", pprof.Index)
		mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
		mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
		mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	}
	return mux
}

func (p *httpPort) alive() (string, error) {
	if s := p.edge.Load(); s != nil {
		return allWell, s.Alive()
	}
	return allWell, nil
}

// allWell is the health response of a node that has nothing to report.
const allWell = "ok"

// `ready` succeeds if the node is serving, or if it has done all it can alone and is waiting for other nodes. An orchestrator that
// starts nodes one by one must not block on such a node.
func (p *httpPort) ready() (string, error) {
	s := p.edge.Load()
	switch {
	case s == nil && p.waiting.Load():
		return allWell + ": this node is waiting for the other initial members", nil
	case s == nil:
		return "", errors.New("this node is starting: it reads its log")
	case s.AwaitsOthers():
		return allWell + ": this node has found no leader since its start, and waits for the other nodes; /readyz/serving says whether it can serve", nil
	case s.AwaitsUpgrades():
		return allWell + ": this node waits for the other nodes to start with this release; /readyz/serving says whether it can serve", nil
	}
	return allWell, s.Ready()
}

// `serving` is like `ready`, but fails while the node waits for other nodes.
func (p *httpPort) serving() (string, error) {
	s := p.edge.Load()
	if s == nil {
		return "", errors.New("this node is starting, or waits for the other initial members")
	}
	return allWell, s.Ready()
}

// `waits` records that other initial members are missing.
func (p *httpPort) waits() {
	if p != nil {
		p.waiting.Store(true)
	}
}

// `address` returns the port's address, or "" if there is no port.
func (p *httpPort) address() string {
	if p == nil {
		return ""
	}
	return p.lis.Addr().String()
}

// `health` returns a handler that responds with 200 and the text from `check`, or with 503 and the error from `check`.
func health(check func() (string, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		said, err := check()
		if err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = fmt.Fprintln(w, err) // the caller is gone
			return
		}
		_, _ = fmt.Fprintln(w, said) // the same
	})
}

// close shuts the port down, and cuts off requests that do not finish soon.
func (p *httpPort) close() {
	if p == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	if p.server.Shutdown(ctx) != nil {
		_ = p.server.Close() // a slow reader must not delay shutdown
	}
	<-p.done
}
