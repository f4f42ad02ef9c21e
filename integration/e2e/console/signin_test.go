//go:build full

package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/oauth2"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/tlstest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/access/tokens"
)

// startIssuer serves OpenID Connect by HTTPS, and lets everybody in as ada of the group ops. It returns the variables of its clients.
func startIssuer(t *testing.T) []string {
	key, keyErr := rsa.GenerateKey(rand.Reader, 2048)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key}, nil)
	require.NoError(t, cmp.Or(keyErr, err))
	mux := http.NewServeMux()
	server := httptest.NewTLSServer(mux)
	t.Cleanup(server.Close)
	answer := func(w http.ResponseWriter, v any) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(v) // the node says what it lacks
	}
	var challenges sync.Map // by code
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, map[string]string{"issuer": server.URL, "authorization_endpoint": server.URL + "/authorize", "token_endpoint": server.URL + "/token", "jwks_uri": server.URL + "/keys"})
	})
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), Algorithm: "RS256", Use: "sig"}}})
	})
	mux.HandleFunc("/authorize", func(w http.ResponseWriter, q *http.Request) {
		code := rand.Text()
		challenges.Store(code, q.FormValue("code_challenge"))
		back := q.FormValue("redirect_uri") + "?" + url.Values{"code": {code}, "state": {q.FormValue("state")}}.Encode()
		fmt.Fprintf(w, `<!doctype html><a href="%s">Continue as Ada</a>`, html.EscapeString(back))
	})
	mux.HandleFunc("/token", func(w http.ResponseWriter, q *http.Request) {
		_, secret, _ := q.BasicAuth()
		challenge, _ := challenges.LoadAndDelete(q.FormValue("code"))
		token, err := jwt.Signed(signer).Claims(map[string]any{
			"iss": server.URL, "aud": "holdfast", "sub": "ada", "groups": []string{"ops"}, "exp": time.Now().Add(time.Hour).Unix(),
		}).Serialize()
		if err != nil || secret != "sesame" || challenge != oauth2.S256ChallengeFromVerifier(q.FormValue("code_verifier")) {
			http.Error(w, "refused", http.StatusBadRequest)
			return
		}
		answer(w, map[string]string{"access_token": "unused", "id_token": token})
	})
	authority := filepath.Join(t.TempDir(), "issuer.crt")
	tlstest.WriteFile(t, authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	return []string{
		"HOLDFAST_ACCESS_OIDC_ISSUER=" + server.URL, "HOLDFAST_ACCESS_OIDC_CA_FILE=" + authority,
		"HOLDFAST_ACCESS_OIDC_CLIENT_ID=holdfast", "HOLDFAST_ACCESS_OIDC_CLIENT_SECRET=sesame",
	}
}

// TestConsole_SignIn has a cluster with client certificates and rules. The browser has no certificate.
func TestConsole_SignIn(t *testing.T) {
	file, audit, token := filepath.Join(t.TempDir(), "tokens.yaml"), filepath.Join(t.TempDir(), "audit.log"), tokens.New()
	issue := func(expires time.Time) {
		raw, err := tokens.Format([]tokens.Entry{{Name: "viewer", SHA256: tokens.Hash(token), Expires: expires}})
		require.NoError(t, err)
		tlstest.WriteFile(t, file, raw)
	}
	issue(time.Time{})
	env := append(startIssuer(t), "HOLDFAST_ACCESS_TOKENS_FILE="+file, "HOLDFAST_ACCESS_AUDIT_FILE="+audit)
	r, b := startRig(t, harness.Options{TLS: true, Env: env}), startBrowser(t)
	r.run("words", r.words)
	r.run("payments", r.payments)
	if err := r.Anywhere("setting rules", func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := holdfastv1.NewAccessServiceClient(conn).SetRules(ctx, &holdfastv1.SetRulesRequest{Rules: &holdfastv1.Rules{Grants: []*holdfastv1.Grant{
			{User: "client", Role: access.Administer, Jobs: "*"}, {User: "viewer", Role: access.Look, Jobs: "words"}, {Group: "oidc:ops", Role: access.Operate, Jobs: "*"},
		}}})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	console := r.console(r.Followers()[0])

	b.open(console + "/jobs/words/checkpoints")
	b.do("fill", "Token", "mistyped")
	b.click("Sign in")
	b.shows("does not know this token")
	b.inspect("sign-in")
	b.do("fill", "Token", token)
	b.click("Sign in")
	b.shows("viewer", "Latest completed checkpoint")
	if buttons := b.text(".heading a"); buttons != "" {
		t.Errorf("the viewer has the buttons %q", buttons)
	}
	b.click("State")
	b.shows("the role read-state")
	b.inspect("not-allowed")
	if status := b.open(console + "/jobs/payments"); status != http.StatusForbidden {
		t.Errorf("another job has the status %d", status)
	}
	b.shows("role look")
	b.click("Jobs")
	b.shows("words", "3 / 3")
	if strings.Contains(b.text("main"), "payments") {
		t.Error("the overview lists a job that the viewer may not see")
	}
	issue(time.Now().Add(-time.Minute))
	b.shows("The token expired at")
	b.inspect("expired")

	b.click("Sign in", `Sign in at 127\.0\.0\.1:\d+`, "Continue as Ada")
	b.shows("oidc:ada")
	b.click("payments", "Cancel", "Cancel the job")
	r.WaitStatus("payments", holdfastv1.JobStatus_JOB_STATUS_CANCELED)
	r.Until("the audit log to name who did it", func() error {
		raw, err := os.ReadFile(audit)
		if !slices.ContainsFunc(strings.Split(string(raw), "\n"), func(line string) bool { return strings.Contains(line, "Cancel") && strings.Contains(line, "oidc:ada") }) {
			return fmt.Errorf("it has (%w):\n%s", err, raw)
		}
		return nil
	})
	b.click("Sign out", "Nodes")
	b.shows("With a token")

	// Looking whether the other nodes are there is no refused connection to them.
	for _, i := range r.RunningNodes() {
		for line := range strings.Lines(r.Log(i)) {
			if strings.Contains(line, "client connection refused") {
				t.Errorf("%s logged: %s", r.Node(i).Name, line)
			}
		}
	}
}
