package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/logins"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// This file lets the nodes write a sink that its program has configured for a producer of its own.

// loginWait is how long a node waits for a login. A running program lends it more often than that.
const loginWait = 15 * time.Second

// lentFiles is a property that marks resolved properties in which the content of each file stands in place of its name.
const lentFiles = "security.lent-files"

// ErrNoLogin means that no program has lent this node the login of a sink.
var ErrNoLogin = errors.New("the sink's login belongs to the job's program, which has not lent it to this node; start the program")

// ownOfPrograms lists the properties that only the clients of programs know.
var ownOfPrograms = []string{"engine", "partition.discovery.interval.ms", "commit.offsets.on.checkpoint", "default.api.timeout.ms"}

// FromProgram returns the properties of a program's producer without those that the nodes would refuse or ignore, and that change no output.
func FromProgram(given map[string]string) map[string]string {
	s := defaultSettings()
	t := s.lentTable()
	kept := kafkaconf.ForNodes(t, given)
	maps.DeleteFunc(kept, func(name, value string) bool {
		isFixed := name == "acks" || name == "enable.idempotence"
		return ignored(name, value) || slices.Contains(ownOfPrograms, name) || isFixed && t.Setters[name](value) != nil
	})
	return kept
}

// lentTable is like `table`, with the properties that only a program can lend.
func (s *settings) lentTable() kafkaconf.Table {
	t := s.table()
	maps.Copy(t.Setters, s.LentSetters())
	return t
}

// Borrows reports whether a sink needs secrets of its program.
func Borrows(properties map[string]string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(properties)), kafkaconf.IsLent)
}

// LoginKey identifies the login that a job lends for a sink. Whoever changes the sink's brokers, or how they are verified, gets no secret.
func LoginKey(job string, properties map[string]string) string {
	login := FromProgram(properties)
	maps.DeleteFunc(login, func(name, _ string) bool { return !connectionProperty.MatchString(name) && !kafkaconf.MayLend(name) })
	login[""] = job
	return connector.Fingerprint(login)
}

// Resolve returns the properties of a job's sink with the values of all secrets. It waits a while for those of the program, and then
// returns [ErrNoLogin].
func Resolve(ctx context.Context, env *connector.Env, job string, given map[string]string) (map[string]string, error) {
	var lent map[string][]byte
	if Borrows(given) {
		ctx, cancel := context.WithTimeout(ctx, loginWait)
		defer cancel()
		lent = env.AwaitLogin(ctx, LoginKey(job, given))
	}
	return resolveWith(env, given, lent)
}

// resolveWith inserts the program's secrets last, so that they cannot refer to those of the node.
func resolveWith(env *connector.Env, given map[string]string, lent map[string][]byte) (map[string]string, error) {
	resolved, err := env.Secrets.Resolve(given)
	if err != nil {
		return nil, err
	}
	for name, value := range given {
		secret, has := lent[name]
		switch {
		case !kafkaconf.IsLent(value):
		case !has:
			return nil, ErrNoLogin
		case len(secret) == 0:
			delete(resolved, name)
		default:
			resolved[name] = string(secret)
			if strings.HasSuffix(name, ".location") {
				resolved[lentFiles] = "true"
			}
		}
	}
	return resolved, nil
}

// Try returns an error if the brokers answer, but would never accept a sink's transactions. `id` is an unused transactional id. The brokers
// create missing topics if they would do so for the program's own producer.
func Try(ctx context.Context, spec connector.Spec, id string, lent map[string][]byte, env *connector.Env) error {
	_, own := messageformat.Split(spec.Properties)
	resolved, err := resolveWith(env, own, lent)
	if err != nil {
		return err
	}
	c, err := NewClient(resolved, dialing(nodeDialer(env, own, resolved)))
	if err != nil {
		return err
	}
	defer c.Close()
	for _, topic := range spec.Topics {
		c.creatable.Store(topic, true)
	}
	ctx, k := logins.With(ctx, logins.AtOnce), coordinators{c: c, id: id}
	err = c.tryTopics(ctx, spec.Topics)
	for _, typ := range []int8{txnCoordinator, groupCoordinator} {
		if !isRefusal(err) && ctx.Err() == nil {
			_, err = k.find(ctx, typ)
		}
	}
	switch {
	case !isRefusal(err):
		return nil
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed), errors.Is(err, kerr.GroupAuthorizationFailed):
		return errors.New("the principal of the sink may not use transactions (" + kafkaName(err) + "); grant it Write and Describe " +
			`on the TransactionalId "*", and Read and Describe on the Group "*"`)
	}
	return errors.New(c.explain(id, err).Message)
}

// isRefusal reports whether the brokers have refused a login or a permission.
func isRefusal(err error) bool {
	return err != nil && (kafkaconf.RefusedLogin(err) || isCertificate(err) || errors.Is(err, kerr.TopicAuthorizationFailed) ||
		errors.Is(err, kerr.TransactionalIDAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed))
}
