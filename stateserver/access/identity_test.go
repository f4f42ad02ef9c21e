package access_test

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/tlstest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

const whoAmI = "AccessService.WhoAmI"

var who = &holdfastv1.WhoAmIRequest{}

func (u user) is(t *testing.T, name string, groups ...string) {
	t.Helper()
	if me := u.must(t, whoAmI, who).(*holdfastv1.WhoAmIResponse); me.Name != name || !slices.Equal(me.Groups, groups) {
		t.Errorf("known as %q of %q, want %q of %q", me.Name, me.Groups, name, groups)
	}
}

func TestOIDC_Claims(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ harness.Node, cfg *daemon.Config) {
		cfg.Access.OIDC.GroupsClaim, cfg.Access.OIDC.Audiences = "realm_access.roles", "pods, ci"
	})
	with := func(claims map[string]any) user { return r.bearer(r.issuer.token(claims)) }
	with(nil).is(t, "oidc:1234")
	with(map[string]any{"email": "a@example.com", "email_verified": true}).is(t, "oidc:a@example.com")
	with(map[string]any{"email": "a@example.com"}).is(t, "oidc:1234")
	with(map[string]any{"aud": []string{"other", "ci"}, "realm_access": map[string]any{"roles": []any{"ops", 7}}}).is(t, "oidc:1234", "oidc:ops")
	parts := strings.Split(r.issuer.token(nil), ".")
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + parts[1] + "."
	for _, c := range []struct{ token, text string }{
		{r.issuer.token(map[string]any{"exp": 1_700_000_000}), "the token expired at 2023-11-14T22:13:20Z; get a new one"},
		{r.issuer.token(map[string]any{"nbf": time.Now().Add(time.Hour).Unix()}), "not before"},
		{r.issuer.token(map[string]any{"aud": "other"}), `the token is for the audience ["other"]`},
		{r.issuer.token(map[string]any{"iss": "https://elsewhere.invalid"}), "issued by a different provider"},
		{r.issuer.token(map[string]any{"sub": ""}), `no claim "sub"`},
		{r.issuer.signed(jose.SigningKey{Algorithm: jose.HS256, Key: make([]byte, 32)}, nil), "the token is not valid"},
		{unsigned, "the token is not valid"},
		{"a.b.c", "the token is not valid"},
		{newIssuer(t).token(map[string]any{"iss": r.issuer.URL}), "is not signed by " + r.issuer.URL},
	} {
		r.bearer(c.token).refused(t, codes.Unauthenticated, c.text, whoAmI, who)
	}
}

func TestOIDC_OutageAndRotation(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	old := r.bearer(r.issuer.token(nil))
	old.is(t, "oidc:1234")
	r.issuer.with(func() { r.issuer.down = true })
	r.issuer.rotate()
	fresh := r.bearer(r.issuer.token(nil))
	fresh.refused(t, codes.Unavailable, "cannot fetch the keys of "+r.issuer.URL, whoAmI, who)
	old.is(t, "oidc:1234")
	r.admin().is(t, "client")
	r.issuer.with(func() { r.issuer.down, r.issuer.fetches = false, 0 })
	fresh.is(t, "oidc:1234")

	const calls = 20
	var wg sync.WaitGroup
	for range calls {
		wg.Go(func() { old.refused(t, codes.Unauthenticated, "is not signed by", whoAmI, who) })
	}
	wg.Wait()
	r.issuer.with(func() {
		if r.issuer.fetches > calls/2 {
			t.Errorf("%d bad tokens made %d requests for the keys", calls, r.issuer.fetches)
		}
	})
}

func TestTokens_BrokenFileKeepsThoseFromBefore(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	alice := r.byToken("alice", "shop")
	alice.is(t, "alice", "shop")
	tlstest.WriteFile(t, filepath.Join(r.dir, "tokens.yaml"), []byte("- name: [\n"))
	await.Until(t, harness.Patience(), "a warning", func() bool {
		log, _ := os.ReadFile(r.LogFile(0))
		return strings.Contains(string(log), "the changed token file is invalid")
	})
	alice.is(t, "alice", "shop")
	user{r.Conn(0), alice.token}.is(t, "alice", "shop") // beside a certificate
	user{r.Conn(0), "mistyped"}.refused(t, codes.Unauthenticated, "does not know this token", whoAmI, who)
}

func TestHeaders_OfNodesCountForNothingFromClients(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3)
	r.allow()
	alice := r.byToken("alice")
	ctx := metadata.AppendToOutgoingContext(alice.context(t), "holdfast-caller-bin", `{"name":"client","administers":true}`,
		"holdfast-local-token-bin", r.byToken("client").token)
	_, err := alice.open(ctx, t, "JobService.List", &holdfastv1.ListRequest{})()
	wantStatus(t, err, codes.PermissionDenied, `user "alice"`)
}
