package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/tlsfiles"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver"
	"github.com/holdfast-io/holdfast/stateserver/console"
	"github.com/holdfast-io/holdfast/stateserver/rest"
)

// Limits of the ports for REST and the console. Responses have no time limit, because some are endless streams.
const (
	webIdleTimeout = 2 * time.Minute
	webHeaderBytes = 64 << 10
	// webStreamBytes is the number of body bytes that HTTP/2 buffers for a request whose handler is not reading yet. webConnBytes
	// is the corresponding limit for a connection. webConnBytes is large enough for all waiting requests, so that waiting requests
	// cannot block the request that is being read.
	webStreamBytes, webConnBytes = 128 << 10, 16 << 20
	// webGrace is how long a closing node lets requests finish.
	webGrace = 100 * time.Millisecond
)

// webPorts holds the ports of rest-listen and console-listen. Each is nil if its configuration key is not set.
type webPorts struct{ rest, console *webPort }

// listenWeb binds the ports. Connections wait until `serve` is called.
func listenWeb(cfg Config) (*webPorts, error) {
	var w webPorts
	var err error
	files := clientFiles(cfg.TLS)
	if w.rest, err = listenWebPort("rest-listen", cfg.RESTListen, files, cfg.Logger.With("component", "restport")); err != nil {
		return nil, err
	}
	files.CA.Name = "" // without a CA, clients are not asked for a certificate
	if w.console, err = listenWebPort("console-listen", cfg.ConsoleListen, files, cfg.Logger.With("component", "consoleport")); err != nil {
		w.close()
		return nil, err
	}
	for _, p := range []*webPort{w.rest, w.console} {
		if p != nil {
			p.lis = cfg.guardClients(p.lis)
		}
	}
	return &w, nil
}

func (w *webPorts) serve(cfg Config, s *stateserver.Server) error {
	if w.rest != nil {
		api, err := rest.New(s)
		if err != nil {
			return err
		}
		w.rest.serve(api)
	}
	if w.console != nil {
		pages, err := console.New(console.Config{Conn: s.Local(), Guard: s.Access(), NodeName: cfg.Name, TLS: w.console.tls != nil, Logger: cfg.Logger})
		if err != nil {
			return err
		}
		w.console.closing = pages.Close
		w.console.serve(pages)
	}
	return nil
}

// The method `close` may be called more than once.
func (w *webPorts) close() {
	w.rest.close()
	w.console.close()
}

// RESTAddress returns the host:port of the REST API, or "" if the API is off.
func (d *Daemon) RESTAddress() string { return reachable(d.web.rest.address(), d.ClientAddress) }

// ConsoleAddress returns the host:port of the web console, or "" if the console is off.
func (d *Daemon) ConsoleAddress() string { return reachable(d.web.console.address(), d.ClientAddress) }

// tellWeb logs the addresses of the web ports.
func (d *Daemon) tellWeb() {
	scheme := "http://"
	if d.cfg.TLS.Client.CertFile != "" {
		scheme = "https://"
	}
	if a := d.RESTAddress(); a != "" {
		d.cfg.Logger.Info("the REST API is at " + scheme + a + "/")
	}
	if a := d.ConsoleAddress(); a != "" {
		d.cfg.Logger.Info("the console is at " + scheme + a + "/")
	}
}

// webPort is one HTTP port.
type webPort struct {
	key, listen string
	lis         net.Listener
	// `tls` is nil if the port does not use TLS.
	tls *tls.Config
	log *slog.Logger
	// server is nil until the port is served.
	server *http.Server
	done   chan struct{}
	// `closing`, if set, is called to end the handler's streams.
	closing func()
}

func listenWebPort(key, address string, files tlsfiles.Files, log *slog.Logger) (*webPort, error) {
	if address == "" {
		return nil, nil
	}
	p := &webPort{key: key, listen: address, log: log, done: make(chan struct{})}
	if files.Cert.Name != "" {
		source, err := tlsfiles.Open(files, nil, log)
		if err != nil {
			return nil, err
		}
		p.tls = source.WebServer()
	}
	var err error
	if p.lis, err = net.Listen("tcp", address); err != nil {
		return nil, raftstore.ListenError(key, address, err)
	}
	return p, nil
}

func (p *webPort) serve(h http.Handler) {
	lis := p.lis
	if p.tls != nil {
		lis = tls.NewListener(lis, p.tls)
	} else if a, ok := lis.Addr().(*net.TCPAddr); ok && a.IP.IsLoopback() {
		h = localNamesOnly(h)
	}
	p.server = &http.Server{
		Handler: h, ReadHeaderTimeout: httpHeaderTimeout, IdleTimeout: webIdleTimeout, MaxHeaderBytes: webHeaderBytes,
		HTTP2:    &http.HTTP2Config{MaxReceiveBufferPerStream: webStreamBytes, MaxReceiveBufferPerConnection: webConnBytes, MaxReadFrameSize: 16 << 10},
		ErrorLog: slog.NewLogLogger(p.log.Handler(), slog.LevelInfo),
	}
	go func() {
		defer close(p.done)
		if err := p.server.Serve(lis); !errors.Is(err, http.ErrServerClosed) {
			p.log.Error("a port stopped serving", "port", p.key, "err", err)
		}
	}()
}

// localNamesOnly wraps a handler so that it accepts only requests addressed to localhost or to an IP address. This blocks DNS
// rebinding, in which a foreign web page resolves its own host name to this machine and so counts as the same origin. With TLS, the
// certificate prevents that attack.
func localNamesOnly(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, err := net.SplitHostPort(r.Host)
		if err != nil {
			host = strings.Trim(r.Host, "[]")
		}
		if !strings.EqualFold(host, "localhost") && net.ParseIP(host) == nil {
			http.Error(w, "this port has no TLS and only serves this machine; connect to localhost or to its IP address", http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (p *webPort) address() string {
	if p == nil {
		return ""
	}
	return raftstore.BoundAddress(p.listen, p.lis.Addr())
}

func (p *webPort) close() {
	if p == nil {
		return
	}
	if p.server == nil {
		_ = p.lis.Close() // nothing was accepted
		return
	}
	if p.closing != nil {
		p.closing()
	}
	ctx, cancel := context.WithTimeout(context.Background(), webGrace)
	defer cancel()
	if p.server.Shutdown(ctx) != nil {
		_ = p.server.Close() // streams are cut off
	}
	<-p.done
}
