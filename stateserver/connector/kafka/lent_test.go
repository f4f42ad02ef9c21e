package kafka

import (
	"context"
	"encoding/pem"
	"errors"
	"maps"
	"net/http/httptest"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

func TestLent_ALoginServesOnlyItsJobAndItsBrokers(t *testing.T) {
	t.Setenv("HOLDFAST_SECRET_OF_THE_NODE", "leaked")
	const password = "${env:HOLDFAST_SECRET_OF_THE_NODE}"
	given := map[string]string{
		"bootstrap.servers": "a:1", "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.username": "shop",
		"sasl.password": "${program:out}", "acks": "1", "group.id": "of the source",
	}
	env, stored := new(connector.Env), FromProgram(given)
	env.KeepLogin(LoginKey("orders", given), map[string][]byte{"sasl.password": []byte(password)})
	ended, end := context.WithCancel(t.Context())
	end()
	if resolved, err := Resolve(ended, env, "orders", stored); err != nil || resolved["sasl.password"] != password {
		t.Errorf("the job's own sink gets %v, %v; want the password as it was lent", resolved, err)
	}
	if _, err := Resolve(ended, env, "payments", stored); !errors.Is(err, ErrNoLogin) {
		t.Errorf("another job gets %v, want no login", err)
	}
	for name, value := range map[string]string{"bootstrap.servers": "b:1", "security.protocol": "SASL_PLAINTEXT", "enable.ssl.certificate.verification": "false"} {
		changed := maps.Clone(stored)
		changed[name] = value
		if _, err := Resolve(ended, env, "orders", changed); !errors.Is(err, ErrNoLogin) {
			t.Errorf("a sink with another %s gets %v, want no login", name, err)
		}
	}
}

func TestLent_FilesArriveAsTheirContent(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	given := map[string]string{"bootstrap.servers": "127.0.0.1:1", "security.protocol": "SSL", "ssl.ca.location": "${program:out}"}
	_, err := CheckProperties(given)
	require.NoError(t, err)
	resolved, err := resolveWith(new(connector.Env), given, map[string][]byte{"ssl.ca.location": authority})
	require.NoError(t, err)
	c, err := NewClient(resolved)
	if err != nil {
		t.Fatalf("the lent certificate is refused: %v", err)
	}
	c.Close()
}
