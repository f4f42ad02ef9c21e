package sqljob

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/internal/sql/supervisor"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

// visit is what the job's databases said at visitedAt.
type visit struct {
	visitedAt time.Time
	findings  postgres.Findings
	// `heard` has the gates whose databases have answered. `unheard` says why one has not.
	heard   []string
	unheard error
	// `lock` is what an overdue commit waits for. lockHolders has the processes that lock the tables of single views.
	lock        cause.Cause
	lockHolders map[string]string
	// `exposures` has the answers of the databases that have been asked who reads the status, by their gates.
	exposures map[string]string
}

// attendAll shows each database that the job runs, and hears its findings. `d` may be nil.
func (k *keeper) attendAll(ctx context.Context, d *holdfastv1.JobDescription) {
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	k.visit = visit{lockHolders: k.lockHolders, exposures: map[string]string{}}
	for _, gate := range k.plan.operators(writesDatabase) {
		switch err := k.attend(ctx, gate); {
		case err == nil:
			k.heard = append(k.heard, gate.Uid)
			k.findLocks(ctx, k.registries[gate.Uid], d)
		case !errors.Is(err, postgres.ErrNoRegistry):
			k.unheard = err
			k.hangUp(gate.Uid)
			k.log.Debug("a database cannot be told the state of the results", "err", err)
			continue
		}
		k.measureTables(ctx, gate)
	}
	k.visitedAt = time.Now()
}

func (k *keeper) attend(ctx context.Context, gate *planv1.Operator) (err error) {
	registry := k.registries[gate.Uid]
	if registry == nil {
		if registry, err = openRegistry(ctx, k.node, k.name, k.plan, gate); err != nil {
			return err
		}
		k.registries[gate.Uid] = registry
	}
	owner := ownerOf(k.node, k.name, k.plan, gate)
	owner.Lag = k.report.Lag
	if err := k.origin.claim(ctx, registry, &owner); err != nil {
		return err
	}
	registry.SetOwner(owner)
	found, err := registry.Attend(ctx, func() bool { return activeJobs(k.node)[k.name] == k.jobID })
	k.findings.Add(found)
	return err
}

func (k *keeper) hangUp(gate string) {
	if registry := k.registries[gate]; registry != nil {
		registry.Close()
	}
	delete(k.registries, gate)
	k.read = postgres.Pulse{}
}

// findLocks names the processes for which an overdue commit waits.
func (k *keeper) findLocks(ctx context.Context, registry *postgres.Registry, d *holdfastv1.JobDescription) {
	if sinks := writingSinks(d); k.report.IsOverdue && len(sinks) > 0 {
		if blockers, _ := registry.Blockers(ctx, sinks[0].GetId()); len(blockers) > 0 { // the next visit tries again
			k.lock = cause.Cause{Kind: cause.Locked, Process: strings.Join(blockers, ", ")}
		}
	}
}

// measureTables reads the sizes of the views' tables now and then.
func (k *keeper) measureTables(ctx context.Context, gate *planv1.Operator) {
	const measureEvery = 30 * time.Second
	hasViews := slices.ContainsFunc(gate.GetGate().GetResults(), (*planv1.Result).GetOwned)
	if !hasViews || time.Since(k.measuredAt) < measureEvery && len(k.sizes) == len(k.wanted) {
		return
	}
	tables := lists.Map(k.wanted, func(w pgdeclare.View) string { return postgres.QualifiedName(w.Schema, w.Name) })
	k.measuredAt = time.Now()
	k.sizes, _ = k.registries[gate.Uid].Sizes(ctx, tables) // the next visit tries again
}

// tellOwners stores the status of the job in the databases that have answered. `views` has the results with a status of their own.
func (k *keeper) tellOwners(ctx context.Context, views []supervisor.ViewReport) {
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	for _, gate := range k.heard {
		registry := k.registries[gate]
		if registry == nil {
			continue
		}
		own := map[string]*holdfastv1.ViewStatus{}
		for _, v := range views {
			own[v.ID] = &holdfastv1.ViewStatus{State: v.State, Cause: k.storable(ctx, gate, v.Cause).For(v.Name)}
		}
		_ = registry.Report(ctx, k.report.Job.State, k.storable(ctx, gate, k.report.Job.Cause).For(""), own) // the next visit tries again
	}
}

// storable returns a cause without its values, unless all roles that could read it in the database of a gate may read those values anyway.
func (k *keeper) storable(ctx context.Context, gate string, c cause.Cause) cause.Cause {
	if c == c.Public() {
		return c
	}
	exposure, known := k.exposures[gate]
	if !known {
		var err error
		if exposure, err = k.registries[gate].Exposure(ctx); err != nil {
			return c.Public()
		}
		k.exposures[gate] = exposure
	}
	if exposure != "" {
		return c.Withheld(exposure)
	}
	return c
}
