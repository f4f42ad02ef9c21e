package sqljob

import (
	"context"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/lists"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// setIdentities makes the databases log the old rows of the followed tables that have no key.
func (x *submission) setIdentities(ctx context.Context, p *planv1.Plan) error {
	for _, op := range p.GetOperators() {
		source := op.GetSource()
		if source.GetEncoding() != planv1.Encoding_ENCODING_TUPLES || source.GetBounded() {
			continue
		}
		keyless := lists.Filter(source.Relations, func(r *planv1.Relation) bool { return len(r.Key) == 0 && !r.InsertsOnly && r.Changes })
		if err := lists.Each(keyless, func(r *planv1.Relation) error { return x.setIdentity(ctx, source.GetConnector().GetProperties(), r) }); err != nil {
			return err
		}
	}
	return nil
}

func (x *submission) setIdentity(ctx context.Context, login map[string]string, r *planv1.Relation) error {
	db, err := x.catalog.open(ctx, login, false)
	if err != nil {
		return err
	}
	if t, err := db.Table(ctx, r.Schema, r.Name); t == nil || !t.MayGetIdentity {
		return err
	}
	if err := x.catalog.authorize(ctx, login, []connector.Place{{URL: db.Place(), Write: true}}); err != nil {
		return err
	}
	if err := db.SetFullIdentity(ctx, r.Schema, r.Name); err != nil {
		return fmt.Errorf("the table %q has no primary key, and could not get REPLICA IDENTITY FULL: %w; try again, or add a key", r.Name, err)
	}
	x.warnf("the table %q has no primary key, so it has REPLICA IDENTITY FULL while the job exists: its updates and deletes log the old row", r.Name)
	return nil
}
