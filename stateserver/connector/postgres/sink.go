// Package postgres is the connector that writes rows to a PostgreSQL table, exactly once (rules K10 and K11).
package postgres

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// Settings are the properties of the sink.
type Settings struct {
	URL         string        `key:"url" required:"true" doc:"The database, as postgres://user@host:5432/database. It may end in ?sslmode=MODE, and must not contain a password."`
	User        string        `key:"username" doc:"The user, if the URL has none."`
	Password    string        `key:"password" doc:"A reference to a secret of the nodes: ${env:HOLDFAST_SECRET_NAME} or ${file:NAME}."`
	Key         []string      `key:"key" doc:"The columns of a unique index. With a key the sink upserts and deletes; without one it appends."`
	Changelog   bool          `key:"changelog" default:"false" doc:"Whether the values are changes, as from Debezium. It needs a key."`
	ParseJSON   string        `key:"parse-json-text" default:"auto" choices:"auto,always,never" doc:"When a string that is valid JSON is the text of the document in a json or jsonb column. With auto, that holds in changes, and for objects and arrays."`
	KeepOrder   bool          `key:"keep-order" default:"true" doc:"Whether triggers, cascades and sequences see the rows in their order. Otherwise the changes of each key are always combined, which is faster."`
	SSLMode     string        `key:"sslmode" choices:"disable,require,verify-full" doc:"require encrypts without verifying the server. The default is verify-full, or disable for a loopback address."`
	CA          string        `key:"ssl.ca.pem" doc:"The CA certificates to trust instead of the system's, as PEM or a reference to a secret."`
	Certificate string        `key:"ssl.certificate.pem" doc:"A client certificate, as PEM or a reference to a secret."`
	PrivateKey  string        `key:"ssl.key.pem" doc:"A reference to the secret that has the client certificate's key."`
	Timeout     time.Duration `key:"timeout" default:"5 min" min:"1 s" doc:"How long one statement may take before the commit starts again, with smaller statements."`
	rows.Settings
}

// config is a sink's validated specification.
type config struct {
	Settings
	address
	table string
}

func parse(spec connector.Spec) (c config, err error) {
	if err := settings.Fill(spec.Properties, &c.Settings); err != nil {
		return c, err
	}
	plain := func(secret string) bool { return secret != "" && !connector.IsReference(secret) }
	switch {
	case len(spec.Topics) != 1 || spec.Topics[0] == "" || strings.ContainsRune(spec.Topics[0], 0):
		return c, errors.New("the sink needs the name of one table")
	case plain(c.Password) || plain(c.PrivateKey):
		return c, errors.New("password and ssl.key.pem are stored with the job, so they must refer to a secret of the nodes: ${env:HOLDFAST_SECRET_NAME} or ${file:NAME}")
	case c.Changelog && len(c.Key) == 0:
		return c, errors.New("a sink that takes changes needs a key")
	}
	c.table = spec.Topics[0]
	c.address, err = parseAddress(c.Settings)
	return c, err
}

// sqlName matches a table, or a schema and a table, written as in SQL.
var sqlName = regexp.MustCompile(`^("([^"]|"")+"|[A-Za-z_]\w*)(\.("([^"]|"")+"|[A-Za-z_]\w*))?$`)

// tableNames returns the table's name as one identifier, and as schema.table.
func (c config) tableNames() (literal, qualified string) {
	if strings.Contains(c.table, `"`) && sqlName.MatchString(c.table) {
		return quote(c.table), c.table
	}
	return quote(c.table), strings.Replace(quote(c.table), ".", `"."`, 1)
}

// Sink implements [connector.Sink], [connector.Prober] and [connector.Appender].
type Sink struct{}

// Settings implements [connector.Sink].
func (Sink) Settings() []any { return []any{&Settings{}} }

// Check implements [connector.Sink].
func (Sink) Check(spec connector.Spec, _ *connector.Env) ([]connector.Place, error) {
	c, err := parse(spec)
	if err != nil {
		return nil, err
	}
	return []connector.Place{{URL: c.place(), Write: true}}, nil
}

// Open implements [connector.Sink].
func (Sink) Open(_ context.Context, a connector.Assignment, spec connector.Spec, env *connector.Env) (publish.Target, error) {
	c, err := parse(spec)
	if err != nil {
		return nil, err
	}
	return &target{config: c, Assignment: a, env: env, lockTimeout: firstLockTimeout}, nil
}

// Probe implements [connector.Prober].
func (Sink) Probe(ctx context.Context, spec connector.Spec, env *connector.Env) error {
	c, err := parse(spec)
	if err != nil {
		return err
	}
	db, err := connect(ctx, c, env)
	if err == nil {
		defer db.close()
		if _, err = describe(ctx, db, c); err == nil {
			err = markers.ensure(ctx, db)
		}
	}
	if p, ok := errors.AsType[*publish.Problem](c.explain(err)); ok && !p.Transient {
		return p
	}
	return nil
}

// Appends implements [connector.Appender].
func (Sink) Appends(ctx context.Context, spec connector.Spec, env *connector.Env) bool {
	c, err := parse(spec)
	if err != nil || len(c.Key) > 0 {
		return false
	}
	db, err := connect(ctx, c, env)
	if err != nil {
		return false
	}
	defer db.close()
	t, err := describe(ctx, db, c)
	return err == nil && len(db.query(ctx, "SELECT 1 FROM "+t.name+" LIMIT 1").Rows) > 0 // a user who may only insert gets no row
}
