package sqljob

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/backoff"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

const (
	// The leader looks at each job every superviseEvery. It visits the job's databases every visitEvery, and when the state changes.
	superviseEvery, visitEvery = 300 * time.Millisecond, 2 * time.Second
	visitLimit                 = 5 * time.Second
)

// superviseAll runs a supervisor for each SQL job while this node leads.
func (s *Service) superviseAll(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	node, stops := s.cfg.Node(), map[string]context.CancelFunc{}
	for backoff.Sleep(ctx, superviseEvery) == nil {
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
				v := &supervisor{service: s, node: node, name: name, log: s.cfg.Logger.With("job", name), registries: map[string]*postgres.Registry{}}
				running.Go(func() { v.run(ctx) })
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

// A supervisor tells users and databases whether the results of one job are current, and has the job repaired (rules Q35 and Q36).
type supervisor struct {
	service *Service
	node    Node
	name    string
	log     *slog.Logger
	// `registries` has the open connections, by the uids of their gates.
	registries map[string]*postgres.Registry
	healer     healer
	generation
	keeper
	// currentAt is the time of the last commit while the job was current. `sizes` has the bytes of its tables at measuredAt.
	currentAt, measuredAt time.Time
	sizes                 map[string]uint64
}

// generation is what a supervisor knows of the job's active generation.
type generation struct {
	jobID string
	// `plan` is nil if the job ends by itself.
	plan     *stored
	settings jobSettings
	views    map[string]plannedView
	progress progress
	// `builds` is set until a generation without state has its first results.
	builds bool
	// `findings` is what the databases said at visitedAt, and `reported` what they were told. `unheard` says why one did not answer.
	findings  postgres.Findings
	blockers  []string
	unheard   error
	visitedAt time.Time
	reported  *holdfastv1.ResultStatus
	// `obstacle` says why the last repair has failed, and `lateness` why a recomputed view is late.
	obstacle, lateness string
	// No builds are changed before nextRevision.
	nextRevision time.Time
	// hasSettled is set once a checkpoint has been written. unusedSlot is then the result of keepsUnusedSlot.
	hasSettled, unusedSlot bool
}

func (v *supervisor) run(ctx context.Context) {
	defer v.forget()
	for ctx.Err() == nil {
		if err := v.look(ctx); err != nil {
			v.log.Debug("the state of the results is not known", "err", err)
		}
		v.rest(ctx)
	}
}

func (v *supervisor) forget() {
	v.service.statuses.Delete(v.jobID)
	v.service.slots.Delete(v.name)
	for gate := range v.registries {
		v.hangUp(gate)
	}
}

func (v *supervisor) hangUp(gate string) {
	v.registries[gate].Close()
	delete(v.registries, gate)
	v.declarer = nil
	v.told = nil
}

// turnTo begins the supervision of a generation. A served job keeps its connection, or its views would look stopped for a moment.
func (v *supervisor) turnTo(d *holdfastv1.JobDescription) (err error) {
	next := generation{jobID: d.GetSummary().GetJobId(), plan: maintaining(d.GetSpec())}
	next.builds = d.GetSummary().GetLatestCompletedCheckpoint() == 0
	next.views = viewsOf(next.plan)
	if next.plan != nil {
		if next.settings, err = readSettings(next.plan.script.GetSettings(), next.plan.script.GetOverrides()); err != nil {
			return err
		}
	}
	if next.plan == nil || v.plan == nil || next.plan.script.GetDigest() != v.plan.script.GetDigest() || !next.plan.independent() {
		v.forget()
		v.keeper = keeper{}
	}
	v.service.statuses.Delete(v.jobID)
	v.generation = next
	v.read = postgres.Pulse{}
	return nil
}

func (v *supervisor) look(ctx context.Context) (err error) {
	defer v.service.contain(&err)
	d, err := v.node.Planned().Describe(ctx, v.name)
	if d == nil || coordinator.Ended(d.GetSummary().GetStatus()) {
		return err
	}
	if d.GetSummary().GetJobId() != v.jobID {
		err = v.turnTo(d)
	}
	if err != nil || v.plan == nil {
		return err
	}
	own, late := v.progress.status(d, time.Now())
	v.builds = v.builds && own.State != jobview.Current
	v.lateness = lateView(d, v.plan)
	if v.currentAt.IsZero() || own.State == jobview.Current {
		v.currentAt = v.progress.writtenAt
	}
	if time.Since(v.visitedAt) >= visitEvery || v.complete(own).State != v.reported.GetState() {
		v.visit(ctx, own, late)
	}
	if v.plan.buildGate() != nil {
		err = v.keepViews(ctx, d, v.complete(own))
	} else {
		v.lag.note(d, v.plan, "", time.Now())
	}
	v.service.statuses.Store(v.jobID, v.withViews(v.complete(own), d))
	v.heal(ctx, d, own)
	return err
}

// complete adds what the databases and the last repair have shown to the status that follows from the job's description.
func (v *supervisor) complete(own *holdfastv1.ResultStatus) *holdfastv1.ResultStatus {
	s := proto.CloneOf(own)
	switch {
	case v.findings.Rival != nil:
		s = statusOf(jobview.Stopped, v.findings.Rival.Error())
		s.Standby = v.plan.serves()
		return s
	case v.plan.serves() && v.unheard != nil:
		return statusOf(jobview.Delayed, v.unheard.Error())
	case s.State == jobview.Current && len(v.findings.Doubts) > 0:
		s = statusOf(jobview.Altered, strings.Join(v.findings.Doubts, "; "))
	case s.State == jobview.Current && v.lateness != "":
		return statusOf(jobview.Delayed, v.lateness)
	case s.State == jobview.Current && v.plan.buildGate() == nil && v.lag.since(time.Time{}, time.Now()) > stallLimit+v.settings.interval():
		return statusOf(jobview.Delayed, catchingUp)
	case s.State == jobview.Current:
		return s
	case s.State == jobview.Delayed && len(v.blockers) > 0:
		s.Cause = fmt.Sprintf("the commit of the results waits for a lock of the server's process %s; end its transaction", strings.Join(v.blockers, ", "))
	case s.State == jobview.Delayed && v.obstacle != "":
		s.State = jobview.Failed
	case s.State == jobview.Delayed && v.builds:
		s.State = jobview.Building
	}
	if v.obstacle != "" && !strings.Contains(s.Cause, v.obstacle) {
		s = statusOf(s.State, s.Cause+"; "+v.obstacle)
	}
	return s
}

// visit hears all databases, and then tells them the status.
func (v *supervisor) visit(ctx context.Context, own *holdfastv1.ResultStatus, late string) {
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	v.findings = postgres.Findings{}
	v.blockers = nil
	v.unheard = nil
	var heard []*postgres.Registry
	for _, gate := range v.plan.operators(writesDatabase) {
		switch err := v.attend(ctx, gate, late); {
		case err == nil:
			heard = append(heard, v.registries[gate.Uid])
		case !errors.Is(err, postgres.ErrNoRegistry):
			v.unheard = err
			v.log.Debug("a database cannot be told the state of the results", "err", err)
		}
	}
	v.reported = v.complete(own)
	v.visitedAt = time.Now()
	var views map[string]*holdfastv1.ViewStatus
	if v.plan.buildGate() != nil && !v.plan.serves() {
		views = v.viewStatuses(v.reported)
	}
	for _, registry := range heard {
		_ = registry.Report(ctx, v.reported.State, v.reported.Cause, views) // the next visit tries again
	}
}

func (v *supervisor) attend(ctx context.Context, gate *planv1.Operator, late string) (err error) {
	registry := v.registries[gate.Uid]
	if registry == nil {
		if registry, err = openRegistry(ctx, v.node, v.name, v.plan, gate); err != nil {
			return err
		}
		v.registries[gate.Uid] = registry
	}
	if err := v.describeOwner(ctx, registry, gate); err != nil {
		v.hangUp(gate.Uid)
		return err
	}
	found, err := registry.Attend(ctx, func() bool { return activeJobs(v.node)[v.name] == v.jobID })
	if err == nil && late != "" && v.blockers == nil {
		v.blockers, err = registry.Blockers(ctx, late)
	}
	if err != nil && !errors.Is(err, postgres.ErrNoRegistry) {
		v.hangUp(gate.Uid)
	} else {
		v.measureTables(ctx, registry, gate)
	}
	if v.plan.independent() { // each doubt has become the problem of a build
		found.Doubts = nil
	}
	v.findings.Add(found)
	return err
}

// describeOwner tells the registry what the plan does not: the lag, and the independent views of a script that have no build.
func (v *supervisor) describeOwner(ctx context.Context, registry *postgres.Registry, gate *planv1.Operator) (err error) {
	owner := ownerOf(v.node, v.name, v.plan, gate)
	owner.Lag = v.commonLag
	if v.plan.independent() && !owner.Serves {
		var wanted []pgdeclare.View
		wanted, err = v.declarerOf(registry).List(ctx)
		owner.Results = nil
		for _, w := range wanted {
			owner.Results = append(owner.Results, &planv1.Result{Schema: w.Schema, Name: w.Name, Owned: true})
		}
	}
	registry.SetOwner(owner)
	return err
}
