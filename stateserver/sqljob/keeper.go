package sqljob

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/supervisor"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
)

const (
	// The leader looks at each job every lookEvery. It visits the job's databases every visitEvery, and when the state changes.
	lookEvery, visitEvery = 300 * time.Millisecond, 2 * time.Second
	visitLimit            = 5 * time.Second
)

// superviseAll runs a keeper for each SQL job while this node leads.
func (s *Service) superviseAll(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	node, stops := s.cfg.Node(), map[string]context.CancelFunc{}
	for backoff.Sleep(ctx, lookEvery) == nil {
		active := activeJobs(node)
		for name, stop := range stops {
			if active[name] == "" {
				stop()
				delete(stops, name)
			}
		}
		for name := range active {
			if stops[name] == nil {
				ctx, stop := context.WithCancel(node.Access().AsNode(ctx))
				stops[name] = stop
				k := &keeper{service: s, node: node, name: name, log: s.cfg.Logger.With("job", name), registries: map[string]*postgres.Registry{}}
				running.Go(func() { k.run(ctx) })
			}
		}
	}
}

// activeJobs returns the ids of the live SQL jobs by their names. It returns none unless the node leads.
func activeJobs(node Node) map[string]string {
	ids := map[string]string{}
	if node.Link().LeaderID() != node.Link().ID() {
		return ids
	}
	node.Link().Read(func(view *coordinator.View, _ *keyed.Store) {
		for _, j := range view.JobRecords() {
			if traits.IsSQL(j.Spec) && !coordinator.Ended(j.Status) && !j.Candidate {
				ids[j.Spec.Name] = j.JobId
			}
		}
	})
	return ids
}

// A keeper is the loop around [supervisor.Step] for one job. It observes, publishes the report, and carries out the actions.
type keeper struct {
	service *Service
	node    Node
	name    string
	log     *slog.Logger
	// These are the results of the last step.
	memory  supervisor.Memory
	report  supervisor.Report
	outcome supervisor.Outcome
	// `registries` has the open connections, by the uids of their gates.
	registries map[string]*postgres.Registry
	origin     origin
	// `wanted` has the views by their origin. Until `isRead` is set, it has those of the plan.
	wanted []pgdeclare.View
	isRead bool
	// `rows` was read after `read`. `pulse` is the newest.
	rows        map[string]postgres.Progress
	read, pulse postgres.Pulse
	// `sizes` has the bytes of the views' tables at measuredAt.
	sizes      map[string]uint64
	measuredAt time.Time
	generation
}

// generation is what a keeper knows of the job's active generation.
type generation struct {
	jobID string
	// `plan` is nil if the job ends by itself.
	plan     *stored
	settings jobSettings
	builds   []build
	// `distrust` is the result of the plan's method.
	distrust string
	visit
	// hasSettled is set once a checkpoint has been written. hasUnusedSlot is then the result of keepsUnusedSlot.
	hasSettled, hasUnusedSlot bool
	// hasNoWayBack is set if the job has settled, and its state does not fit the plan of the previous generation.
	hasNoWayBack bool
}

func (k *keeper) run(ctx context.Context) {
	defer k.forget()
	for ctx.Err() == nil {
		if err := k.look(ctx); err != nil {
			k.log.Debug("the state of the results is not known", "err", err)
		}
		if k.plan == nil {
			_ = backoff.Sleep(ctx, lookEvery) // the loop ends with ctx
			continue
		}
		k.origin.rest(ctx)
	}
}

func (k *keeper) forget() {
	k.service.statuses.Delete(k.jobID)
	k.service.slots.Delete(k.name)
	for gate := range k.registries {
		k.hangUp(gate)
	}
}

// turnTo begins with a generation. While the script stays, so do the connections, or the views would look stopped for a moment.
func (k *keeper) turnTo(d *holdfastv1.JobDescription) (err error) {
	next := generation{jobID: d.GetSummary().GetJobId(), plan: maintaining(d.GetSpec()), visit: visit{exposures: map[string]string{}}}
	if next.plan != nil {
		next.builds = next.plan.builds()
		next.distrust = next.plan.distrust()
		if next.settings, err = next.plan.readSettings(); err != nil {
			return err
		}
	}
	if !next.plan.hasConnectionsOf(k.plan) {
		k.forget()
		k.origin = k.originOf(next.plan)
		k.isRead = false
		k.rows = nil
	}
	if !k.isRead {
		k.wanted = viewsOf(next.builds)
	}
	k.service.statuses.Delete(k.jobID)
	k.generation = next
	k.read = postgres.Pulse{}
	return nil
}

func (k *keeper) look(ctx context.Context) (err error) {
	defer k.service.contain(&err)
	d, err := k.node.Planned().Describe(ctx, k.name)
	if d == nil || coordinator.Ended(d.GetSummary().GetStatus()) {
		return err
	}
	if d.GetSummary().GetJobId() != k.jobID {
		err = k.turnTo(d)
	}
	if err != nil || k.plan == nil {
		return err
	}
	visits := time.Since(k.visitedAt) >= visitEvery
	memory, report, actions := k.step(ctx, d, visits)
	if !visits && (report.Job.State != k.report.Job.State || actions.Replan != 0) { // neither may rest on old findings
		visits = true
		memory, report, actions = k.step(ctx, d, visits)
	}
	k.memory = memory
	k.report = report
	k.service.statuses.Store(k.jobID, k.status(d))
	err = k.origin.tell(ctx, visits)
	k.settle(ctx, d)
	k.origin.tend(ctx, actions.Checkpoint)
	k.outcome = k.act(ctx, actions)
	return err
}

func (k *keeper) step(ctx context.Context, d *holdfastv1.JobDescription, visits bool) (supervisor.Memory, supervisor.Report, supervisor.Actions) {
	if visits {
		k.attendAll(ctx, d)
	}
	seen := k.observe(ctx, d)
	return supervisor.Step(k.memory, lists.Map(k.wanted, k.wantedView), seen, time.Now())
}
