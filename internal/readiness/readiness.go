// Package readiness tells a deployment system whether a program is ready, either through a file that exists while the program is
// ready, or over HTTP. These two mechanisms match the exec and httpGet probes of Kubernetes.
package readiness

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// The environment variables that turn on readiness probes in a program.
const (
	FileVariable    = "HOLDFAST_READY_FILE"
	AddressVariable = "HOLDFAST_READY_ADDRESS"
)

// `every` is the interval at which the file is updated.
const every = 250 * time.Millisecond

// Probe answers readiness checks until it is closed.
type Probe struct {
	ready   func() bool
	file    string
	server  *http.Server
	closing chan struct{}
	running sync.WaitGroup
}

// Open starts a probe that reports the result of `ready`. The probe uses a file if `file` is set, and HTTP if `address` (host:port)
// is set. Open removes a file that an earlier process has left.
func Open(file, address string, ready func() bool) (*Probe, error) {
	p := &Probe{ready: ready, file: file, closing: make(chan struct{})}
	if file != "" {
		if err := p.checkFile(); err != nil {
			return nil, fmt.Errorf("%s: %w", FileVariable, err)
		}
	}
	if address != "" {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", AddressVariable, err)
		}
		p.server = &http.Server{Handler: p, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: time.Minute}
		p.running.Go(func() { _ = p.server.Serve(listener) }) // it ends with Close
	}
	if file != "" {
		p.running.Go(p.keepFile)
	}
	return p, nil
}

func (p *Probe) checkFile() error {
	if err := p.write(false); err != nil {
		return err
	}
	_, err := os.Stat(filepath.Dir(p.file))
	return err
}

// ServeHTTP implements http.Handler. It responds with 200 or 503, whatever the path.
func (p *Probe) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if p.ready() {
		_, _ = w.Write([]byte("ready\n"))
		return
	}
	http.Error(w, "not ready", http.StatusServiceUnavailable)
}

func (p *Probe) keepFile() {
	there := false
	for {
		if ready := p.ready(); ready != there && p.write(ready) == nil {
			there = ready
		}
		select {
		case <-time.After(every):
		case <-p.closing:
			_ = p.write(false)
			return
		}
	}
}

// write creates or removes the readiness file. That file is always empty, so anything else at the same path belongs to somebody
// else and is left alone.
func (p *Probe) write(ready bool) error {
	info, err := os.Lstat(p.file)
	switch gone := errors.Is(err, fs.ErrNotExist); {
	case gone && ready:
		return os.WriteFile(p.file, nil, 0o644)
	case gone:
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular() || info.Size() > 0:
		return fmt.Errorf("%s exists and is not an empty file, so Holdfast did not create it; name another path", p.file)
	case ready:
		return nil
	}
	return os.Remove(p.file)
}

// Close removes the file and stops answering. A nil Probe has nothing to close.
func (p *Probe) Close() {
	if p == nil {
		return
	}
	close(p.closing)
	if p.server != nil {
		_ = p.server.Close()
	}
	p.running.Wait()
}
