//go:build full

package rest

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/tlstest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// flinkTLS returns the configuration of docs/reference/rest.md, with a trust store of the cluster's authority.
func flinkTLS(t *testing.T, c *harness.Cluster) string {
	t.Helper()
	block, _ := pem.Decode(c.Security().CA.PEM)
	ca, err := x509.ParseCertificate(block.Bytes)
	require.NoError(t, err)
	store, err := pkcs12.Modern2023.EncodeTrustStore([]*x509.Certificate{ca}, "changeit")
	require.NoError(t, err)
	return strings.Replace(pageBlock(t, "yaml"), "/path/to/ca.p12", tlstest.WriteFile(t, filepath.Join(t.TempDir(), "ca.p12"), store), 1)
}

// TestFlink_RightsAreThoseOfGRPC uses Flink's command line with TLS and tokens, through a node that does not lead.
func TestFlink_RightsAreThoseOfGRPC(t *testing.T) {
	const looker, operator = "token-of-the-looker", "token-of-the-operator"
	dir := t.TempDir()
	tokens := tlstest.WriteFile(t, filepath.Join(dir, "tokens.yaml"), fmt.Appendf(nil, "- {name: lou, token: %s}\n- {name: olga, token: %s}\n", looker, operator))
	audit := filepath.Join(dir, "audit.log")
	c := startCluster(t, harness.Options{TLS: true, Flags: []string{
		"--tls-client-certificate-optional", "--access-tokens-file", tokens, "--access-administrators", harness.ClientLeaf().Name, "--access-audit-file", audit,
	}})
	for _, variable := range c.Security().Environment() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	ours, theirs := startJob(t, c, "ours"), startJob(t, c, "theirs")
	through := c.Followers()[0]
	if err := c.On(through, func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := holdfastv1.NewAccessServiceClient(conn).SetRules(ctx, &holdfastv1.SetRulesRequest{Rules: &holdfastv1.Rules{Grants: []*holdfastv1.Grant{
			{User: "lou", Role: holdfastv1.Role_ROLE_LOOK, Jobs: "ours"}, {User: "olga", Role: holdfastv1.Role_ROLE_OPERATE, Jobs: "ours"},
			{User: harness.ClientLeaf().Name, Role: holdfastv1.Role_ROLE_ADMINISTER, Jobs: "*"},
		}}})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	nobody := newFlink(t, restAddress(t, c, through), flinkTLS(t, c))
	with := func(token string) flink {
		f := nobody
		f.env = append([]string{"FLINK_REST_CLIENT_HEADERS=Authorization:Bearer " + token}, f.env...)
		return f
	}

	nobody.says(false, `RestClientException: \[.*token.*`, "list")
	with(looker).says(true, `Running/Restarting Jobs -+\n.* : ours \(RUNNING\)\n-----`, "list")
	with(looker).says(false, `RestClientException: \[.*lou.*operate.*`, "cancel", ours)
	with(operator).says(false, `RestClientException: \[.*olga.*`, "cancel", theirs)
	with(operator).says(true, "Cancelled job", "cancel", ours)
	c.WaitStatus(ours, holdfastv1.JobStatus_JOB_STATUS_CANCELED)
	c.WaitStatus(theirs, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	text, err := os.ReadFile(audit)
	if !regexp.MustCompile(`olga.*Cancel|Cancel.*olga`).Match(text) {
		t.Errorf("the audit log has %s, %v", text, err)
	}
}
