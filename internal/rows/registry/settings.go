package registry

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/holdfast-io/holdfast/internal/logins"
)

// Settings say how a registry is reached.
type Settings struct {
	URL         URL    `key:"registry.url" required:"true" doc:"The registry, such as https://registry:8081."`
	User        string `key:"registry.user" doc:"The user or API key for basic authentication."`
	Password    Secret `key:"registry.password" doc:"A reference to the user's password."`
	Token       Secret `key:"registry.token" doc:"A reference to a bearer token, instead of a user."`
	CA          string `key:"registry.ssl.ca" doc:"The CA certificates in PEM, or a reference to them. By default those of the node's system."`
	Certificate string `key:"registry.ssl.certificate" doc:"A client certificate in PEM, or a reference to it."`
	Key         Secret `key:"registry.ssl.key" doc:"A reference to the key of the client certificate."`
}

// URL is a registry's address in normalized form, which includes a port and has no trailing slash.
type URL string

func (u URL) String() string { return string(u) }

// UnmarshalText validates an address. Its errors do not quote the text, which may contain a password.
func (u *URL) UnmarshalText(text []byte) error {
	parsed, err := url.Parse(strings.TrimSpace(string(text)))
	ports := map[string]string{"http": "80", "https": "443"}
	switch {
	case err == nil && parsed.User != nil:
		return errors.New("must not have a user or password; use registry.user and registry.password")
	case err != nil || ports[parsed.Scheme] == "" || parsed.Hostname() == "" || strings.ContainsAny(string(text), "?#,$"):
		return errors.New("must be one address such as https://registry:8081, without a query")
	}
	host := net.JoinHostPort(strings.ToLower(parsed.Hostname()), cmp.Or(parsed.Port(), ports[parsed.Scheme]))
	*u = URL((&url.URL{Scheme: parsed.Scheme, Host: host, Path: strings.TrimSuffix(path.Clean("/"+parsed.Path), "/")}).String())
	return nil
}

// Secret is a reference to a secret of the node.
type Secret string

var secretReference = regexp.MustCompile(`^(\$\{(env|file):[^}]+\})?$`)

// UnmarshalText accepts only a reference and refuses a literal secret, because properties are stored and shown.
func (s *Secret) UnmarshalText(text []byte) error {
	*s = Secret(text)
	if !secretReference.Match(text) {
		return errors.New("must be a reference to a secret, such as ${env:HOLDFAST_SECRET_REGISTRY} or ${file:registry}")
	}
	return nil
}

// Env provides a client's only access to sockets and secrets.
type Env struct {
	HTTP *http.Client
	// Resolve replaces the references to secrets in properties. It is called for each request.
	Resolve func(map[string]string) (map[string]string, error)
}

// Client returns a client of the registry.
func (s Settings) Client(env Env) *Client { return &Client{s, env} }

// logIn returns a client of the API that has the current credentials.
func (c *Client) logIn() (*sr.Client, error) {
	s := c.settings
	p, err := c.env.Resolve(map[string]string{
		"registry.user": s.User, "registry.password": string(s.Password), "registry.token": string(s.Token),
		"registry.ssl.ca": s.CA, "registry.ssl.certificate": s.Certificate, "registry.ssl.key": string(s.Key),
	})
	if err != nil {
		return nil, err
	}
	web := *c.env.HTTP
	if s.CA != "" || s.Certificate != "" {
		if web.Transport, err = withCertificates(web.Transport, p); err != nil {
			return nil, err
		}
	}
	web.Transport = limited{cmp.Or(web.Transport, http.DefaultTransport)}
	options := []sr.ClientOpt{sr.URLs(s.URL.String()), sr.HTTPClient(&web)}
	if s.Token != "" {
		options = append(options, sr.BearerToken(p["registry.token"]))
	} else if s.User != "" {
		options = append(options, sr.BasicAuth(p["registry.user"], p["registry.password"]))
	}
	return sr.NewClient(options...)
}

// withCertificates returns a copy of a transport that uses the certificates in the resolved properties p.
func withCertificates(base http.RoundTripper, p map[string]string) (_ http.RoundTripper, err error) {
	gated, isGated := base.(logins.Transport)
	if !isGated {
		gated.Next = base
	}
	transport, ok := gated.Next.(*http.Transport)
	if !ok {
		return nil, errors.New("the HTTP client does not take certificates")
	}
	own := transport.Clone()
	own.DisableKeepAlives = true
	own.TLSClientConfig, err = tlsConfig(p["registry.ssl.ca"], p["registry.ssl.certificate"], p["registry.ssl.key"])
	return logins.Transport{Gate: gated.Gate, Next: own}, err
}

func tlsConfig(ca, certificate, key string) (*tls.Config, error) {
	config := &tls.Config{}
	if ca != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(ca)) {
			return nil, errors.New("registry.ssl.ca has no certificate in PEM")
		}
	}
	if certificate != "" {
		pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
		if err != nil {
			return nil, fmt.Errorf("registry.ssl.certificate and registry.ssl.key: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}
