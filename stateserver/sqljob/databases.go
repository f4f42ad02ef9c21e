package sqljob

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/shell"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
)

// lineagesOf returns the lineages of a plan's databases.
func (x *submission) lineagesOf(ctx context.Context, s *stored) (all []string, _ error) {
	for _, o := range s.operators(usesDatabase) {
		db, err := x.catalog.open(ctx, connectorOf(o).GetProperties(), false)
		if err != nil {
			return nil, err
		}
		all = append(all, db.Origin(ctx).Lineage)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// succeeds reports whether an operator of a new plan uses the database of an operator of the current job, or a physical copy that has taken
// the place of that database.
func (x *submission) succeeds(ctx context.Context, next, old *planv1.Operator) bool {
	is, was := connectorOf(next).GetProperties(), connectorOf(old).GetProperties()
	if placeOf(is) == placeOf(was) {
		return true
	}
	now, err := x.catalog.open(ctx, is, false)
	if err != nil {
		return false
	}
	if former, err := pgcatalog.Open(ctx, was, x.catalog.table.Env); err == nil {
		defer former.Close()
		if !former.Origin(ctx).Standby {
			return former.Info().Identity == now.Info().Identity
		}
	}
	known := x.before.script.GetLineages()
	return len(known) == 0 || slices.Contains(known, now.Origin(ctx).Lineage)
}

// checkDatabases refuses to hand the current job to another database. A rebuild may read other databases, as long as its results stay.
func (x *submission) checkDatabases(ctx context.Context, next *stored) error {
	kinds := []func(*planv1.Operator) bool{writesDatabase}
	if !x.request.GetRebuild() || len(x.before.operators(writesDatabase)) == 0 {
		kinds = append(kinds, readsDatabase)
	}
	for _, kind := range kinds {
		left, added := x.before.operators(kind), []*planv1.Operator(nil)
		for _, o := range next.operators(kind) {
			count := len(left)
			left = slices.DeleteFunc(left, func(old *planv1.Operator) bool { return x.succeeds(ctx, o, old) })
			if len(left) == count {
				added = append(added, o)
			}
		}
		if len(left) > 0 && len(added) > 0 {
			return fmt.Errorf("the job %s belongs to %s, and %s is another database; give this script another name with --name, "+
				"or move the job by running `holdfast sql --remove --name %s` first",
				x.response.Name, placeOf(connectorOf(left[0]).GetProperties()), placeOf(connectorOf(added[0]).GetProperties()), shell.Word(x.response.Name))
		}
	}
	return nil
}

// movesSlot reports whether a new plan would use the name of one of the current job's slots in another database.
func (x *submission) movesSlot(ctx context.Context, next *stored) bool {
	return x.before.has(func(old *planv1.Operator) bool {
		return readsDatabase(old) && next.has(func(o *planv1.Operator) bool { return readsDatabase(o) && o.Uid == old.Uid && !x.succeeds(ctx, o, old) })
	})
}
