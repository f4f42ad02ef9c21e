package access_test

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

type claims = map[string]any

// issuers has the claims of each issuer's tokens once it is set up as the manual says, and the scopes without which it would not send
// them, or no refresh token.
var issuers = map[string]struct {
	claims claims
	scopes []string
}{
	"Keycloak": {claims{"azp": "holdfast", "email": "ann@example.com", "email_verified": true, "realm_access": claims{"roles": []string{"shop"}}}, []string{"email"}},
	"Entra": {claims{"sub": "AAAAAAAAAAAAAAAAAAAAAIkzqFVrSaSaFHy782bbtaQ", "oid": "0f8fad5b-d9cb-469f-a165-70867728950e", "preferred_username": "ann@example.com",
		"roles": []string{"shop"}}, []string{"profile", "offline_access"}},
	"Google":     {claims{"email": "ann@example.com", "email_verified": true, "hd": "example.com"}, []string{"email"}},
	"Okta":       {claims{"sub": "00u1abcd", "preferred_username": "ann@example.com", "groups": []string{"shop"}}, []string{"profile", "offline_access"}},
	"Kubernetes": {claims{"aud": []string{"holdfast"}, "sub": "system:serviceaccount:shop:orders", "kubernetes.io": claims{"namespace": "shop"}}, nil},
}

func TestOIDC_TableOfIssuers(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/security.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, issuer := range issuers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, row, found := strings.Cut(string(page), "\n| "+name+" | ")
			if !found {
				t.Fatal("docs/reference/security.md has no row for it")
			}
			cells := strings.SplitN(strings.NewReplacer("`", "", "–", "").Replace(row), " | ", 7)
			userClaim, groupsClaim, scopes, user, group := cells[1], cells[2], cells[3], cells[4], cells[5]
			r := newRig(t, 1, func(_ harness.Node, cfg *daemon.Config) {
				o := &cfg.Access.OIDC
				o.UserClaim, o.GroupsClaim, o.Scopes = userClaim, cmp.Or(groupsClaim, o.GroupsClaim), cmp.Or(scopes, o.Scopes)
				for _, scope := range issuer.scopes {
					if !slices.Contains(strings.Split(o.Scopes, ","), scope) {
						t.Errorf("the scopes %s lack %s", o.Scopes, scope)
					}
				}
			})
			r.allow(&holdfastv1.Grant{Group: group, Role: access.Look, Jobs: "*"})
			ann := r.bearer(r.issuer.token(issuer.claims))
			ann.is(t, user, group)
			ann.must(t, "JobService.List", &holdfastv1.ListRequest{})
		})
	}
}

func TestOIDC_RefusalsNameTheSettingThatIsMissing(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.allow()
	for _, c := range []struct {
		claims claims
		code   codes.Code
		text   string
	}{
		{nil, codes.PermissionDenied, `the token has no claim "groups" (access.oidc.groups-claim)`},
		{claims{"_claim_names": claims{"groups": "src1"}, "_claim_sources": claims{"src1": claims{"endpoint": "https://graph.invalid"}}}, codes.PermissionDenied, "as Entra does above 200"},
		{claims{"aud": "account", "azp": "holdfast"}, codes.Unauthenticated, "an audience mapper"},
	} {
		r.bearer(r.issuer.token(c.claims)).refused(t, c.code, c.text, "JobService.List", &holdfastv1.ListRequest{})
	}

	apiServer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer apiServer.Close()
	r = newRig(t, 1, func(_ harness.Node, cfg *daemon.Config) { cfg.Access.OIDC.Issuer = apiServer.URL })
	r.bearer(r.issuer.token(claims{"iss": apiServer.URL})).refused(t, codes.Unavailable, "system:service-account-issuer-discovery to system:unauthenticated", whoAmI, who)
}
