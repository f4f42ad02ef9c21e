package sqlsource

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
)

// Inspector tells the planner how the source of a SQL job would follow a table. It changes nothing, and is not safe for concurrent use.
type Inspector struct {
	rules *rules
	db    *capture.Session
	// `server` is nil until the first table is described. `obstacle` then says why no table can be followed, or is nil.
	server   *capture.Server
	obstacle error
}

// NewInspector returns an Inspector that queries through the given connection.
func NewInspector(pg *pgconn.PgConn, properties map[string]string, env *connector.Env) (*Inspector, error) {
	c, err := capture.NewConfig(properties, env)
	if err != nil {
		return nil, err
	}
	return &Inspector{rules: newRules(c), db: &capture.Session{Conn: pg}}, nil
}

// ForServing makes the Inspector answer for a served job. It then opens no connection on trial.
func (in *Inspector) ForServing() { in.rules.chooseServing() }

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
	generated, err := t.generatedColumns(ctx, in.db, in.rules.Publication == "")
	if err != nil {
		return err
	}
	out.Unreadable = map[string]string{}
	out.Generated = map[string]string{}
	for i, c := range columns {
		out.Columns = append(out.Columns, c.Column)
		if why := in.rules.whyUnreadable(t.Table, t.Columns[i], c.Type); why != "" {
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
	out.Partitioned = t.Partitioned()
	if err := in.describePartitions(ctx, out); err != nil {
		return err
	}
	setKey(out, t)
	out.MayGetIdentity = out.LacksIdentity && in.rules.Publication == "" && t.mayGetIdentity()
	err = in.check(ctx, t.Table, out)
	if capture.StopsJob(err) {
		out.Unfollowable = err.Error()
		return nil
	}
	return err
}

func (in *Inspector) describeView(ctx context.Context, out *catalog.Table) error {
	if err := in.db.Exec(ctx, "SET LOCAL search_path = ''"); err != nil {
		return err
	}
	var v inlinedView
	err := in.db.Get(ctx, &v, viewQuery, out.QuotedName())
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
	key := lists.Find(t.loggedKeys(), func(key []string) bool { return !slices.ContainsFunc(key, hidden) })
	out.Key = lists.Map(key, func(name string) uint32 { return uint32(slices.Index(t.ColumnNames(), name)) })
	out.LacksIdentity = key == nil && len(t.WithoutFormerRows()) > 0
}

// mayGetIdentity reports whether REPLICA IDENTITY FULL would override no choice of the user, and make no update fail.
func (t *table) mayGetIdentity() bool {
	virtual := slices.ContainsFunc(t.Columns, func(c capture.Column) bool { return c.Virtual })
	return t.Kind == "r" && t.Parts[0].Identity == capture.IdentityDefault && len(t.Key) == 0 && !virtual
}

// `check` returns the obstacle to following a table, if there is one.
func (in *Inspector) check(ctx context.Context, t *capture.Table, out *catalog.Table) error {
	c := in.rules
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
			return capture.NeedsUser("the job needs the key of %s, but %s", t.Name, why)
		}
	}
	if c.Publication != "" && !out.LacksIdentity {
		_, err := c.PlanPublication(ctx, in.db, *in.server, []*capture.Table{t})
		out.NeedsSetUp = err != nil
		return err
	}
	if t.Partitioned() && len(t.Key) == 0 && !out.LacksIdentity {
		return capture.NeedsUser("a new partition of %s would not inherit its replica identity, so publishing the table would make that partition's updates fail; "+
			"give the table a primary key that is not deferrable%s", t.Name, c.ownPublication(t.Name))
	}
	if t.Owned && in.server.MayCreate {
		return nil
	}
	out.NeedsSetUp = true
	const needs = "to publish the changes of %s, the user %s must own that table, have the privilege CREATE on the database, and not be read-only"
	if out.LacksIdentity { // an ordinary publication would make the table's updates fail
		return capture.NeedsUser(needs, t.Name, c.QuotedUser())
	}
	return capture.NeedsUser(needs+"%s", t.Name, c.QuotedUser(), c.ownPublication(t.Name))
}

func (in *Inspector) checkServer(ctx context.Context) error {
	c := in.rules
	s, err := c.CheckServer(ctx, in.db)
	in.server = &s
	if err != nil || !c.triesLogin {
		return err
	}
	db, err := c.Dial(ctx)
	if err == nil {
		db.Close()
		db.Conn, err = c.DialReplication(ctx)
	}
	if err != nil {
		text, _ := c.Explain(err)
		return capture.NeedsUser("%s", text)
	}
	db.Close()
	return c.CheckSlot(ctx, in.db)
}
