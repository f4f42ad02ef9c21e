package kafkaconf

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// Token is a bearer token for one connection.
type Token struct {
	Value string
	// Extensions are sent to the broker with the token.
	Extensions map[string]string
}

// oauthLogin holds the properties for OAUTHBEARER.
type oauthLogin struct {
	token, method     string
	endpoint          *url.URL
	id, secret, scope string
	extensions        map[string]string
}

// setEndpoint sets the address of the token endpoint. As in KIP-768, the endpoint may also be a file.
func (l *oauthLogin) setEndpoint(value string) error {
	u, err := url.Parse(value)
	if err != nil || (u.Scheme != "https" && u.Scheme != "http" || u.Host == "") && (u.Scheme != "file" || u.Path == "") {
		return errors.New("it must be the address of a token endpoint, as in https://login.example.com/oauth2/token, or a file with a token, as in file:///run/token")
	}
	l.endpoint = u
	return nil
}

func (l *oauthLogin) setExtensions(value string) error {
	l.extensions = map[string]string{}
	for _, pair := range strings.Split(value, ",") {
		name, v, ok := strings.Cut(pair, "=")
		if !ok || strings.TrimSpace(name) == "" {
			return errors.New("write name=value, separated by commas")
		}
		l.extensions[strings.TrimSpace(name)] = strings.TrimSpace(v)
	}
	return nil
}

// Tokens returns the source of OAUTHBEARER tokens for a librdkafka client, or nil if that client logs in by itself.
func Tokens(properties map[string]string, change ...func(*Connection)) (func(context.Context) (Token, error), error) {
	c := newConsumer()
	for _, f := range change {
		f(&c.Connection)
	}
	_, err := c.likeLibrdkafka(c.table(), properties, consumerWithoutEffect)
	if err != nil || !strings.HasPrefix(c.protocol, "SASL_") || c.login.mechanism != mechanismOAuth {
		return nil, err
	}
	return c.tokens()
}

// `tokens` returns the function that supplies a token for each connection. The token comes from the program, the properties, or the
// endpoint.
func (c *Connection) tokens() (func(context.Context) (Token, error), error) {
	l := &c.login.oauth
	switch {
	case c.Token != nil:
		return c.Token, nil
	case l.token != "":
		return func(context.Context) (Token, error) { return Token{l.token, l.extensions}, nil }, nil
	case l.endpoint.Scheme == "file":
		if c.ReadFile == nil {
			return nil, errors.New("sasl.oauthbearer.token.endpoint.url names a file, but files cannot be read for this client; write sasl.oauthbearer.token = ${file:PATH}")
		}
		return func(context.Context) (Token, error) { // read each time, because the issuer replaces the file
			raw, err := c.ReadFile(l.endpoint.Path)
			if err != nil {
				return Token{}, fmt.Errorf("sasl.oauthbearer.token.endpoint.url: %w", err)
			}
			return Token{strings.TrimSpace(string(raw)), l.extensions}, nil
		}, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	var err error
	if config.RootCAs, err = c.authorities("https.ca.pem", "https.ca.location"); err != nil {
		return nil, err
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true}
	e := &tokenEndpoint{oauthLogin: *l, http: http.Client{
		Transport: transport, Timeout: tokenTimeout,
		// Never follow redirects, because the secret is meant only for this address.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	return e.get, nil
}

const (
	tokenTimeout = 10 * time.Second
	// usualLife is how long a token is used if the token endpoint does not state an expiry time.
	usualLife = time.Minute
)

// tokenEndpoint fetches tokens with a client's id and secret, as in RFC 6749, section 4.4.
type tokenEndpoint struct {
	oauthLogin
	http http.Client

	mu    sync.Mutex
	value string
	until time.Time // when a new token has to be fetched
}

// get returns the cached token until four fifths of the token's lifetime have passed, and then fetches a new one.
func (e *tokenEndpoint) get(ctx context.Context) (Token, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Now().After(e.until) {
		value, life, err := e.ask(ctx)
		if err != nil {
			return Token{}, fmt.Errorf("no token from %s: %w", e.endpoint.Redacted(), err)
		}
		e.value, e.until = value, time.Now().Add(life*4/5)
	}
	return Token{e.value, e.extensions}, nil
}

func (e *tokenEndpoint) ask(ctx context.Context) (token string, life time.Duration, err error) {
	client := clientcredentials.Config{
		ClientID: e.id, ClientSecret: e.secret, TokenURL: e.endpoint.String(), Scopes: strings.Fields(e.scope), AuthStyle: oauth2.AuthStyleInHeader,
	}
	answer, err := client.Token(context.WithValue(ctx, oauth2.HTTPClient, &e.http))
	switch {
	case err != nil:
		return "", 0, tokenFailure(err)
	case time.Until(answer.Expiry) <= 0:
		return answer.AccessToken, usualLife, nil
	}
	return answer.AccessToken, time.Until(answer.Expiry), nil
}

// tokenFailure returns the error of a token request without the address and without the response's body, which may repeat the secret.
func tokenFailure(err error) error {
	if unreachable, ok := errors.AsType[*url.Error](err); ok {
		return unreachable.Err
	}
	answer, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return err
	}
	switch answer.Response.StatusCode {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		return &refusedError{fmt.Sprintf("the endpoint answered %s %.100q; check sasl.oauthbearer.client.id, sasl.oauthbearer.client.secret and sasl.oauthbearer.scope",
			answer.Response.Status, answer.ErrorCode)}
	}
	return fmt.Errorf("the endpoint answered %s", answer.Response.Status)
}
