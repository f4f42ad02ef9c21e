package daemon

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/tlstest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestCertificates_ExpiryIsAMetricAndInTheStatus(t *testing.T) {
	dir, ca, ends := t.TempDir(), tlstest.NewCA(t, "ca"), time.Now().Add(time.Hour)
	cert, key := ca.Write(dir, "n1", tlstest.Leaf{Name: "n1", Hosts: []string{"n1.node.holdfast"}, NotAfter: ends})
	roots := tlstest.WriteFile(t, filepath.Join(dir, "ca.crt"), ca.PEM)
	d := startNode(t, func(c *Config) {
		c.Name = "n1"
		c.TLS.Client.CertFile, c.TLS.Client.KeyFile = cert, key
		c.TLS.Peer.CertFile, c.TLS.Peer.KeyFile, c.TLS.Peer.CAFile = cert, key, roots
	})
	const series = `holdfast_stateserver_certificate_expiry_timestamp_seconds{setting="tls.%s"} %s`
	at := fmt.Sprintln(float64(ends.Unix()))
	for _, want := range []string{fmt.Sprintf(series, "client.cert-file", at), fmt.Sprintf(series, "peer.cert-file", at), fmt.Sprintf(series, "peer.ca-file", "")} {
		await.Until(t, await.Patience(), want, func() bool {
			_, body := get(t, d, "/metrics")
			return strings.Contains(body, want)
		})
	}
	await.Until(t, await.Patience(), "a warning in the status", func() bool {
		status, _ := holdfastv1.NewClusterServiceClient(d.server.Local()).Describe(t.Context(), &holdfastv1.ClusterServiceDescribeRequest{})
		members := status.GetMembers()
		return len(members) == 1 && len(members[0].Problems) == 1 && members[0].Problems[0].Resource == "certificate" && members[0].Problems[0].Warning
	})
}
