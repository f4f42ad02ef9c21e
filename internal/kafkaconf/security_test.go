package kafkaconf_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/tlstest"
)

var patience = await.Patience()

// Handshakes with a Kafka that wants a certificate and a password. Its own certificate has
// another name than its address.
func TestConsumer_Handshake(t *testing.T) {
	dir := t.TempDir()
	ca, other := tlstest.NewCA(t, "brokers"), tlstest.NewCA(t, "others")
	caFile := tlstest.WriteFile(t, filepath.Join(dir, "ca.pem"), ca.PEM)
	certFile, keyFile := ca.Write(dir, "me", tlstest.Leaf{Name: "me"})
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.PEM)
	certs := map[string][]byte{}
	// start returns the servers of a Kafka whose certificate is for a host.
	start := func(host string) string {
		cert, key := ca.Issue(tlstest.Leaf{Name: "broker", Hosts: []string{host}})
		certs[host] = cert
		pair, err := tls.X509KeyPair(cert, key)
		require.NoError(t, err)
		c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(),
			kfake.TLS(&tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: roots}),
			kfake.User("PLAIN", "me", "hunter2"), kfake.User("SCRAM-SHA-256", "me", "hunter2"), kfake.User("SCRAM-SHA-512", "me", "hunter2"))
		require.NoError(t, err)
		t.Cleanup(c.Close)
		return strings.Join(c.ListenAddrs(), ",")
	}
	right, misnamed := start("127.0.0.1"), start("broker.example")
	// list is ssl.crl.location of an authority that has revoked certificates.
	list := func(by *tlstest.CA, until time.Duration, revoked ...[]byte) string {
		return "ssl.crl.location=" + tlstest.WriteFile(t, filepath.Join(t.TempDir(), "crl.pem"), by.Revoke(time.Now().Add(until), revoked...))
	}
	for name, c := range map[string]struct {
		servers string
		change  string
		want    string // of the error; "": it gets in
	}{
		"Plain":       {right, "", ""},
		"Scram256":    {right, "sasl.mechanism=SCRAM-SHA-256", ""},
		"Scram512":    {right, "sasl.mechanism=SCRAM-SHA-512", ""},
		"Texts":       {right, "ssl.ca.location=;ssl.ca.pem=" + string(ca.PEM), ""},
		"Authority":   {right, "ssl.ca.location=;ssl.ca.pem=" + string(other.PEM), "unknown authority"},
		"Name":        {misnamed, "", "x509"},
		"AnyName":     {misnamed, "ssl.endpoint.identification.algorithm=none", ""},
		"Unchecked":   {misnamed, "ssl.ca.location=;enable.ssl.certificate.verification=false", ""},
		"Family":      {right, "broker.address.family=v4", ""},
		"NoFamily":    {right, "broker.address.family=v6", "127.0.0.1"},
		"Encrypted":   {right, "ssl.key.password=sesame;ssl.key.location=" + encryptedKey(t, dir, keyFile), ""},
		"WrongKey":    {right, "ssl.key.password=wrong;ssl.key.location=" + encryptedKey(t, dir, keyFile), "ssl.key.password does not open the key"},
		"PKCS12":      {right, "ssl.certificate.location=;ssl.key.location=;ssl.keystore.password=sesame;ssl.keystore.location=" + store(t, dir, certFile, keyFile), ""},
		"NotRevoked":  {right, list(ca, time.Hour, certs["broker.example"]), ""},
		"Revoked":     {right, list(ca, time.Hour, certs["127.0.0.1"]), "the broker's certificate was revoked by CN=brokers"},
		"RevokedName": {misnamed, "ssl.endpoint.identification.algorithm=none;" + list(ca, time.Hour, certs["broker.example"]), "was revoked"},
		"OldList":     {right, list(ca, -time.Minute), "expired on"},
		"OthersList":  {right, list(other, time.Hour), "has no revocation list from CN=brokers"},
	} {
		t.Run(name, func(t *testing.T) {
			p := map[string]string{
				"bootstrap.servers": c.servers, "security.protocol": "sasl_ssl", "sasl.mechanism": "PLAIN", "sasl.username": "me", "sasl.password": "hunter2",
				"ssl.ca.location": caFile, "ssl.certificate.location": certFile, "ssl.key.location": keyFile,
			}
			maps.Copy(p, parse(c.change))
			opts, _, err := kafkaconf.Consumer(p)
			if err != nil {
				if c.want == "" || !strings.Contains(err.Error(), c.want) {
					t.Errorf("%v, want %q", err, c.want)
				}
				return
			}
			client, err := kgo.NewClient(append(opts, kgo.RequestRetries(0))...)
			require.NoError(t, err)
			defer client.Close()
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			err = client.Ping(ctx)
			if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}

func privateKey(t *testing.T, file string) any {
	t.Helper()
	raw, err := os.ReadFile(file)
	require.NoError(t, err)
	block, _ := pem.Decode(raw)
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	require.NoError(t, err)
	return key
}

// encryptedKey returns the key as `openssl pkcs8 -topk8` writes it.
func encryptedKey(t *testing.T, dir, file string) string {
	t.Helper()
	der, err := pkcs8.MarshalPrivateKey(privateKey(t, file), []byte("sesame"), nil)
	require.NoError(t, err)
	return tlstest.WriteFile(t, filepath.Join(dir, "encrypted.pem"), pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: der}))
}

// store has a certificate and its key, as `openssl pkcs12 -export` writes them.
func store(t *testing.T, dir, cert, key string) string {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(cert, key)
	require.NoError(t, err)
	raw, err := pkcs12.Modern.Encode(privateKey(t, key), pair.Leaf, nil, "sesame")
	require.NoError(t, err)
	return tlstest.WriteFile(t, filepath.Join(dir, "me.p12"), raw)
}
