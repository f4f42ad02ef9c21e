package pgsource

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

// Inspector tells the planner how the source of a SQL job would follow a table. It changes nothing, and is not safe for concurrent use.
type Inspector struct {
	config config
	db     *session
	// `server` is nil until the first table is described. `obstacle` then says why no table can be followed, or is nil.
	server   *server
	obstacle error
}

// NewInspector returns an Inspector that queries through the given connection.
func NewInspector(pg *pgconn.PgConn, properties map[string]string, env *connector.Env) (_ *Inspector, err error) {
	in := &Inspector{config: config{env: env, name: "holdfast"}, db: &session{pg}}
	in.config.rules = &sqlRules{config: &in.config}
	if err := settings.Pick(properties, &in.config.Settings); err != nil {
		return nil, err
	}
	in.config.database, err = in.config.Parse()
	return in, err
}

// ForServing makes the Inspector answer for a served job. It then opens no connection on trial.
func (in *Inspector) ForServing() { in.config.spec.Serves = true }

// Describe completes a table of which the schema and the name are set. It sets Columns, Key, Generated, Definition and the fields that
// say what cannot be read. It must run in a transaction, whose search path it may change.
func (in *Inspector) Describe(ctx context.Context, out *catalog.Table) error {
	t, columns, err := describeExactly(ctx, in.db, postgres.QualifiedName(out.Schema, out.Name))
	if err != nil {
		return err
	}
	if len(columns) != len(t.Columns) {
		return fmt.Errorf("the table %s was altered meanwhile; try again", t.Name)
	}
	generated, err := in.config.generatedColumns(ctx, in.db, t)
	if err != nil {
		return err
	}
	out.Unreadable = map[string]string{}
	out.Generated = map[string]string{}
	for i, c := range columns {
		out.Columns = append(out.Columns, c.Column)
		if why := in.config.whyUnreadable(t, t.Columns[i], c.Type); why != "" {
			out.Unreadable[c.Name] = why
		}
		if g, ok := generated[c.Name]; ok && !g.Published {
			out.Generated[c.Name] = c.Expression
			if why := g.obstacle(); why != "" {
				out.Unreadable[c.Name] = why
			}
		}
	}
	if t.Kind == "v" {
		return in.describeView(ctx, out)
	}
	out.Children = t.Children
	out.Partitioned = t.partitioned()
	setKey(out, t)
	out.MayGetIdentity = out.LacksIdentity && in.config.Publication == "" && t.mayGetIdentity()
	err = in.check(ctx, t, out)
	if stopsJob(err) {
		out.Unfollowable = err.Error()
		return nil
	}
	return err
}

func (in *Inspector) describeView(ctx context.Context, out *catalog.Table) error {
	if err := in.db.exec(ctx, "SET LOCAL search_path = ''"); err != nil {
		return err
	}
	var v inlinedView
	err := in.db.get(ctx, &v, viewQuery, out.QuotedName())
	out.Unfollowable = v.obstacle(out.QuotedName())
	if out.Unfollowable == "" {
		out.Definition = v.Definition
	}
	return err
}

// CheckUses is like [catalog.Database.CheckUses].
func (in *Inspector) CheckUses(ctx context.Context, uses []*planv1.Use, tables []string) (*catalog.Conflict, error) {
	return findConflict(ctx, in.db, uses, tables)
}

// setKey chooses the first logged key whose columns can be read.
func setKey(out *catalog.Table, t *table) {
	hidden := func(name string) bool { return out.Unreadable[name] != "" || out.Generated[name] != "" }
	for _, key := range t.loggedKeys() {
		if slices.ContainsFunc(key, hidden) {
			continue
		}
		for _, name := range key {
			out.Key = append(out.Key, uint32(slices.Index(t.columnNames(), name)))
		}
		return
	}
	out.LacksIdentity = len(t.withoutFormerRows()) > 0
}

// mayGetIdentity reports whether REPLICA IDENTITY FULL would override no choice of the user, and make no update fail (P16).
func (t *table) mayGetIdentity() bool {
	virtual := slices.ContainsFunc(t.Columns, func(c column) bool { return c.Virtual })
	return t.Kind == "r" && t.Parts[0].Identity == identityDefault && len(t.Key) == 0 && !virtual
}

// `check` returns the obstacle to following a table, if there is one.
func (in *Inspector) check(ctx context.Context, t *table, out *catalog.Table) error {
	c := &in.config
	if err := c.checkFollowable(t); err != nil {
		return err
	}
	if in.server == nil {
		in.obstacle = in.checkServer(ctx)
	}
	if in.obstacle != nil {
		out.NeedsSetUp = true
		return in.obstacle
	}
	for _, name := range t.Key {
		if why := out.Unreadable[name]; why != "" && out.LacksIdentity {
			return needsUser("the job needs the key of %s, but %s", t.Name, why)
		}
	}
	if c.Publication != "" && !out.LacksIdentity {
		_, err := c.planPublication(ctx, in.db, *in.server, []*table{t})
		out.NeedsSetUp = err != nil
		return err
	}
	if t.partitioned() && len(t.Key) == 0 && !out.LacksIdentity {
		return needsUser("a new partition of %s would not inherit its replica identity, so publishing the table would make that partition's updates fail; "+
			`give the table a primary key that is not deferrable, or publish it yourself and give CREATE SERVER the option "publication.name"`, t.Name)
	}
	if t.Owned && in.server.MayCreate {
		return nil
	}
	out.NeedsSetUp = true
	const needs = "to publish the changes of %s, the user %s must own that table, have the privilege CREATE on the database, and not be read-only"
	if out.LacksIdentity { // an ordinary publication would make the table's updates fail
		return needsUser(needs, t.Name, c.user())
	}
	return needsUser(needs+"; or have the owner run: CREATE PUBLICATION NAME FOR TABLE %[1]s WITH (publish_via_partition_root = true); "+
		`and give CREATE SERVER the option "publication.name"`, t.Name, c.user())
}

func (in *Inspector) checkServer(ctx context.Context) error {
	c := &in.config
	s, err := c.checkServer(ctx, in.db)
	in.server = &s
	if err != nil || c.spec.Serves {
		return err
	}
	db, err := c.dial(ctx)
	if err == nil {
		db.close()
		db.pg, err = c.dialReplication(ctx)
	}
	if err != nil {
		text, _ := c.explain(err)
		return needsUser("%s", text)
	}
	db.close()
	return c.rules.checkNewJob(ctx, in.db, nil)
}

// Probe checks the set-up of a SQL job's source when the job is submitted, and changes nothing. A database that is away is no error.
func (Connector) Probe(ctx context.Context, spec connector.Spec, env *connector.Env) error {
	c, err := parse(spec, env)
	if err != nil || hasNoTables(spec) {
		return err
	}
	c.probes = true
	if err = c.checkSetUp(ctx); err == nil || stopsJob(err) {
		return err
	}
	if text, lasting := c.explain(err); lasting {
		return errors.New(text)
	}
	return nil
}
