package kafka

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/require"
)

// once returns a sink of the guarantee exactly-once.
func once(properties Properties) *Sink {
	p := Properties{"bootstrap.servers": "127.0.0.1:1"}
	for k, v := range properties {
		p[k] = v
	}
	return NewSink("out", p).WithDeliveryGuarantee(sink.ExactlyOnce)
}

// TestPublished_PropertiesGoToTheHost: as they are, and nothing beside them.
func TestPublished_PropertiesGoToTheHost(t *testing.T) {
	properties := Properties{
		"bootstrap.servers": "b:1", "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.username": "holdfast", "client.id": "c",
		"sasl.password": "${env:HOLDFAST_SECRET_KAFKA}", "ssl.keystore.key": "${file:kafka/key.pem}", "compression.type": "zstd",
		"no.such.property": "is for the node to refuse",
	}
	spec, err := once(properties).WithTopics("other").WithTopics("third").Spec()
	if err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(spec.Properties) != fmt.Sprint(properties) || fmt.Sprint(spec.Topics) != "[out other third]" || spec.Connector != "kafka" || spec.Guarantee != sink.ExactlyOnce {
		t.Errorf("the specification is %+v", spec)
	}
	if spec, err := NewSink("out", Properties{"bootstrap.servers": "b:1", "sasl.password": "hunter2"}).Spec(); err != nil || len(spec.Properties) != 1 {
		t.Errorf("without the guarantee the specification is %+v, %v", spec, err)
	}
}

// TestPublished_NoSecretInTheLog: the specification has only a mark for each secret that the program lends.
func TestPublished_NoSecretInTheLog(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(file, []byte("hunter2"), 0o600))
	token := func(context.Context) (OAuthBearerToken, error) { return OAuthBearerToken{Value: "hunter2"}, nil }
	for name, s := range map[string]*Sink{
		"sasl.password":                  once(Properties{"sasl.password": "hunter2"}),
		"ssl.key.password":               once(Properties{"ssl.key.password": "hunter2"}),
		"ssl.key.pem":                    once(Properties{"ssl.key.pem": "hunter2"}),
		"sasl.oauthbearer.client.secret": once(Properties{"sasl.oauthbearer.client.secret": "hunter2"}),
		"ssl.key.location":               once(Properties{"security.protocol": "SSL", "ssl.key.location": file}),
		"sasl.kerberos.keytab":           once(Properties{"sasl.kerberos.keytab": file}),
		"sasl.oauthbearer.token":         once(nil).WithOAuthBearerToken(token),
	} {
		spec, err := s.Spec()
		if err != nil || spec.Properties[name] != "${program:out}" || strings.Contains(fmt.Sprint(spec), "hunter2") {
			t.Errorf("%s: the specification is %v, %v", name, spec, err)
		}
		if secrets, err := s.Secrets(t.Context(), true); err != nil || string(secrets[name]) != "hunter2" {
			t.Errorf("%s: the secrets are %q, %v", name, secrets, err)
		}
	}
	if _, err := once(Properties{"registry.password": "hunter2"}).Spec(); !errors.Is(err, sink.ErrPermanent) || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("a secret that cannot be lent gives %v", err)
	}
	for _, p := range []Properties{
		{"security.protocol": "SSL", "ssl.key.location": file}, {"sasl.oauthbearer.token.endpoint.url": "file://" + file}, {"sasl.kerberos.keytab": file},
	} {
		if secrets, _ := once(p).Secrets(t.Context(), false); strings.Contains(fmt.Sprintf("%s", secrets), "hunter2") {
			t.Errorf("a node has read its own file for %v", p)
		}
	}
}

// TestPublished_JavaSecrets are refused with what to write instead.
func TestPublished_JavaSecrets(t *testing.T) {
	_, err := once(Properties{"ssl.truststore.password": "hunter2", "sasl.password": "hunter2"}).Spec()
	if err == nil || !strings.HasSuffix(err.Error(), "ssl.truststore.password cannot be set: only PEM is supported, which has no password; write ssl.ca.pem") {
		t.Errorf("the error is %v", err)
	}
}

func TestPublished_BadInput(t *testing.T) {
	for name, c := range map[string]struct {
		sink *Sink
		want string
	}{
		"no servers":       {once(Properties{"bootstrap.servers": ""}), "a topic and bootstrap.servers are needed"},
		"empty topic":      {once(nil).WithTopics(""), "a topic and bootstrap.servers are needed"},
		"topic twice":      {once(nil).WithTopics("other", "out"), `the topic "out" is declared twice; name it once`},
		"transactional.id": {once(Properties{"transactional.id": "x"}), "transactional.id must not be set; the guarantee exactly-once manages its own transactions"},
	} {
		if _, err := c.sink.Spec(); !errors.Is(err, sink.ErrPermanent) || !strings.HasSuffix(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
	if w, err := once(nil).Open(t.Context(), sink.OpenOptions{}); err == nil || w != nil {
		t.Errorf("Open gives %v, %v", w, err)
	}
}
