package sqlserve

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgverify"
)

// Questions lists the views by their names, with the statements that ask the database for their rows. `premises` has those of the newest
// builds by the ids of their views. The table of an inlined view lags behind a snapshot, so a question computes that view again too.
func (s *Views) Questions(ctx context.Context, premises map[string]*planv1.Premises) (all []pgverify.DeclaredView, _ error) {
	views, err := s.List(ctx)
	if err != nil {
		return nil, err
	}
	db, err := pgcatalog.Over(ctx, s.Registry.Conn(), s.Database, s.Env)
	if err != nil {
		return nil, err
	}
	find := func(schema, name string) (*catalog.Table, error) { return db.Table(ctx, schema, name) }
	slices.SortFunc(views, func(a, b pgdeclare.View) int {
		return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(a.Name, b.Name))
	})
	for _, v := range views {
		d := pgverify.DeclaredView{View: v, Question: bind.Question{Query: "TABLE " + v.Definition}}
		parts := s.withInputs(v, inlinedBy(premises[v.ID]))
		d.Parts = lists.Map(parts, func(part pgdeclare.View) string { return part.ID })
		if len(parts) > 1 && v.Problem == "" { // only built-in names lack their schema
			if d.Question, err = plan.ForDatabase(lists.Join(parts, "", statementOf), "pg_catalog", &planv1.Result{Schema: v.Schema, Name: v.Name}, find); err != nil {
				d.Obstacle = err.Error()
			}
		}
		all = append(all, d)
	}
	return all, nil
}
