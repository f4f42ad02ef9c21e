package access

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/config"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// OIDC is an OpenID Connect issuer whose ID tokens the cluster accepts.
type OIDC struct {
	Issuer, ClientID, ClientSecret string
	Scopes                         []string
	// Client is the HTTP client for the issuer. It trusts the CAs of access.oidc.ca-file.
	Client *http.Client
}

// OIDCPrefix is prepended to the names of the issuer's users and groups, so that no such name can be mistaken for that of the
// holder of a certificate.
const OIDCPrefix = "oidc:"

const (
	// issuerTimeout bounds one request to the issuer.
	issuerTimeout = 4 * time.Second
	// fetchPause is the minimum time between two fetches of the keys, because anybody can send a token with an unknown key.
	fetchPause = time.Second
	// keysLast is how often the issuer's keys are fetched again. A key that the issuer has withdrawn can therefore stay valid for
	// this long.
	keysLast = 10 * time.Minute
	// maxKeysBytes is the maximum size of the key set that is read from the issuer.
	maxKeysBytes = 1 << 20
)

// algorithms lists the accepted signature algorithms, all of which use public keys.
var algorithms = []string{oidc.RS256, oidc.RS384, oidc.RS512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.EdDSA}

// issuer verifies the tokens of an OIDC provider. It does not contact the provider until a token arrives, so that a node can start
// while the provider is down. It caches the provider's keys itself, because the OIDC library's key set queries the provider after
// every bad signature, keeps withdrawn keys, and cannot distinguish an outage from a forgery.
type issuer struct {
	cfg    config.OIDC
	client *http.Client
	keys   atomic.Pointer[oidc.StaticKeySet]

	// `turn` guards the remaining fields. A goroutine holds `turn` while fetching the provider's keys.
	turn    chan struct{}
	tried   time.Time
	problem error
}

func newIssuer(cfg config.OIDC) (*issuer, error) {
	if cfg.Issuer == "" {
		return nil, nil
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if cfg.CAFile != "" {
		pem, err := os.ReadFile(cfg.CAFile)
		if err != nil {
			return nil, fmt.Errorf("access.oidc.ca-file: %w", err)
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
		if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("access.oidc.ca-file: %s contains no PEM certificate", cfg.CAFile)
		}
	}
	return &issuer{cfg: cfg, client: &http.Client{Transport: transport, Timeout: issuerTimeout}, turn: make(chan struct{}, 1)}, nil
}

// refresh makes sure that the keys were fetched after this call began. After an error, the previous keys remain in use.
func (i *issuer) refresh(ctx context.Context) error {
	asked := time.Now()
	select {
	case i.turn <- struct{}{}:
		defer func() { <-i.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if i.tried.After(asked) {
		return i.problem
	}
	select {
	case <-time.After(time.Until(i.tried.Add(fetchPause))):
	case <-ctx.Done():
		return ctx.Err()
	}
	i.tried = time.Now()
	i.problem = i.fetch(context.WithoutCancel(ctx)) // others wait for the same answer
	return i.problem
}

func (i *issuer) fetch(ctx context.Context) error {
	provider, err := oidc.NewProvider(oidc.ClientContext(ctx, i.client), i.cfg.Issuer)
	if err != nil && (strings.HasPrefix(err.Error(), "401 ") || strings.HasPrefix(err.Error(), "403 ")) { // the library's error is only a string
		return fmt.Errorf("the OIDC issuer answers %s to a request without credentials; in Kubernetes, bind the role system:service-account-issuer-discovery to system:unauthenticated", err.Error()[:3])
	}
	if err != nil {
		return err
	}
	var where struct {
		URL string `json:"jwks_uri"`
	}
	if err := provider.Claims(&where); err != nil {
		return err
	}
	if !config.SafeURL(where.URL) {
		return fmt.Errorf("the issuer publishes its keys at %q, but an https address is required", where.URL)
	}
	answer, err := i.client.Get(where.URL)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	var set struct{ Keys []json.RawMessage }
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxKeysBytes)).Decode(&set); err != nil || len(set.Keys) == 0 {
		return fmt.Errorf("the OIDC issuer's key endpoint %s returned no signing keys (HTTP status %s)", where.URL, answer.Status)
	}
	keys := &oidc.StaticKeySet{}
	for _, raw := range set.Keys {
		var k jose.JSONWebKey
		if json.Unmarshal(raw, &k) == nil && k.IsPublic() && k.Use != "enc" { // a set may have keys of other kinds, too
			keys.PublicKeys = append(keys.PublicKeys, k.Key)
		}
	}
	i.keys.Store(keys)
	return nil
}

// keepFresh periodically fetches the issuer's keys until ctx ends, so that withdrawn keys are dropped.
func (i *issuer) keepFresh(ctx context.Context) {
	tick := time.NewTicker(keysLast)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if i.keys.Load() != nil {
			_ = i.refresh(ctx) // the previous keys remain; the error is reported when a token uses another key
		}
	}
}

// signature verifies a signature and keeps the error, because the library passes on only an error's text.
type signature struct {
	issuer *issuer
	outage error
	forged bool
}

// VerifySignature implements oidc.KeySet.
func (s *signature) VerifySignature(ctx context.Context, jwt string) ([]byte, error) {
	if keys := s.issuer.keys.Load(); keys != nil {
		if payload, err := keys.VerifySignature(ctx, jwt); err == nil {
			return payload, nil
		}
	}
	s.outage = s.issuer.refresh(ctx)
	if s.outage != nil {
		return nil, s.outage
	}
	payload, err := s.issuer.keys.Load().VerifySignature(ctx, jwt)
	s.forged = err != nil
	return payload, err
}

// identify verifies a token and reads its claims.
func (i *issuer) identify(ctx context.Context, raw string) (Identity, *holdfastv1.Error) {
	s := &signature{issuer: i}
	token, err := oidc.NewVerifier(i.cfg.Issuer, s, &oidc.Config{SkipClientIDCheck: true, SupportedSigningAlgs: algorithms}).Verify(ctx, raw)
	var expired *oidc.TokenExpiredError
	switch {
	case s.outage != nil:
		e := coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_ISSUER_UNAVAILABLE,
			fmt.Sprintf("the token cannot be checked, because this node cannot fetch the keys of %s: %s", i.cfg.Issuer, failure.Cut(s.outage.Error(), 4*failure.MaxShownBytes)))
		e.Outcome = holdfastv1.Outcome_OUTCOME_NOT_APPLIED
		return Identity{}, e
	case s.forged:
		return Identity{}, unauthenticated("the token is not signed by %s", i.cfg.Issuer)
	case errors.As(err, &expired):
		return Identity{}, hasExpired(expired.Expiry)
	case err != nil:
		return Identity{}, unauthenticated("the token is not valid: %s", failure.Cut(strings.TrimPrefix(err.Error(), "oidc: "), failure.MaxShownBytes))
	}
	var claims map[string]any
	if err := token.Claims(&claims); err != nil {
		return Identity{}, unauthenticated("the claims of the token cannot be read")
	}
	accepted := append(words(i.cfg.Audiences), i.cfg.ClientID)
	if !slices.ContainsFunc(token.Audience, func(a string) bool { return slices.Contains(accepted, a) }) {
		remedy := ""
		if claims["azp"] == i.cfg.ClientID {
			remedy = "; it was issued to this client, so have the issuer add the client to the audience (in Keycloak: an audience mapper)"
		}
		return Identity{}, unauthenticated("the token is for the audience %.64q, and this cluster accepts %q%s", token.Audience, accepted, remedy)
	}
	return i.ofClaims(claims, token.Expiry)
}

func (i *issuer) ofClaims(claims map[string]any, expires time.Time) (Identity, *holdfastv1.Error) {
	// Some issuers encode the boolean as a string.
	verified, user := fmt.Sprint(claims["email_verified"]), i.cfg.UserClaim
	switch {
	case user == "email" && verified == "false":
		return Identity{}, unauthenticated("the issuer has not verified the email address in the token")
	case user == "" && verified == "true" && claims["email"] != nil:
		user = "email"
	case user == "":
		user = "sub"
	}
	name, _ := claim(claims, user).(string)
	if name == "" {
		return Identity{}, unauthenticated("the token has no claim %q, which names the user (access.oidc.user-claim)", user)
	}
	id := Identity{Name: OIDCPrefix + name, Expires: expires, Source: ByOIDC}
	groups, isList := claim(claims, i.cfg.GroupsClaim).([]any)
	if !isList {
		groups = []any{claim(claims, i.cfg.GroupsClaim)}
	}
	for _, g := range groups {
		if name, ok := g.(string); ok {
			id.Groups = append(id.Groups, OIDCPrefix+name)
		}
	}
	id.Remark = i.missingGroups(claims)
	return id, nil
}

// missingGroups explains why a token has no groups claim. It returns "" if the token has one.
func (i *issuer) missingGroups(claims map[string]any) string {
	switch name := i.cfg.GroupsClaim; {
	case name == "" || claim(claims, name) != nil:
		return ""
	case claim(claims, "_claim_names."+name) != nil || claims["hasgroups"] != nil:
		return "The user has no groups here, because the issuer has left them out of the token, as Entra does above 200; " +
			"use app roles (access.oidc.groups-claim: roles), or have it send only the groups that are assigned to the application"
	default:
		return fmt.Sprintf("The user has no groups here, because the token has no claim %q (access.oidc.groups-claim); "+
			"docs/reference/security.md has the settings for each issuer", name)
	}
}

// claim returns the claim with the given name. If there is none, claim treats the name as the path of a nested claim, as in
// realm_access.roles. The name of the outer claim may itself contain dots, as in kubernetes.io.namespace.
func claim(claims map[string]any, name string) any {
	if v, ok := claims[name]; ok {
		return v
	}
	for i, c := range name {
		if within, ok := claims[name[:i]].(map[string]any); ok && c == '.' {
			return claim(within, name[i+1:])
		}
	}
	return nil
}

// words splits a list at commas and spaces.
func words(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }
