package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/sink"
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

// TestPublished_NoSecretInTheLog: a secret in clear is refused, and not in the error.
func TestPublished_NoSecretInTheLog(t *testing.T) {
	for _, name := range []string{
		"sasl.password", "ssl.key.password", "ssl.keystore.password", "ssl.key.pem", "ssl.keystore.key",
		"sasl.oauthbearer.client.secret", "sasl.jaas.config",
	} {
		_, err := once(Properties{name: "hunter2"}).Spec()
		want := name + " is a secret in clear text, but the properties of an exactly-once sink are stored with the job in the replicated log; " +
			"refer to a secret of the nodes instead: ${env:HOLDFAST_SECRET_NAME} is a variable of holdfastd, ${file:PATH} a file below its sink.secrets.directory"
		if !errors.Is(err, sink.ErrPermanent) || !strings.HasSuffix(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := once(Properties{name: "${file:there}"}).Spec(); err != nil {
			t.Errorf("%s of a file: %v", name, err)
		}
	}
}

// TestPublished_SecretsAreToldTogether, and Java's by what to write instead.
func TestPublished_SecretsAreToldTogether(t *testing.T) {
	if _, err := once(Properties{"sasl.password": "hunter2", "ssl.key.pem": "hunter2"}).Spec(); err == nil || !strings.Contains(err.Error(), "sasl.password, ssl.key.pem are secrets in clear") {
		t.Errorf("the error is %v", err)
	}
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
