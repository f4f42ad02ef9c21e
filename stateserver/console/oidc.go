package console

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"github.com/holdfast-io/holdfast/stateserver/access"
)

const (
	// callbackPath is where the issuer sends the browser back to.
	callbackPath = "/sign-in/callback"
	// issuerWait bounds an exchange with the issuer.
	issuerWait = 10 * time.Second
	// maxDiscoveryBytes bounds what the issuer says about itself.
	maxDiscoveryBytes = 1 << 20
)

// beginOIDC sends the browser to the issuer: the authorization code flow with PKCE (RFC 7636). The node remembers nothing
// meanwhile. The state is signed for this browser, and the verifier follows from the state.
func beginOIDC(v *visit) (*page, error) {
	ctx, cancel := context.WithTimeout(v.ctx, issuerWait)
	defer cancel()
	client, err := v.oauthClient(ctx)
	if err != nil {
		return v.signInFailed(v.query("next"), err)
	}
	attempt := rand.Text() + "." + base64.RawURLEncoding.EncodeToString([]byte(ownPath(v.query("next"))))
	state := v.sessions.sign("state", v.browser+"."+attempt) + "." + attempt
	return v.redirect(client.AuthCodeURL(state, oauth2.S256ChallengeOption(v.sessions.sign("verifier", state))))
}

// finishOIDC takes the answer of the issuer. The guard judges the ID token, as it does any token.
func finishOIDC(v *visit) (*page, error) {
	state := v.query("state")
	signature, attempt, _ := strings.Cut(state, ".")
	if !hmac.Equal([]byte(signature), []byte(v.sessions.sign("state", v.browser+"."+attempt))) {
		return v.signInFailed("", refusal(http.StatusBadRequest, "This sign-in was not begun in this browser at this node. Begin again."))
	}
	_, encoded, _ := strings.Cut(attempt, ".")
	decoded, _ := base64.RawURLEncoding.DecodeString(encoded) // it is signed
	next := string(decoded)
	if code := v.query("error"); code != "" {
		return v.signInFailed(next, refusal(http.StatusForbidden, "The issuer has refused the sign-in: %s.", plain(strings.TrimSpace(code+" "+v.query("error_description")))))
	}
	ctx, cancel := context.WithTimeout(v.ctx, issuerWait)
	defer cancel()
	client, err := v.oauthClient(ctx)
	if err != nil {
		return v.signInFailed(next, err)
	}
	answer, err := client.Exchange(ctx, v.query("code"), oauth2.VerifierOption(v.sessions.sign("verifier", state)))
	token, err := idToken(answer, err)
	if err != nil {
		return v.signInFailed(next, refusal(http.StatusBadGateway, "The issuer gave no token: %s.", plain(err.Error())))
	}
	s := &session{token: token}
	if answer.RefreshToken != "" {
		s.renew = renewal(client, answer.RefreshToken, v.cfg.Guard)
	}
	return v.signIn(s, next)
}

// renewal gets ID tokens by a refresh token: many issuers make them for minutes only.
func renewal(client *oauth2.Config, refresh string, guard Guard) func(context.Context) (string, time.Time, error) {
	return func(ctx context.Context) (string, time.Time, error) {
		ctx, cancel := context.WithTimeout(ctx, issuerWait)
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
	return "", errors.New("its answer has no ID token")
}

// oauthClient is the console as a client of the issuer.
func (v *visit) oauthClient(ctx context.Context) (*oauth2.Config, error) {
	issuer, ok := v.cfg.Guard.OIDC()
	if !ok {
		return nil, refusal(http.StatusNotFound, "This node has no OIDC issuer.")
	}
	endpoint, err := discover(ctx, issuer.Issuer)
	if err != nil {
		return nil, refusal(http.StatusBadGateway, "The issuer %s cannot be asked: %s.", issuer.Issuer, plain(err.Error()))
	}
	scheme, scopes := "http://", issuer.Scopes
	if v.secure() {
		scheme = "https://"
	}
	if !slices.Contains(scopes, "openid") {
		scopes = append([]string{"openid"}, scopes...)
	}
	return &oauth2.Config{ClientID: issuer.ClientID, ClientSecret: issuer.ClientSecret, Endpoint: endpoint, Scopes: scopes, RedirectURL: scheme + v.r.Host + callbackPath}, nil
}

// discover asks an issuer where its endpoints are (OpenID Connect Discovery 1.0, section 4).
func discover(ctx context.Context, issuer string) (none oauth2.Endpoint, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(issuer, "/")+"/.well-known/openid-configuration", nil)
	if err != nil {
		return none, err
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return none, err
	}
	defer answer.Body.Close()
	var found struct {
		Authorization string `json:"authorization_endpoint"`
		Token         string `json:"token_endpoint"`
	}
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxDiscoveryBytes)).Decode(&found); err != nil || found.Authorization == "" || found.Token == "" {
		return none, fmt.Errorf("%s answers %s, and names no endpoints", request.URL, answer.Status)
	}
	return oauth2.Endpoint{AuthURL: found.Authorization, TokenURL: found.Token}, nil
}
