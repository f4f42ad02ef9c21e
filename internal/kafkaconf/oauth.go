package kafkaconf

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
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
	// mostToken is the maximum size of a token endpoint's response.
	mostToken = 1 << 20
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
	form := url.Values{"grant_type": {"client_credentials"}}
	if e.scope != "" {
		form.Set("scope", e.scope)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.endpoint.String(), strings.NewReader(form.Encode()))
	if err != nil {
		return "", 0, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Accept", "application/json")
	req.SetBasicAuth(url.QueryEscape(e.id), url.QueryEscape(e.secret))
	resp, err := e.http.Do(req)
	if err != nil {
		var in *url.Error
		if errors.As(err, &in) {
			err = in.Err // get names the address
		}
		return "", 0, err
	}
	defer resp.Body.Close()
	var answer struct {
		Token     string      `json:"access_token"`
		ExpiresIn json.Number `json:"expires_in"` // some endpoints quote the number
		Error     string      `json:"error"`
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, mostToken))
	if err != nil {
		return "", 0, err
	}
	_ = json.Unmarshal(body, &answer) // an error may have any body, and a missing token is reported below
	switch {
	case resp.StatusCode == http.StatusBadRequest || resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden:
		return "", 0, &refusedError{fmt.Sprintf("the endpoint answered %s %.100q; check sasl.oauthbearer.client.id, sasl.oauthbearer.client.secret and sasl.oauthbearer.scope", resp.Status, answer.Error)}
	case resp.StatusCode != http.StatusOK:
		return "", 0, fmt.Errorf("the endpoint answered %s", resp.Status)
	case answer.Token == "":
		return "", 0, errors.New("the endpoint's response has no access_token")
	}
	seconds, _ := answer.ExpiresIn.Float64()
	life = time.Duration(seconds * float64(time.Second))
	if life <= 0 {
		life = usualLife
	}
	return answer.Token, life, nil
}
