package sqljob

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

// beginClaims makes the job the owner of its tables. Nothing changes unless commitClaims follows.
func (x *submission) beginClaims(ctx context.Context, next *stored, continued bool) (claims []*postgres.Registry, _ error) {
	for _, gate := range next.operators(writesDatabase) {
		registry, err := x.registry(ctx, next, gate)
		if err == nil {
			if err := x.spareNeighbours(ctx, registry, next, gate); err != nil {
				return nil, err
			}
			err = registry.BeginClaim(ctx, x.before == nil && !continued)
		}
		switch {
		case err == nil && !next.bounded(): // nobody would report on a job that ends
			claims = append(claims, registry)
		case err == nil:
		case errors.Is(err, postgres.ErrNoRegistry), continued && !errors.As(err, new(*postgres.RivalError)):
			x.warnf("%v", err)
		default:
			return nil, err
		}
	}
	return claims, nil
}

func (x *submission) commitClaims(ctx context.Context, claims []*postgres.Registry) {
	for _, registry := range claims {
		dropped, _ := registry.Commit(ctx) // the job has been submitted, and its leader makes up for a lost claim
		for _, slot := range dropped {
			x.warnf("an earlier job for these results no longer runs; its replication slot and publication %s are dropped", slot)
		}
	}
}

// checkTables refuses a job without state that would overwrite the wrong table. It reports whether the job takes over views that another
// cluster or a dump has left.
func (x *submission) checkTables(ctx context.Context, next *stored) (inherits bool, _ error) {
	err := x.eachTable(ctx, next, func(registry *postgres.Registry, t postgres.Table) error {
		if t.Name != t.Planned && !x.repairs {
			return fmt.Errorf("the view %s of the job %s was renamed to %s; give it that name in that job's script and submit it with --rebuild, "+
				"or rename the table back", t.Planned, t.Job, t.Name)
		}
		if !t.Owned || !t.Exists || x.before != nil {
			return nil
		}
		inherits = true
		strays, err := registry.Strays(ctx)
		for _, s := range strays {
			if s.Active {
				return &postgres.RivalError{Job: x.response.Name, Name: t.Name}
			}
		}
		return err
	})
	return inherits, err
}

// sweep names the unused slots of earlier jobs with this name. If the job inherits views, it drops the publications that have no slot.
func (x *submission) sweep(ctx context.Context, next *stored, inherits bool) {
	for _, source := range next.operators(readsDatabase) {
		registry, err := x.registry(ctx, next, source)
		if err != nil {
			continue
		}
		strays, _ := registry.Strays(ctx) // the job itself reports a database that is away
		for _, s := range strays {
			if s.HasSlot && !s.Active {
				x.warnf("the unused replication slot %s belongs to another job of this name, and retains WAL; if that job is gone for good, run: "+
					"SELECT pg_drop_replication_slot('%[1]s'); DROP PUBLICATION IF EXISTS %[1]s;", s.Name)
			} else if !s.HasSlot && inherits {
				_ = registry.DropSlot(ctx, s.Name) // a publication without a slot retains nothing
			}
		}
	}
}

// release records that a job has given up those of its tables that `next` lacks. `next` is nil if the job has been removed.
func (x *submission) release(ctx context.Context, old, next *stored) {
	// If the database is away, it soon shows a removed job as stopped anyway, and the leader releases the tables that a running job omits.
	_ = x.eachTable(ctx, old, func(registry *postgres.Registry, t postgres.Table) error {
		switch {
		case next.writes(t.Planned):
			return nil
		case next.writes(t.Name) || !t.Exists:
			return registry.Forget(ctx, t.Planned)
		case next != nil && t.Owned:
			x.warnf("%s is not in the script any more, so it keeps its last rows; DROP MATERIALIZED VIEW removes it", t.Name)
		case next != nil:
			x.warnf("%s is not in the script any more, so it keeps its last rows", t.Name)
		}
		return registry.Release(ctx, t.Planned)
	})
}
