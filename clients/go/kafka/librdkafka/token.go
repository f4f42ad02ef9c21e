package librdkafka

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/engine"
)

// usualLife is how long a token is used if it does not state when it expires.
const usualLife = 5 * time.Minute

// bearer is a client that accepts OAuth tokens.
type bearer interface {
	SetOAuthBearerToken(kafka.OAuthBearerToken) error
	SetOAuthBearerTokenFailure(string) error
}

// refresh gives a client a new token. After a failure, librdkafka asks again in ten seconds.
func refresh(c bearer, o engine.ClientOptions) {
	if o.Token == nil {
		return
	}
	value, extensions, err := o.Token(context.Background())
	if err == nil {
		subject, until := claims(value)
		err = c.SetOAuthBearerToken(kafka.OAuthBearerToken{TokenValue: value, Expiration: until, Principal: subject, Extensions: extensions})
	}
	if err != nil {
		_ = c.SetOAuthBearerTokenFailure(err.Error()) // the failure comes back as an event
	}
}

// claims returns the subject and the expiry of a JSON web token, without verifying it. The broker checks the signature.
func claims(token string) (subject string, until time.Time) {
	var c struct {
		Subject string  `json:"sub"`
		Until   float64 `json:"exp"`
	}
	if parts := strings.Split(token, "."); len(parts) > 1 {
		if raw, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil {
			_ = json.Unmarshal(raw, &c) // the token may not be a JSON web token
		}
	}
	if c.Until == 0 {
		return c.Subject, time.Now().Add(usualLife)
	}
	return c.Subject, time.Unix(int64(c.Until), 0)
}
