// Package postgres is the connector that writes rows to a PostgreSQL table, exactly once (rules K10 and K11). It shares its login and
// its table of types with the source, which is the package pgsource.
package postgres

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/settings"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// Settings are the properties of the sink.
type Settings struct {
	Login
	Key       []string      `key:"key" doc:"The columns of a unique index. With a key the sink upserts and deletes; without one it is append-only."`
	Changelog bool          `key:"changelog" default:"false" doc:"Whether the values are changes, as from Debezium. It needs a key."`
	ParseJSON string        `key:"parse-json-text" default:"auto" choices:"auto,always,never" doc:"When a string that is valid JSON is the text of the document in a json or jsonb column. With auto, that holds in changes, and for objects and arrays."`
	Intervals string        `key:"interval-numbers" default:"reject" choices:"reject,seconds" doc:"What a bare number means for a column of the type interval. In a change, a JSON number always means microseconds."`
	KeepOrder bool          `key:"keep-order" default:"true" doc:"Whether triggers, cascades and sequences see the rows in their order. Otherwise the changes of each key are always combined, which is faster."`
	Timeout   time.Duration `key:"timeout" default:"5 min" min:"1 s" doc:"How long one statement may take before the commit starts again, with smaller statements."`
	rows.Settings
}

// config is a sink's validated specification.
type config struct {
	Settings
	Database
	table string
	// `gate` is nil for a program. `results` has its tables.
	gate    *planv1.Gate
	results []*result
}

func parse(spec connector.Spec) (c config, err error) {
	if err := settings.Fill(spec.Properties, &c.Settings); err != nil {
		return c, err
	}
	if spec.SQL != nil {
		c.gate = spec.SQL.GetGate()
		if c.results, err = resultsOf(c.gate); err != nil {
			return c, err
		}
		spec = withFirstResult(spec)
		c.Key = nil
	}
	switch {
	case len(spec.Topics) != 1 || spec.Topics[0] == "" || strings.ContainsRune(spec.Topics[0], 0):
		return c, errors.New("the sink needs the name of one table")
	case c.Changelog && len(c.Key) == 0:
		return c, errors.New("a sink that takes changes needs a key")
	}
	c.table = spec.Topics[0]
	c.Database, err = c.Parse()
	return c, err
}

// sqlName matches a table, or a schema and a table, written as in SQL.
var sqlName = regexp.MustCompile(`^("([^"]|"")+"|[A-Za-z_]\w*)(\.("([^"]|"")+"|[A-Za-z_]\w*))?$`)

// TableNames returns the three names, in SQL's notation, that a user's name of a table may stand for. The first that exists counts:
// the name as one identifier, as schema.table, and in lower case.
func TableNames(table string) []string {
	qualified := strings.Replace(quote(table), ".", `"."`, 1)
	if strings.Contains(table, `"`) && sqlName.MatchString(table) {
		qualified = table
	}
	return []string{quote(table), qualified, unquoted(qualified)}
}

// Sink implements [connector.Sink], [connector.Prober] and [connector.Appender].
type Sink struct{}

// Settings implements [connector.Sink].
func (Sink) Settings() []any { return []any{&Settings{}} }

// Check implements [connector.Sink].
func (Sink) Check(spec connector.Spec, _ *connector.Env) ([]connector.Place, error) {
	c, err := parse(withFirstResult(spec))
	if err != nil {
		return nil, err
	}
	return []connector.Place{{URL: c.Place(), Write: true}}, nil
}

// Open implements [connector.Sink].
func (Sink) Open(_ context.Context, a connector.Assignment, spec connector.Spec, env *connector.Env) (publish.Target, error) {
	c, err := parse(spec)
	if err != nil {
		return nil, err
	}
	t := &target{config: c, Assignment: a, env: env, lockTimeout: firstLockTimeout}
	if c.gate.GetDeclared() {
		return share(t, spec.Properties), nil
	}
	return t, nil
}

// Probe implements [connector.Prober].
func (Sink) Probe(ctx context.Context, spec connector.Spec, env *connector.Env) error {
	c, err := parse(spec)
	if err != nil || c.gate.GetDeclared() {
		return err
	}
	db, err := connect(ctx, c, env)
	if err == nil {
		defer db.close()
		if c.gate != nil {
			err = probeResults(ctx, db, c, spec.Owner.JobName)
		} else if _, err = describe(ctx, db, c); err == nil {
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
	if err != nil || len(c.Key) > 0 || c.gate != nil {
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
