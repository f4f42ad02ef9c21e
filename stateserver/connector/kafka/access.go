package kafka

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/logins"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// This file lets a job leave a node whose login fails, and keeps the node from repeating that login.

// accessTopic is the property of an access that names one of the source's topics.
const accessTopic = "topic"

// nodeDialer returns the dialer with which the node connects to the brokers that some properties name. `resolved` has the same properties
// with the values of their secrets.
func nodeDialer(env *connector.Env, given, resolved map[string]string) connector.Dialer {
	servers := given["bootstrap.servers"]
	dial := env.Watched(servers, new(net.Dialer).DialContext)
	login := maps.Clone(resolved)
	maps.DeleteFunc(login, func(name, _ string) bool { return !strings.HasPrefix(name, "sasl.") })
	if len(login) == 0 {
		return dial
	}
	key := logins.KeyOf(servers, connector.Fingerprint(login))
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		end, err := env.Logins.Begin(ctx, key)
		if err != nil {
			return nil, err
		}
		conn, err := dial(ctx, network, address)
		if err != nil {
			end(err, false)
			return nil, err
		}
		return &kafkaconf.LoginConn{Conn: conn, Ended: func(err error) { end(err, kafkaconf.RefusedLogin(err)) }}, nil
	}
}

// watchLogin returns a function that reports a refused login to the node. `own` has the source's properties without those of its format.
func watchLogin(spec connector.Spec, own map[string]string, env *connector.Env) func(error) {
	a := &connector.Access{
		Job: spec.Owner.JobName, Connector: spec.Connector, What: "log in to Kafka at " + own["bootstrap.servers"], Properties: maps.Clone(own),
	}
	if len(spec.Topics) > 0 {
		a.Properties[accessTopic] = spec.Topics[0]
	}
	return func(err error) {
		if kafkaconf.RefusedLogin(err) || isCertificate(err) {
			env.Suspect(a)
		}
	}
}

// TestAccess implements [connector.AccessTester]. It logs in, and asks for the partitions of a topic.
func (Source) TestAccess(ctx context.Context, a connector.Access, env *connector.Env) error {
	own := maps.Clone(a.Properties)
	topics := []string{take(own, accessTopic)}
	src, _, _, err := newSource(topics, own, env)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	_, err = src.WithRetryListener(stop).DiscoverSplits(ctx, source.DiscoverOptions{Logger: slog.New(slog.DiscardHandler)})
	if errors.Is(err, context.Canceled) {
		return context.Cause(ctx)
	}
	return err
}
