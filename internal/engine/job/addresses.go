package job

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"

	"google.golang.org/grpc/credentials"

	"github.com/holdfast-io/holdfast/internal/grpctls"
	"github.com/holdfast-io/holdfast/internal/localcluster"
	"github.com/holdfast-io/holdfast/internal/tlsfiles"
)

// A `guess` describes the address that a program tries if it names no node.
type guess struct {
	// `where` is empty if the program named its nodes.
	where, advice string
}

// findNodes chooses the nodes to connect to: the configured ones, or else this machine's current local cluster, or else
// DefaultAddress.
func (e *Environment) findNodes() {
	if len(e.Addresses) > 0 {
		for _, a := range e.Addresses {
			e.Problem(checkAddress(a))
		}
		return
	}
	e.Addresses = []string{defaultAddress}
	e.guessed = guess{defaultAddress, "`holdfast cluster start` starts a cluster on this machine; HOLDFAST_ADDRESS names another one"}
	path, err := localcluster.Path()
	if err != nil {
		return // without a home directory there is no local cluster
	}
	c, err := localcluster.Load(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return
	case err != nil:
		e.Log.Warn("the current local cluster is ignored", "error", err)
		return
	}
	e.Addresses = c.Addresses
	e.guessed = guess{
		fmt.Sprintf("%s (the local cluster in %s)", strings.Join(c.Addresses, ", "), c.Dir),
		fmt.Sprintf("`holdfast cluster start --dir %s` starts that cluster; HOLDFAST_ADDRESS names another one", c.Dir),
	}
	if c.TLS != nil && e.Credentials == nil && !grpctls.FromEnvironment(os.Getenv).On() {
		e.secure(localSettings(c.TLS))
	}
}

func localSettings(t *localcluster.TLS) grpctls.Settings {
	file := func(name string) tlsfiles.File { return tlsfiles.File{Setting: "the local cluster", Name: name} }
	return grpctls.Settings{
		Files:      tlsfiles.Files{CA: file(t.CA), Cert: file(t.Cert), Key: file(t.Key)},
		ServerName: t.ServerName, ServerNameSetting: "the local cluster",
	}
}

// `secure` applies the TLS settings and credentials for connections.
func (e *Environment) secure(s grpctls.Settings) {
	client, err := s.Open()
	e.Problem(err)
	e.Credentials = func(address string) credentials.TransportCredentials { return client.For(address) }
}

// checkAddress rejects an address without a port, because gRPC would use port 443.
func checkAddress(address string) error {
	if strings.HasPrefix(address, "unix") || strings.Contains(address, "://") {
		return nil
	}
	if _, port, err := net.SplitHostPort(address); err != nil || port == "" {
		return fmt.Errorf("the address %q has no port; write it as host:port", address)
	}
	return nil
}
