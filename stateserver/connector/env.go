package connector

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-io/holdfast/internal/logins"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// Env provides a connector's only access to the node's secrets, sockets and files.
type Env struct {
	Secrets Secrets
	// Roots lists the directories in connector.allowed-roots, and Storages provides the storage for the URL schemes of those
	// directories.
	Roots    storage.Roots
	Storages *storage.Registry
	// TempDir is a local directory for buffers.
	TempDir string
	// AllowNoLogin lets jobs use a database that asks this node for no credentials.
	AllowNoLogin bool
	// Logins spaces out the logins that servers refuse. It may be nil.
	Logins *logins.Gate
	// Verdict does the work of [Env.AwaitVerdict]. The node sets it before it opens a connector. It may be nil.
	Verdict func(context.Context, *Access)

	stalls stalls
	lent   lentLogins

	once sync.Once
	http *http.Client
}

// Limits of connections.
const (
	dialTimeout  = 10 * time.Second
	httpTimeout  = 30 * time.Second
	maxRedirects = 5
)

// Dial opens a TCP connection. It refuses link-local addresses, where clouds serve a machine's credentials.
func (*Env) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout, Control: func(_, resolved string, _ syscall.RawConn) error { return checkAddress(resolved) }}
	return d.DialContext(ctx, "tcp", address)
}

// ec2MetadataV6 is the IPv6 address of EC2's metadata service. It is not link-local, so it must be refused separately.
var ec2MetadataV6 = netip.MustParseAddr("fd00:ec2::254")

// checkAddress validates an IP address and port, after the host name was resolved.
func checkAddress(resolved string) error {
	a, err := netip.ParseAddrPort(resolved)
	if err != nil {
		return err
	}
	if ip := a.Addr().Unmap().WithZone(""); ip.IsLinkLocalUnicast() || ip.IsMulticast() || ip == ec2MetadataV6 {
		return fmt.Errorf("connectors may not connect to the link-local address %s", ip)
	}
	return nil
}

// HTTPClient returns a client that connects through [Env.Dial], and follows no redirect to another server.
func (e *Env) HTTPClient() *http.Client {
	e.once.Do(func() {
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(address) // Dial refuses an invalid address
			return e.Watched(host, e.Dial)(ctx, network, address)
		}
		transport := &http.Transport{DialContext: dial, IdleConnTimeout: time.Minute}
		e.http = &http.Client{Transport: logins.Transport{Gate: e.Logins, Next: transport}, Timeout: httpTimeout, CheckRedirect: checkRedirect}
	})
	return e.http
}

func checkRedirect(r *http.Request, via []*http.Request) error {
	if first := via[0].URL; r.URL.Scheme != first.Scheme || r.URL.Host != first.Host || len(via) > maxRedirects {
		return fmt.Errorf("%s redirects to %s://%s, which is not followed; use the final address", first.Host, r.URL.Scheme, r.URL.Host)
	}
	return nil
}

// CheckDirectory validates the URL of a directory without any I/O, and returns the URL's normal form.
func (e *Env) CheckDirectory(url string) (storage.Location, error) {
	_, dir, err := e.locate(url)
	return dir, err
}

// OpenDirectory opens a directory below an allowed root. The directory need not exist. Names given to the store must have no element that
// begins with a dot.
func (e *Env) OpenDirectory(url string) (storage.DataStore, error) {
	root, dir, err := e.locate(url)
	if err != nil {
		return nil, err
	}
	scheme, _ := e.Storages.DataScheme(dir.Scheme)
	return scheme.OpenData(root, dir, e.TempDir)
}

func (e *Env) locate(url string) (root, dir storage.Location, err error) {
	if dir, err = storage.ParseDataLocation(url); err != nil {
		return root, dir, err
	}
	if _, ok := e.Storages.DataScheme(dir.Scheme); !ok || dir.Scheme == "file" && dir.Authority != "" {
		return root, dir, fmt.Errorf("%w: connectors cannot use %s; write file:///path or s3://bucket/path", storage.ErrUnknownScheme, dir)
	}
	if root, err = e.Roots.Find(dir); err != nil {
		return root, dir, fmt.Errorf("%w: %s is not below a directory that jobs may use (%s); add the directory to connector.allowed-roots on every node, "+
			"or name it with --data-root for a local run",
			storage.ErrRefused, dir, cmp.Or(e.Roots.String(), "there is none"))
	}
	if rel, _ := dir.Below(root); dotted(rel) {
		return root, dir, fmt.Errorf("%w: jobs may not use %s, because a directory in its path begins with a dot", storage.ErrRefused, dir)
	}
	return root, dir, nil
}

// `dotted` reports whether any element of a relative path begins with a dot.
func dotted(rel string) bool { return strings.Contains("/"+rel, "/.") }
