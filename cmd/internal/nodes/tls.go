package nodes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/authority"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/setup"
	"github.com/holdfast-io/holdfast/internal/grpctls"
	"github.com/holdfast-io/holdfast/internal/tlsfiles"
)

// The files that a --tls-dir contains in addition to each node's NAME.crt and NAME.key.
const (
	caFile     = "ca.crt"
	clientCert = "client.crt"
	clientKey  = "client.key"
)

// checkTLSDir reports any files that a cluster of n nodes needs but that are missing from dir. It returns the absolute path of dir,
// because the nodes may be restarted from another directory.
func checkTLSDir(dir string, n int) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	want := []string{caFile, clientCert, clientKey}
	for i := range n {
		want = append(want, fmt.Sprintf("n%d.crt", i+1), fmt.Sprintf("n%d.key", i+1))
	}
	return abs, mustHave(abs, want)
}

// checkCertificate checks that a new node has a certificate, and issues one if the CA is available.
func (c *Cluster) checkCertificate(node string) error {
	if c.tlsDir == "" {
		return nil
	}
	missing := mustHave(c.tlsDir, []string{node + ".crt", node + ".key"})
	if missing == nil || !c.hasRights() {
		return missing
	}
	ca, err := authority.Open(c.tlsDir, authority.OfNodes)
	if err == nil {
		_, err = ca.IssueNode(filepath.Join(c.tlsDir, node), node, nil, authority.Validity)
	}
	return err
}

// hasRights reports whether the certificates were made by `holdfast init`, which also sets up permissions.
func (c *Cluster) hasRights() bool {
	return mustHave(c.tlsDir, []string{authority.OfClients + ".crt", setup.TokensFile}) == nil
}

func mustHave(dir string, want []string) error {
	var missing []string
	for _, name := range want {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			missing = append(missing, name)
		}
	}
	if missing == nil {
		return nil
	}
	return exit.Errorf(exit.Usage, "--tls-dir %s has no %s; it must contain %s", dir, strings.Join(missing, ", "), strings.Join(want, ", "))
}

// tlsArgs returns a node's TLS flags. One certificate serves both of the node's ports.
func (c *Cluster) tlsArgs(node string) []string {
	if c.tlsDir == "" {
		return nil
	}
	cert, key, ca := filepath.Join(c.tlsDir, node+".crt"), filepath.Join(c.tlsDir, node+".key"), filepath.Join(c.tlsDir, caFile)
	args := []string{"--tls-client-cert-file", cert, "--tls-client-key-file", key, "--tls-peer-cert-file", cert, "--tls-peer-key-file", key, "--tls-peer-ca-file", ca}
	if !c.hasRights() {
		return append(args, "--tls-client-ca-file", ca)
	}
	return append(args, "--tls-client-ca-file", filepath.Join(c.tlsDir, authority.OfClients+".crt"), "--tls-client-certificate-optional",
		"--access-administrators", "group:"+setup.Administrators, "--access-tokens-file", filepath.Join(c.tlsDir, setup.TokensFile),
		"--access-audit-file", filepath.Join(c.dir, "logs", node+".audit"))
}

// ClientTLS returns the TLS settings for the cluster's clients, or the zero value if the cluster does not use TLS.
func (c *Cluster) ClientTLS() grpctls.Settings {
	if c.tlsDir == "" {
		return grpctls.Settings{}
	}
	file := func(setting, name string) tlsfiles.File {
		return tlsfiles.File{Setting: setting, Name: filepath.Join(c.tlsDir, name)}
	}
	return grpctls.Settings{Files: tlsfiles.Files{
		CA: file(grpctls.CAVariable, caFile), Cert: file(grpctls.CertVariable, clientCert), Key: file(grpctls.KeyVariable, clientKey),
	}}
}
