//go:build full

package e2e

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
)

func TestProcess_TLSRotation(t *testing.T) {
	scenario.RotateCertificates(t, cluster(t, harness.Options{TLS: true}))
}

// TestSecurityPage_CommandsWork starts a cluster with the certificates that the first commands of
// docs/reference/security.md make, and looks at what clients hear that show others.
func TestSecurityPage_CommandsWork(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	top := t.TempDir()
	blocks := readPage(t, filepath.Join(harness.ModuleRoot(t), "docs/reference/security.md"))
	cmd := exec.Command("bash", "-euc", blocks[slices.IndexFunc(blocks, (*block).runs)].text)
	cmd.Dir = top
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	l := startLocalTLS(t, filepath.Join(top, "certs"))
	for _, c := range []struct {
		flags []string
		code  int
		told  string
	}{
		{[]string{"--tls-ca-file", filepath.Join(top, "certs", "ca.crt"), "--tls-cert-file", filepath.Join(top, "certs", "client.crt"), "--tls-key-file", filepath.Join(top, "certs", "client.key")}, 0, ""},
		{[]string{"--tls-ca-file", filepath.Join(top, "certs", "ca.crt")}, 5, "it refuses the certificate of this side (tls: certificate required); give a client certificate with --tls-cert-file"},
		{nil, 5, "uses TLS: give the CA certificate of the nodes with --tls-ca-file or HOLDFAST_TLS_CA_FILE"},
		{[]string{"--tls-cert-file", filepath.Join(top, "certs", "client.crt")}, 2, "--tls-key-file: it is not set, and --tls-cert-file is"},
	} {
		_, errs, code := l.run(append([]string{"list"}, c.flags...)...)
		if code != c.code || !strings.Contains(errs, c.told) {
			t.Errorf("holdfast list %v: exit code %d, %s; want %d, %s", c.flags, code, errs, c.code, c.told)
		}
	}
	// The current cluster is known with its certificates.
	l.anywhere = true
	l.must("list")
}
