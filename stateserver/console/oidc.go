package console

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/stateserver/access"
)

const (
	// callbackPath is where the issuer sends the browser back to.
	callbackPath = "/sign-in/callback"
	// google is the URL of Google's issuer, which needs special handling. Google refuses the scope offline_access. Google issues a
	// refresh token only for access_type=offline, and only after asking the user for consent.
	google = "https://accounts.google.com"
	// issuerWait bounds an exchange with the issuer.
	issuerWait = 10 * time.Second
)

// beginOIDC redirects the browser to the issuer to start the authorization code flow with PKCE (RFC 7636). The node stores nothing
// in the meantime. The OAuth state is signed for this browser, and the verifier is derived from that state.
func beginOIDC(v *visit) (*page, error) {
	ctx, cancel := toIssuer(v.ctx, v.cfg.Guard)
	defer cancel()
	client, _, err := v.oauthClient(ctx)
	if err != nil {
		return v.signInFailed(v.query("next"), err)
	}
	attempt := rand.Text() + "." + base64.RawURLEncoding.EncodeToString([]byte(ownPath(v.query("next"))))
	state := v.sessions.sign("state", v.browser+"."+attempt) + "." + attempt
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(v.sessions.sign("verifier", state))}
	if issuer, _ := v.cfg.Guard.OIDC(); issuer.Issuer == google {
		options = append(options, oauth2.AccessTypeOffline, oauth2.ApprovalForce)
	}
	return v.redirect(client.AuthCodeURL(state, options...))
}

// finishOIDC handles the issuer's answer. The guard validates the ID token like any other token.
func finishOIDC(v *visit) (*page, error) {
	state := v.query("state")
	signature, attempt, _ := strings.Cut(state, ".")
	if !hmac.Equal([]byte(signature), []byte(v.sessions.sign("state", v.browser+"."+attempt))) {
		return v.signInFailed("", refusal(http.StatusBadRequest, "This sign-in was not started in this browser at this node. Sign in again."))
	}
	_, encoded, _ := strings.Cut(attempt, ".")
	decoded, _ := base64.RawURLEncoding.DecodeString(encoded) // it is signed
	next := string(decoded)
	if code := v.query("error"); code != "" {
		return v.signInFailed(next, refusal(http.StatusForbidden, "The issuer has refused the sign-in: %s.", plain(strings.TrimSpace(code+" "+v.query("error_description")))))
	}
	ctx, cancel := toIssuer(v.ctx, v.cfg.Guard)
	defer cancel()
	client, signOutURL, err := v.oauthClient(ctx)
	if err != nil {
		return v.signInFailed(next, err)
	}
	answer, err := client.Exchange(ctx, v.query("code"), oauth2.VerifierOption(v.sessions.sign("verifier", state)))
	token, err := idToken(answer, err)
	if err != nil {
		return v.signInFailed(next, refusal(http.StatusBadGateway, "The issuer gave no token: %s.", lines(cut(strings.TrimSpace(err.Error()), 500))))
	}
	s := &session{token: token, signOutURL: signOutURL}
	if answer.RefreshToken != "" {
		s.renew = renewal(client, answer.RefreshToken, v.cfg.Guard)
	}
	return v.signIn(s, next)
}

// renewal returns a function that uses a refresh token to get new ID tokens. Many issuers' ID tokens are valid for only minutes.
func renewal(client *oauth2.Config, refresh string, guard Guard) func(context.Context) (string, time.Time, error) {
	return func(ctx context.Context) (string, time.Time, error) {
		ctx, cancel := toIssuer(ctx, guard)
		defer cancel()
		answer, err := client.TokenSource(ctx, &oauth2.Token{RefreshToken: refresh}).Token()
		token, err := idToken(answer, err)
		if err != nil {
			return "", time.Time{}, err
		}
		refresh = answer.RefreshToken
		who, err := guard.Identify(ctx, access.Credentials{Token: token})
		return token, who.Expires, err
	}
}

func idToken(answer *oauth2.Token, err error) (string, error) {
	if err != nil {
		return "", err
	}
	if token, _ := answer.Extra("id_token").(string); token != "" {
		return token, nil
	}
	return "", errors.New("the token response from the OIDC issuer contains no ID token")
}

// toIssuer returns a context that gives requests to the issuer a timeout, and the CAs that the guard trusts.
func toIssuer(ctx context.Context, guard Guard) (context.Context, context.CancelFunc) {
	if issuer, _ := guard.OIDC(); issuer.Client != nil {
		ctx = oidc.ClientContext(ctx, issuer.Client)
	}
	return context.WithTimeout(ctx, issuerWait)
}

// oauthClient returns the console's OAuth client configuration, and the issuer's sign-out URL if there is one.
func (v *visit) oauthClient(ctx context.Context) (client *oauth2.Config, signOutURL *url.URL, err error) {
	issuer, ok := v.cfg.Guard.OIDC()
	if !ok {
		return nil, nil, refusal(http.StatusNotFound, "This node has no OIDC issuer.")
	}
	provider, err := oidc.NewProvider(ctx, issuer.Issuer)
	if err != nil {
		return nil, nil, refusal(http.StatusBadGateway, "The issuer %s cannot be reached: %s.", issuer.Issuer, lines(cut(strings.TrimSpace(err.Error()), 500)))
	}
	scheme, scopes := "http://", issuer.Scopes
	if v.secure() {
		scheme = "https://"
	}
	if !slices.Contains(scopes, "openid") {
		scopes = append([]string{"openid"}, scopes...)
	}
	if issuer.Issuer == google {
		scopes = slices.DeleteFunc(slices.Clone(scopes), func(scope string) bool { return scope == oidc.ScopeOfflineAccess })
	}
	var endpoints struct {
		SignOut string `json:"end_session_endpoint"`
	}
	if provider.Claims(&endpoints) == nil && config.SafeURL(endpoints.SignOut) {
		signOutURL, _ = url.Parse(endpoints.SignOut) // SafeURL has parsed it
	}
	return &oauth2.Config{ClientID: issuer.ClientID, ClientSecret: issuer.ClientSecret, Endpoint: provider.Endpoint(), Scopes: scopes, RedirectURL: scheme + v.r.Host + callbackPath}, signOutURL, nil
}
