package kafkaconf

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// The SASL mechanisms.
const (
	mechanismPlain    = "PLAIN"
	mechanismScram256 = "SCRAM-SHA-256"
	mechanismScram512 = "SCRAM-SHA-512"
	mechanismOAuth    = "OAUTHBEARER"
	mechanismAWS      = "AWS_MSK_IAM"
	mechanismKerberos = "GSSAPI"
)

var mechanisms = []string{mechanismPlain, mechanismScram256, mechanismScram512, mechanismOAuth, mechanismAWS, mechanismKerberos}

// login holds the properties for SASL.
type login struct {
	mechanism      string
	user, password string
	oauth          oauthLogin
	kerberos       kerberosLogin
	aws            awsLogin
}

// setters returns the SASL properties. They have librdkafka's names, except for AWS, which librdkafka does not support.
func (l *login) setters() map[string]Setter {
	return map[string]Setter{
		"sasl.mechanism":  OneOf(&l.mechanism, mechanisms...),
		"sasl.mechanisms": OneOf(&l.mechanism, mechanisms...),
		"sasl.username":   Text(&l.user),
		"sasl.password":   Text(&l.password),

		"sasl.oauthbearer.token":                            Text(&l.oauth.token),
		"sasl.oauthbearer.method":                           OneOf(&l.oauth.method, "default", "oidc"),
		"sasl.oauthbearer.token.endpoint.url":               l.oauth.setEndpoint,
		"sasl.oauthbearer.client.id":                        Text(&l.oauth.id),
		"sasl.oauthbearer.client.secret":                    Text(&l.oauth.secret),
		"sasl.oauthbearer.client.credentials.client.id":     Text(&l.oauth.id),
		"sasl.oauthbearer.client.credentials.client.secret": Text(&l.oauth.secret),
		"sasl.oauthbearer.scope":                            Text(&l.oauth.scope),
		"sasl.oauthbearer.extensions":                       l.oauth.setExtensions,
		"sasl.oauthbearer.grant.type":                       Only("client_credentials", "tokens are requested with the id and the secret of the client"),

		"sasl.kerberos.service.name": Text(&l.kerberos.service),
		"sasl.kerberos.principal":    Text(&l.kerberos.principal),
		"sasl.kerberos.keytab":       Text(&l.kerberos.keytab),

		"sasl.aws.access.key.id":     Text(&l.aws.key),
		"sasl.aws.secret.access.key": Text(&l.aws.secret),
		"sasl.aws.session.token":     Text(&l.aws.session),
	}
}

// Surroundings are the machine's files and credentials that a client may use in addition to the client's properties.
type Surroundings struct {
	// Tokens is set if the program supplies tokens for OAUTHBEARER.
	Tokens bool
	// Machine is set if the client may also use the tickets and roles of the machine or of the current user.
	Machine bool
}

// `missing` returns the name of a property that the mechanism needs but that is not given, or "".
func missing(mechanism string, given map[string]string, around Surroundings) string {
	first := func(names ...string) string {
		for _, name := range names {
			if given[name] == "" {
				return name
			}
		}
		return ""
	}
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return given[name] != "" })
	}
	switch mechanism {
	case mechanismPlain, mechanismScram256, mechanismScram512:
		return first("sasl.username", "sasl.password")
	case mechanismAWS:
		if keys := []string{"sasl.aws.access.key.id", "sasl.aws.secret.access.key"}; has(keys...) || !around.Machine {
			return first(keys...)
		}
	case mechanismKerberos:
		if names := []string{"sasl.kerberos.principal", "sasl.kerberos.keytab"}; has(names[1]) || !around.Machine {
			return first(names...)
		}
	case mechanismOAuth:
		const endpoint = "sasl.oauthbearer.token.endpoint.url"
		switch {
		case around.Tokens, has("sasl.oauthbearer.token"), strings.HasPrefix(given[endpoint], "file:"):
		case !has(endpoint):
			return endpoint + " (or sasl.oauthbearer.token)"
		case !has("sasl.oauthbearer.client.id", "sasl.oauthbearer.client.credentials.client.id"):
			return "sasl.oauthbearer.client.id"
		case !has("sasl.oauthbearer.client.secret", "sasl.oauthbearer.client.credentials.client.secret"):
			return "sasl.oauthbearer.client.secret"
		}
	}
	return ""
}

// sasl returns the configured SASL mechanism.
func (c *Connection) sasl() (sasl.Mechanism, error) {
	l := &c.login
	switch l.mechanism {
	case mechanismScram256:
		return scram.Auth{User: l.user, Pass: l.password}.AsSha256Mechanism(), nil
	case mechanismScram512:
		return scram.Auth{User: l.user, Pass: l.password}.AsSha512Mechanism(), nil
	case mechanismOAuth:
		token, err := c.tokens()
		if err != nil {
			return nil, err
		}
		return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
			t, err := token(ctx)
			return oauth.Auth{Token: t.Value, Extensions: t.Extensions}, err
		}), nil
	case mechanismAWS:
		return l.aws.sasl(), nil
	case mechanismKerberos:
		return l.kerberos.sasl(c.ReadFile)
	}
	return plain.Auth{User: l.user, Pass: l.password}.AsMechanism(), nil
}

// RefusedLogin reports whether the brokers, or the issuer of tokens or tickets, refused the login. A retry helps only if a secret is being
// replaced.
func RefusedLogin(err error) bool {
	var refused *refusedError
	return errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, kerr.UnsupportedSaslMechanism) || errors.Is(err, kerr.IllegalSaslState) ||
		errors.As(err, &refused) || refusedByKerberos(err)
}

// refusedError means that a token endpoint does not recognize the client.
type refusedError struct{ text string }

func (e *refusedError) Error() string { return e.text }
