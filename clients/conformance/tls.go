package conformance

import (
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/tlstest"
)

// MutualTLS returns a node's side of mutual TLS, and the operator's, as the variables for the
// authorities, the certificate and its key.
func MutualTLS(t testing.TB) (env []string, server *tls.Config) {
	t.Helper()
	dir, ca := t.TempDir(), tlstest.NewCA(t, "test")
	authorities := tlstest.WriteFile(t, filepath.Join(dir, "ca.crt"), ca.PEM)
	cert, key := ca.Write(dir, "operator", tlstest.Leaf{Name: "operator"})
	pair, err := tls.LoadX509KeyPair(ca.Write(dir, "node", tlstest.Leaf{Name: "node", Hosts: []string{"127.0.0.1"}}))
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca.PEM)
	return []string{"HOLDFAST_TLS_CA_FILE=" + authorities, "HOLDFAST_TLS_CERT_FILE=" + cert, "HOLDFAST_TLS_KEY_FILE=" + key},
		&tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13}
}
