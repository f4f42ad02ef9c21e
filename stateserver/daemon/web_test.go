package daemon

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/tlstest"
)

func withWeb(c *Config) { c.RESTListen, c.ConsoleListen = "127.0.0.1:0", "127.0.0.1:0" }

// fetch gets a URL under a host name; empty: that of the URL.
func fetch(t *testing.T, config *tls.Config, url, host string) (int, string, error) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)
	r.Host = host
	answer, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return 0, "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	return answer.StatusCode, string(body), err
}

func TestWeb_OffByDefault(t *testing.T) {
	if d := startNode(t, nil); d.RESTAddress() != "" || d.ConsoleAddress() != "" {
		t.Errorf("REST at %q, console at %q", d.RESTAddress(), d.ConsoleAddress())
	}
}

func TestWeb_OnLoopback(t *testing.T) {
	d := startNode(t, withWeb)
	if code, body, err := fetch(t, nil, "http://"+d.RESTAddress()+"/api/v1/cluster", ""); code != http.StatusOK || !strings.Contains(body, d.NodeID()) {
		t.Errorf("%d %s %v", code, body, err)
	}
	var f nodeFile
	raw, err := os.ReadFile(filepath.Join(d.cfg.DataDir, daemonFile))
	if err != nil || json.Unmarshal(raw, &f) != nil || f.RESTAddress != d.RESTAddress() || f.ConsoleAddress != d.ConsoleAddress() {
		t.Errorf("%s has %s, %v", daemonFile, raw, err)
	}
	for _, address := range []string{d.RESTAddress(), d.ConsoleAddress()} {
		for host, refused := range map[string]bool{"localhost:1": false, "[::1]": false, "127.0.0.1": false, "rebound.test:1": true, "localhost.test": true} {
			if code, _, err := fetch(t, nil, "http://"+address+"/", host); err != nil || refused != (code == http.StatusMisdirectedRequest) {
				t.Errorf("%s as %s: %d, %v", address, host, code, err)
			}
		}
	}
}

// TestWeb_CertificatesOfClients: REST demands one where the client port does, and the console does not.
func TestWeb_CertificatesOfClients(t *testing.T) {
	dir, ca := t.TempDir(), tlstest.NewCA(t, "ours")
	cert, key := ca.Write(dir, "node", tlstest.Leaf{Name: "n1", Hosts: []string{"127.0.0.1"}})
	d := startNode(t, func(c *Config) {
		withWeb(c)
		c.TLS.Client = config.TLSPort{CertFile: cert, KeyFile: key, CAFile: tlstest.WriteFile(t, filepath.Join(dir, "ca.crt"), ca.PEM)}
	})
	client := func(of *tlstest.CA) *tls.Config {
		c := &tls.Config{RootCAs: x509.NewCertPool()}
		c.RootCAs.AppendCertsFromPEM(ca.PEM)
		if of != nil {
			pair, err := tls.X509KeyPair(of.Issue(tlstest.Leaf{Name: "alice"}))
			require.NoError(t, err)
			c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
		}
		return c
	}
	cluster := "https://" + d.RESTAddress() + "/api/v1/cluster"
	if code, body, err := fetch(t, client(ca), cluster, "n1.test"); code != http.StatusOK {
		t.Errorf("with a certificate: %d %s %v", code, body, err)
	}
	for name, of := range map[string]*tlstest.CA{"no": nil, "a foreign": tlstest.NewCA(t, "theirs")} {
		if code, _, err := fetch(t, client(of), cluster, ""); err == nil {
			t.Errorf("with %s certificate: %d", name, code)
		}
	}
	if _, _, err := fetch(t, client(nil), "https://"+d.ConsoleAddress()+"/", ""); err != nil {
		t.Errorf("the console without a certificate: %v", err)
	}

	proxy := client(ca)
	proxy.MaxVersion = tls.VersionTLS12
	for _, url := range []string{cluster, "https://" + d.ConsoleAddress() + "/sign-in"} {
		if code, _, err := fetch(t, proxy, url, ""); code != http.StatusOK {
			t.Errorf("%s with TLS 1.2: %d %v", url, code, err)
		}
	}
	if conn, err := tls.Dial("tcp", d.ClientAddress(), proxy); err == nil {
		conn.Close()
		t.Error("the port for clients accepts TLS 1.2")
	}
}

func TestWeb_RefusedAddresses(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	for want, change := range map[string]func(*Config){
		"rest-listen: 0.0.0.0:0 is not a loopback address":        func(c *Config) { c.RESTListen = "0.0.0.0:0" },
		"console-listen: 0.0.0.0:0 is not a loopback address":     func(c *Config) { c.ConsoleListen = "0.0.0.0:0" },
		"console-listen: " + taken.Addr().String() + " is in use": func(c *Config) { c.ConsoleListen = taken.Addr().String() },
	} {
		cfg := DefaultConfig()
		cfg.DataDir, cfg.Listen, cfg.PeerListen = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
		withWeb(&cfg)
		change(&cfg)
		if _, err := Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
