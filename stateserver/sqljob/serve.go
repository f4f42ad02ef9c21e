package sqljob

import (
	"cmp"
	"context"
	"errors"
	"maps"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// serve submits the job that maintains the views of a database. Its leader adds those views.
func (x *submission) serve(ctx context.Context) error {
	if err := x.checkServing(ctx); err != nil {
		return err
	}
	database := x.request.GetDatabase()
	next := &stored{plan: plan.NoViews(database, true), script: &holdfastv1.SqlScript{Digest: digestOf(x.request), Database: database}}
	earlier, err := x.earlier(ctx)
	if err != nil {
		return err
	}
	if earlier != nil && x.alive() && earlier.script.Digest == next.script.Digest && maps.Equal(earlier.script.Overrides, x.request.GetSettings()) {
		return x.join(ctx, earlier)
	}
	if err := x.checkDatabases(ctx, next); err != nil {
		return err
	}
	if x.rebuilds() {
		if err := mayEnd(ctx, x.current); err != nil {
			return err
		}
	}
	if err := x.install(ctx, next); err != nil {
		return err
	}
	if earlier != nil {
		next.plan = withLogin(earlier.plan, database)
	}
	return x.revise(ctx, next, earlier)
}

func (x *submission) checkServing(ctx context.Context) error {
	r := x.request
	if r.GetText() != "" || r.GetName() == "" || len(r.GetDatabase()) == 0 || r.GetSettings()[savepointKey] != "" {
		return errors.New("serve takes a name and a database, and neither a script nor a savepoint")
	}
	_, err := readSettings(nil, r.GetSettings())
	return cmp.Or(err, checkSecrets(r.GetDatabase()), x.catalog.authorizeDatabase(ctx, r.GetDatabase(), true))
}

// join answers with the current job, and resumes it if it is suspended.
func (x *submission) join(ctx context.Context, s *stored) error {
	x.answer(s, x.current.GetSummary().GetJobId())
	x.response.Joined = true
	if !isSuspended(x.current) {
		return nil
	}
	return x.resume(ctx)
}

// install lets a migration use the functions as soon as the command has returned.
func (x *submission) install(ctx context.Context, s *stored) (err error) {
	if s.script.Lineages, err = x.lineagesOf(ctx, s); err != nil {
		return err
	}
	registry, err := x.registry(ctx, s, s.buildGate())
	if err == nil && x.confirms {
		err = registry.ConfirmSubscribers(ctx)
	}
	if err != nil {
		return err
	}
	findings, err := pgdeclare.Neighbours(ctx, registry.Conn())
	if err != nil {
		return err
	}
	for _, finding := range findings {
		x.warnf("%s", finding)
	}
	if err := pgdeclare.Install(ctx, registry.Conn()); err != nil {
		return err
	}
	_ = registry.DropDumped(ctx) // a publication without a slot retains nothing
	return nil
}

// withLogin returns the plan of a served job with another way to its database.
func withLogin(p *planv1.Plan, database map[string]string) *planv1.Plan {
	p = proto.CloneOf(p)
	for _, o := range p.Operators {
		if c := cmp.Or(connectorOf(o), o.GetDelegate().GetDatabase()); c != nil {
			c.Properties = database
		}
	}
	return p
}
