//go:build full

package brokers

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
	"github.com/holdfast-io/holdfast/internal/tlstest"
)

// The principals: of the program, and of the nodes, which publish.
const (
	program = "billing"
	nodes   = "publisher"
)

// secret is each principal's password, or the secret of its client at the token server.
func secret(principal string) string { return "s3cret-of-" + principal }

// secured is a broker that wants TLS and a login, by any of the mechanisms, at Address. At its Bootstrap whoever asks is
// the administrator.
type secured struct {
	*kafka.Cluster
	t       testing.TB
	version string
	// Address is where the principals connect.
	Address string
	ca      *tlstest.CA
	realm   string // the directory of kdc.sh
	tokens  *httptest.Server
}

// old reports whether the broker has a ZooKeeper, and few requests for administrators.
func (k *secured) old() bool { return strings.HasPrefix(k.version, "2.") }

func start(t *testing.T, version string) *secured {
	t.Helper()
	k := &secured{t: t, version: version, ca: tlstest.NewCA(t, "brokers"), realm: t.TempDir(), tokens: tokenServer(t)}
	k.startRealm()
	conf := filepath.Join(k.realm, "krb5.conf")
	t.Setenv("KRB5_CONFIG", conf)
	k.Cluster = kafka.WithSettings(t, kafka.Settings{
		Version: version, Properties: k.properties,
		// Before 3.0 Kafka asks the JDK for the realm in a way that the JDK has closed since.
		JVM: "-Djava.security.krb5.conf=" + conf + " --add-exports=java.security.jgss/sun.security.krb5=ALL-UNNAMED",
	})
	k.addPasswords()
	k.limit(program, nodes)
	return k
}

// startRealm has Kerberos for the broker and both principals.
func (k *secured) startRealm() {
	k.t.Helper()
	_, port, err := net.SplitHostPort(testport.Free(k.t, 1)[0])
	require.NoError(k.t, err)
	k.kdc("up", "--port", port, "kafka/127.0.0.1", program, nodes)
	harness.Guard(k.t, filepath.Join(k.realm, "pid"), "krb5kdc")
	k.t.Cleanup(func() { k.kdc("down") })
}

func (k *secured) kdc(args ...string) {
	k.t.Helper()
	log, err := os.CreateTemp(k.t.TempDir(), "kdc-sh-")
	require.NoError(k.t, err)
	defer log.Close()
	p, err := harness.Spawn(harness.Command{
		Path: filepath.Join(harness.ModuleRoot(k.t), "integration", "kdc", "kdc.sh"), Args: append(args, "--dir", k.realm), Stdout: log, Stderr: log,
	})
	require.NoError(k.t, err)
	if code := p.ExitCode(); code != 0 {
		said, _ := os.ReadFile(log.Name())
		k.t.Fatalf("kdc.sh %v: exit code %d\n%s", args, code, said)
	}
}

// properties returns the broker's own.
func (k *secured) properties(port int) map[string]string {
	login := strconv.Itoa(port + 1)
	k.Address = net.JoinHostPort("127.0.0.1", login)
	listeners, protocols, authorizer := "", "", "kafka.security.authorizer.AclAuthorizer"
	if !k.old() {
		listeners = fmt.Sprintf(",CONTROLLER://127.0.0.1:%d", port+100)
		protocols = ",CONTROLLER:PLAINTEXT"
		authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	}
	const of, security = "listener.name.login.", "org.apache.kafka.common.security."
	p := map[string]string{
		"listeners":                      fmt.Sprintf("PLAINTEXT://127.0.0.1:%d,LOGIN://127.0.0.1:%s%s", port, login, listeners),
		"advertised.listeners":           fmt.Sprintf("PLAINTEXT://127.0.0.1:%d,LOGIN://%s", port, k.Address),
		"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,LOGIN:SASL_SSL" + protocols,
		"authorizer.class.name":          authorizer,
		"super.users":                    "User:ANONYMOUS",

		of + "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512,OAUTHBEARER,GSSAPI",
		of + "plain.sasl.jaas.config": fmt.Sprintf(`%splain.PlainLoginModule required user_%s="%s" user_%s="%s";`,
			security, program, secret(program), nodes, secret(nodes)),
		of + "scram-sha-512.sasl.jaas.config": security + "scram.ScramLoginModule required;",
		of + "oauthbearer.sasl.jaas.config":   security + `oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="kafka";`,
		of + "gssapi.sasl.jaas.config": fmt.Sprintf(`com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="%s" principal="kafka/127.0.0.1@HOLDFAST.TEST";`,
			filepath.Join(k.realm, "kafka.keytab")),
		of + "sasl.kerberos.service.name": "kafka",
	}
	maps.Copy(p, k.keystore(of))
	return p
}

// keystore has the broker's certificate in the form that every version reads.
func (k *secured) keystore(of string) map[string]string {
	k.t.Helper()
	cert, key := k.ca.Issue(tlstest.Leaf{Name: "broker", Hosts: []string{"127.0.0.1"}})
	store, err := keystore(cert, key, "sesame")
	require.NoError(k.t, err)
	return map[string]string{
		of + "ssl.keystore.location": tlstest.WriteFile(k.t, filepath.Join(k.t.TempDir(), "broker.p12"), store),
		of + "ssl.keystore.type":     "PKCS12", of + "ssl.keystore.password": "sesame", of + "ssl.key.password": "sesame",
	}
}

func (k *secured) admin() *kadm.Client { return kadm.NewClient(k.Client()) }

// addPasswords are those of SCRAM.
func (k *secured) addPasswords() {
	k.t.Helper()
	if k.old() {
		for _, p := range []string{program, nodes} {
			k.configure(p, fmt.Sprintf("SCRAM-SHA-512=[password=%s]", secret(p)))
		}
		return
	}
	var all []kadm.UpsertSCRAM
	for _, p := range []string{program, nodes} {
		all = append(all, kadm.UpsertSCRAM{User: p, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: secret(p)})
	}
	done, err := k.admin().AlterUserSCRAMs(k.t.Context(), nil, all)
	if err = errors.Join(err, done.Error()); err != nil {
		k.t.Fatal(err)
	}
}

// configure sets something of a user where only ZooKeeper takes it.
func (k *secured) configure(user, config string) {
	k.t.Helper()
	_, port, _ := net.SplitHostPort(k.Bootstrap)
	n, err := strconv.Atoi(port)
	require.NoError(k.t, err)
	k.Tool("kafka.admin.ConfigCommand", "--zookeeper", fmt.Sprintf("127.0.0.1:%d", n+100), "--alter", "--add-config", config, "--entity-type", "users", "--entity-name", user)
}

// quota is what a principal may read and write in the mean of ten seconds, in bytes a second: less than the jobs would.
const quota = 2_000

func (k *secured) limit(users ...string) {
	k.t.Helper()
	var all []kadm.AlterClientQuotaEntry
	for _, user := range users {
		if k.old() {
			k.configure(user, fmt.Sprintf("consumer_byte_rate=%d,producer_byte_rate=%d", quota, quota))
			continue
		}
		all = append(all, kadm.AlterClientQuotaEntry{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new(user)}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: quota}, {Key: "producer_byte_rate", Value: quota}},
		})
	}
	if len(all) == 0 {
		return
	}
	done, err := k.admin().AlterClientQuotas(k.t.Context(), all)
	for _, d := range done {
		err = errors.Join(err, d.Err)
	}
	require.NoError(k.t, err)
}

// allow grants rights to a principal.
func (k *secured) allow(principal string, on *kadm.ACLBuilder, operations ...kadm.ACLOperation) {
	k.t.Helper()
	ctx, cancel := context.WithTimeout(k.t.Context(), harness.Patience())
	defer cancel()
	done, err := k.admin().CreateACLs(ctx, on.Allow("User:"+principal).AllowHosts("*").Operations(operations...).ResourcePatternType(kadm.ACLPatternLiteral))
	for _, d := range done {
		err = errors.Join(err, d.Err)
	}
	require.NoError(k.t, err)
}

// tokenServer gives tokens to both principals. The broker believes who a token says that it is of.
func tokenServer(t *testing.T) *httptest.Server {
	part := func(v any) string {
		raw, err := json.Marshal(v)
		if err != nil {
			t.Error(err)
		}
		return base64.RawURLEncoding.EncodeToString(raw)
	}
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, given, _ := r.BasicAuth()
		if r.FormValue("grant_type") != "client_credentials" || given != secret(id) {
			http.Error(w, `{"error": "invalid_client"}`, http.StatusUnauthorized)
			return
		}
		now := time.Now().Unix()
		token := part(map[string]string{"alg": "none"}) + "." + part(map[string]any{"sub": id, "iat": now, "exp": now + 60}) + "."
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": %q, "expires_in": 60}`, token)
	}))
	t.Cleanup(s.Close)
	return s
}

// authority is that of the token server, in PEM.
func (k *secured) authority() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: k.tokens.Certificate().Raw}))
}

// keystore makes PKCS#12 of a certificate and its key in PEM.
func keystore(cert, key []byte, password string) ([]byte, error) {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	return pkcs12.Modern.Encode(pair.PrivateKey, pair.Leaf, nil, password)
}
