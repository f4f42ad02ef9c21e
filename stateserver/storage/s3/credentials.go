package s3

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// credentialsTimeout is the timeout of requests to a metadata service that may not exist.
	credentialsTimeout = 5 * time.Second
	// renewAgain is the delay before a failed renewal is retried while the old credentials are valid.
	renewAgain = 30 * time.Second
	// lookAgain is the delay before all credential sources are tried again after none had credentials. Requests are unsigned during
	// the delay.
	lookAgain = 5 * time.Second
)

// A `source` is a place that may supply credentials.
type source struct {
	name string
	credentials.Provider
	// `fixed` is set if the credentials never change in this process.
	fixed bool
	// `must` is set if credentials were configured for this source, so that a failure is an error.
	must bool
}

// `sources` returns the credential sources in order of precedence.
func (c Config) sources() []source {
	if c.AccessKey != "" {
		static := &credentials.Static{Value: credentials.Value{
			AccessKeyID: c.AccessKey, SecretAccessKey: c.SecretKey, SessionToken: c.SessionToken, SignerType: credentials.SignatureV4,
		}}
		return []source{{name: "s3.access-key", Provider: static, fixed: true}}
	}
	client := &http.Client{Timeout: credentialsTimeout, Transport: &http.Transport{Proxy: metadataProxy, TLSHandshakeTimeout: credentialsTimeout}}
	return []source{
		{name: "AWS_ACCESS_KEY_ID", Provider: &credentials.EnvAWS{}, fixed: true},
		{name: "~/.aws", Provider: &credentials.FileAWSCredentials{}},
		{name: "the role of the machine", Provider: &credentials.IAM{Client: client}, must: slices.ContainsFunc(roleVariables, func(v string) bool { return os.Getenv(v) != "" })},
	}
}

// roleVariables lists the environment variables that Amazon's platforms set for a process that has a role. If none is set and the
// metadata service does not respond, the service is assumed not to exist.
var roleVariables = []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI"}

// metadataProxy returns the environment's proxy, except for metadata services, which are never behind a proxy.
func metadataProxy(r *http.Request) (*url.URL, error) {
	if ip := net.ParseIP(r.URL.Hostname()); ip != nil && (ip.IsLinkLocalUnicast() || ip.IsPrivate() || ip.IsLoopback()) {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

// `keys` implements credentials.Provider. Once a source has supplied credentials, only that source is used. If a renewal fails, the
// old credentials are used until they expire. Role credentials are renewed long before their expiry, so one lost response does not
// fail requests.
type keys struct {
	sources []source
	now     func() time.Time

	mu      sync.Mutex
	from    *source // nil: none had any yet
	value   credentials.Value
	renewAt time.Time // set after a failed renewal; if zero, the source in `from` decides when to renew
	// `refused` is set if the server no longer accepts the current credentials. `before` holds the credentials that the server
	// refused most recently.
	refused bool
	before  credentials.Value
}

func newKeys(sources []source) *keys { return &keys{sources: sources, now: time.Now} }

// errNoCredentials means that credentials are currently unavailable.
type errNoCredentials struct{ err error }

func (e errNoCredentials) Error() string { return e.err.Error() }

func (e errNoCredentials) Unwrap() error { return e.err }

// RetrieveWithCredContext implements credentials.Provider.
func (k *keys) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.from == nil {
		return k.find(cc)
	}
	v, err := ask(cc, *k.from)
	if err == nil {
		k.value, k.renewAt, k.refused = v, time.Time{}, false
		return v, nil
	}
	if k.refused || !k.value.Expiration.IsZero() && !k.now().Before(k.value.Expiration) {
		return credentials.Value{}, errNoCredentials{fmt.Errorf("the credentials of %s have expired, and there are no new ones: %w", k.from.name, err)}
	}
	k.renewAt = k.now().Add(renewAgain)
	return k.value, nil
}

// find tries the sources in order. If none has credentials, requests are unsigned, which some servers accept.
func (k *keys) find(cc *credentials.CredContext) (credentials.Value, error) {
	for i, s := range k.sources {
		v, err := ask(cc, s)
		if err == nil {
			k.from, k.value, k.renewAt = &k.sources[i], v, time.Time{}
			return v, nil
		}
		if s.must {
			return credentials.Value{}, errNoCredentials{fmt.Errorf("%s has no credentials now: %w", s.name, err)}
		}
	}
	k.renewAt = k.now().Add(lookAgain)
	return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
}

// `ask` requests credentials from one source.
func ask(cc *credentials.CredContext, s source) (credentials.Value, error) {
	ctx := context.Background()
	if cc != nil && cc.Context != nil {
		ctx = cc.Context
	}
	ctx, cancel := context.WithTimeout(ctx, credentialsTimeout)
	defer cancel()
	with := credentials.CredContext{Context: ctx, Client: http.DefaultClient}
	if cc != nil {
		with.Endpoint = cc.Endpoint
	}
	v, err := s.RetrieveWithCredContext(&with)
	if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
		err = errors.New("the provider returned no access key or no secret key")
	}
	return v, err
}

// Retrieve implements credentials.Provider.
func (k *keys) Retrieve() (credentials.Value, error) { return k.RetrieveWithCredContext(nil) }

// IsExpired implements credentials.Provider.
func (k *keys) IsExpired() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case k.refused:
		return true
	case !k.renewAt.IsZero():
		return !k.now().Before(k.renewAt)
	default:
		return k.from == nil || k.from.IsExpired()
	}
}

// refuse records that the server no longer accepts the credentials. `renews` reports whether new credentials may be available.
func (k *keys) refuse() (renews bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.from == nil || k.from.fixed || k.value == k.before {
		return false
	}
	k.refused, k.before = true, k.value
	return true
}

// `anonymous` reports whether requests are unsigned because no source has credentials.
func (k *keys) anonymous() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.from == nil
}

// `where` describes, for use in messages, where the credentials came from or where none were found.
func (k *keys) where() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.from != nil {
		return k.from.name
	}
	names := make([]string, len(k.sources))
	for i, s := range k.sources {
		names[i] = s.name
	}
	return strings.Join(names, ", ")
}
