package kafkaconf_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// mechanism returns what a consumer with the properties logs in with.
func mechanism(t *testing.T, given string, change ...func(*kafkaconf.Connection)) sasl.Mechanism {
	t.Helper()
	p := map[string]string{"bootstrap.servers": "a:1", "security.protocol": "sasl_plaintext"}
	maps.Copy(p, parse(given))
	opts, _, err := kafkaconf.Consumer(p, change...)
	return optionOf(t, opts, err, kgo.SASL).([]sasl.Mechanism)[0]
}

// first returns what a client writes first to a broker of AWS.
func first(t *testing.T, m sasl.Mechanism) (string, error) {
	t.Helper()
	_, b, err := m.Authenticate(t.Context(), "b-1.x.kafka.eu-west-1.amazonaws.com:9098")
	return string(b), err
}

func TestSASL_Tokens(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("of a file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	own := func(c *kafkaconf.Connection) {
		c.Token = func(context.Context) (kafkaconf.Token, error) {
			return kafkaconf.Token{Value: "of the program", Extensions: map[string]string{"a": "b"}}, nil
		}
	}
	for _, c := range []struct {
		given, want string
		change      []func(*kafkaconf.Connection)
	}{
		{"sasl.oauthbearer.token=static;sasl.oauthbearer.extensions=logicalCluster=lkc-1, pool = p", "auth=Bearer static\x01logicalCluster=lkc-1\x01pool=p\x01\x01", nil},
		{"sasl.oauthbearer.token.endpoint.url=file://" + file, "auth=Bearer of a file\x01\x01", nil},
		{"", "auth=Bearer of the program\x01a=b\x01\x01", []func(*kafkaconf.Connection){own}},
	} {
		got, err := first(t, mechanism(t, "sasl.mechanism=OAUTHBEARER;"+c.given, c.change...))
		if want := "n,,\x01" + c.want; err != nil || got != want {
			t.Errorf("%s: %q, %v, want %q", c.given, got, err, want)
		}
	}
}

// tokenServer gives out numbered tokens to one client.
func tokenServer(t *testing.T, life string) (url string, asked *atomic.Int32) {
	asked = new(atomic.Int32)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.URL.Path == "/moved":
			http.Redirect(w, r, "/token", http.StatusTemporaryRedirect)
		case r.Method != http.MethodPost || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "kafka":
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `{"error": "invalid_request"}`)
		case id != "me" || secret != "hunter2":
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error": "invalid_client"}`)
		default:
			fmt.Fprintf(w, `{"access_token": "t%d", "token_type": "Bearer", "expires_in": %s}`, asked.Add(1), life)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL, asked
}

func TestSASL_TokenEndpoint(t *testing.T) {
	for _, life := range []string{"3600", `"3600"`, "0", "null"} { // some say it as text; also without a life it is used more than once
		url, asked := tokenServer(t, life)
		m := mechanism(t, "sasl.mechanism=OAUTHBEARER;sasl.oauthbearer.method=oidc;sasl.oauthbearer.client.id=me;sasl.oauthbearer.client.secret=hunter2;sasl.oauthbearer.scope=kafka;sasl.oauthbearer.token.endpoint.url="+url+"/token")
		for range 3 {
			if got, err := first(t, m); err != nil || got != "n,,\x01auth=Bearer t1\x01\x01" {
				t.Fatalf("life %s: %q, %v", life, got, err)
			}
		}
		if asked.Load() != 1 {
			t.Errorf("life %s: %d tokens were asked for", life, asked.Load())
		}
	}
}

// Who is refused is told so, without the secret; what may pass by itself is another error.
func TestSASL_TokenRefused(t *testing.T) {
	url, _ := tokenServer(t, "60")
	for _, c := range []struct {
		change, want string
		refused      bool
	}{
		{"sasl.oauthbearer.client.secret=hunter3", `401 Unauthorized "invalid_client"; check sasl.oauthbearer.client.id`, true},
		{"sasl.oauthbearer.scope=x", `400 Bad Request "invalid_request"`, true},
		{"sasl.oauthbearer.token.endpoint.url=" + url + "/moved", "the endpoint answered 307", false},
		{"sasl.oauthbearer.token.endpoint.url=http://127.0.0.1:1", "refused", false},
	} {
		p := parse("sasl.mechanism=OAUTHBEARER;sasl.oauthbearer.client.id=me;sasl.oauthbearer.client.secret=hunter2;sasl.oauthbearer.scope=kafka;sasl.oauthbearer.token.endpoint.url=" + url)
		maps.Copy(p, parse(c.change))
		var all []string
		for k, v := range p {
			all = append(all, k+"="+v)
		}
		_, err := first(t, mechanism(t, strings.Join(all, ";")))
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter") || kafkaconf.RefusedLogin(err) != c.refused {
			t.Errorf("%s: %v, want %q", c.change, err, c.want)
		}
	}
}

func TestSASL_AWS(t *testing.T) {
	login := func(given string) map[string]string {
		t.Helper()
		said, err := first(t, mechanism(t, given))
		var fields map[string]string
		if err = errors.Join(err, json.Unmarshal([]byte(said), &fields)); err != nil {
			t.Fatal(err)
		}
		return fields
	}
	got := login("sasl.mechanism=AWS_MSK_IAM;sasl.aws.access.key.id=AKIDEXAMPLE;sasl.aws.secret.access.key=made-up;sasl.aws.session.token=session")
	if !strings.HasPrefix(got["x-amz-credential"], "AKIDEXAMPLE/") || !strings.HasSuffix(got["x-amz-credential"], "/eu-west-1/kafka-cluster/aws4_request") ||
		got["x-amz-security-token"] != "session" || got["x-amz-signature"] == "" {
		t.Errorf("it says %v", got)
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIDAROUND")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "made-up")
	if got := login("sasl.mechanism=AWS_MSK_IAM"); !strings.HasPrefix(got["x-amz-credential"], "AKIDAROUND/") {
		t.Errorf("without properties it says %v", got)
	}
}

func TestSASL_Missing(t *testing.T) {
	for given, want := range map[string]string{
		"": "sasl.mechanism is missing: security.protocol is SASL_PLAINTEXT, and the source has PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, AWS_MSK_IAM, GSSAPI",
		"sasl.mechanism=SCRAM-SHA-512;sasl.username=x":                                                                        "sasl.password is missing",
		"sasl.mechanism=OAUTHBEARER":                                                                                          "sasl.oauthbearer.token.endpoint.url (or sasl.oauthbearer.token) is missing",
		"sasl.mechanism=OAUTHBEARER;sasl.oauthbearer.token.endpoint.url=https://a":                                            "sasl.oauthbearer.client.id is missing",
		"sasl.mechanism=OAUTHBEARER;sasl.oauthbearer.token.endpoint.url=hunter2":                                              "sasl.oauthbearer.token.endpoint.url: it must be the address of a token endpoint",
		"sasl.mechanism=AWS_MSK_IAM;sasl.aws.access.key.id=x":                                                                 "sasl.aws.secret.access.key is missing",
		"sasl.mechanism=GSSAPI;sasl.kerberos.keytab=x":                                                                        "sasl.kerberos.principal is missing",
		"sasl.kerberos.keytab=x":                                                                                              "sasl.kerberos.principal is missing: sasl.mechanism is GSSAPI", // the default
		"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required password=hunter2":                  "write sasl.mechanism = PLAIN, sasl.username and sasl.password",
		"sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required clientSecret=hunter2":  "write sasl.mechanism = OAUTHBEARER, sasl.oauthbearer.token.endpoint.url",
		"sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;":                                              "write sasl.mechanism = AWS_MSK_IAM, sasl.aws.access.key.id",
		"sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required":                                              "write sasl.mechanism = GSSAPI, sasl.kerberos.principal",
		"sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler;sasl.mechanism=AWS_MSK_IAM": "it names a Java class; leave it out",
	} {
		p := map[string]string{"bootstrap.servers": "a:1", "security.protocol": "SASL_PLAINTEXT"}
		maps.Copy(p, parse(given))
		if _, _, err := kafkaconf.Consumer(p); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v, want %q", given, err, want)
		}
	}
}
