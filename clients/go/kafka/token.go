package kafka

import (
	"context"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// OAuthBearerToken authenticates a client to a broker that uses SASL/OAUTHBEARER.
type OAuthBearerToken struct {
	Value string
	// Extensions are sent to the broker with the token. They may be nil.
	Extensions map[string]string
}

// TokenFunc returns a currently valid token. It is called from any goroutine, for each new connection and again before the
// broker's session expires. An error is treated as a connection failure and retried.
type TokenFunc func(context.Context) (OAuthBearerToken, error)

// WithOAuthBearerToken returns the source with a function that supplies tokens for sasl.mechanism=OAUTHBEARER. By default the
// properties say where tokens come from: see docs/reference/kafka.md.
func (s *Source) WithOAuthBearerToken(token TokenFunc) *Source {
	c := *s
	c.token = token
	return &c
}

// WithOAuthBearerToken is like [Source.WithOAuthBearerToken]. For an exactly-once sink, the program calls the function every
// ten seconds, and lends the token to the nodes.
func (s *Sink) WithOAuthBearerToken(token TokenFunc) *Sink {
	c := *s
	c.token = token
	return &c
}

// option configures a connection to get its tokens from this function.
func (f TokenFunc) option(c *kafkaconf.Connection) {
	if f == nil {
		return
	}
	c.Token = func(ctx context.Context) (kafkaconf.Token, error) {
		t, err := f(ctx)
		return kafkaconf.Token(t), err
	}
}
