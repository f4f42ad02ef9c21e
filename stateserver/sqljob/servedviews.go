package sqljob

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/supervisor"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgsource"
	"github.com/holdfast-io/holdfast/stateserver/sqlserve"
)

const (
	// listEvery is how soon the leader notices a change of a declaration that none of the functions has made, such as a rename.
	listEvery = 3 * time.Second
	tidyEvery = 4 * time.Second
)

// servedViews is the origin of the views that a database declares.
type servedViews struct {
	k *keeper
	// `declared` is nil while the job is a standby, and until the views have been listed.
	declared *sqlserve.Views
	// `marks` was read before the views, at listedAt.
	marks              string
	listedAt, tidiedAt time.Time
	// `told` holds the statuses that were last written to the database.
	told []pgdeclare.Status
	// lockedInputs has the lock that blocks each view's query, by the view's ID. It is nil unless a view is building or delayed.
	lockedInputs map[string]cause.Cause
}

// `registry` returns the connection over which the views were listed, or nil if the job may not use it now.
func (s *servedViews) registry() *postgres.Registry {
	registry := s.k.registries[s.k.plan.buildGate().Uid]
	if s.declared == nil || s.declared.Registry != registry || s.k.findings.Restoring || s.k.findings.Rival != nil {
		return nil
	}
	return registry
}

func (*servedViews) claim(context.Context, *postgres.Registry, *postgres.Owner) error { return nil }

// read gives a standby no views.
func (s *servedViews) read(ctx context.Context, registry *postgres.Registry) error {
	k := s.k
	if k.findings.Rival != nil {
		*s = servedViews{k: k}
		k.wanted = nil
		k.read = postgres.Pulse{}
		return nil
	}
	s.lockedInputs = nil
	if slices.ContainsFunc(k.report.Views, isBehind) {
		s.lockedInputs, _ = pgdeclare.LockedInputs(ctx, registry.Conn(), k.wanted) // the next query finds a broken connection
	}
	return k.readProgress(ctx, registry, func() (bool, error) {
		marks, err := registry.DeclarationMarks(ctx)
		if err != nil || marks == s.marks && s.registry() != nil && time.Since(s.listedAt) < listEvery {
			return false, err
		}
		declared := &sqlserve.Views{Registry: registry, Database: k.plan.script.GetDatabase(), Env: k.node.Connectors().Env}
		wanted, err := declared.List(ctx)
		if err != nil {
			return false, err
		}
		if s.registry() == nil {
			s.told = nil
		}
		s.declared = declared
		s.marks = marks
		s.listedAt = time.Now()
		k.wanted = wanted
		return true, nil
	})
}

func isBehind(v supervisor.ViewReport) bool {
	return v.State == cause.Building || v.State == cause.Delayed
}

func (s *servedViews) observe(seen *supervisor.Observation) {
	seen.LockedInputs = s.lockedInputs
	seen.IsAwaited = s.k.pulse.Awaited
	if s.k.unheard != nil {
		seen.Absence = cause.Of(cause.Waiting, s.k.unheard.Error())
	}
}

func (s *servedViews) follows(b build) []string {
	w := lists.Pointer(s.k.wanted, func(w pgdeclare.View) bool { return w.ID == b.view.ID })
	if w == nil || s.declared == nil {
		return nil
	}
	return s.declared.Follows(*w, b.premises)
}

// `plan` lets the first result wait for all commits that the list of the views has seen, so a view never goes back behind a refresh.
func (s *servedViews) plan(ctx context.Context, v pgdeclare.View, beside []*planv1.Plan) (plan.Addition, error) {
	if s.registry() == nil {
		return plan.Addition{}, errAway
	}
	s.declared.Kept = s.k.keptOf(v)
	a, err := s.declared.Plan(ctx, v, beside)
	if err != nil {
		return a, err
	}
	pulse, err := s.takePulse(ctx)
	a.Build.NotBefore = tuple.ParsePosition(pulse.Inserted)
	return a, err
}

var errAway = errors.New("the database is away")

func (s *servedViews) takePulse(ctx context.Context) (postgres.Pulse, error) {
	if s.registry() == nil {
		return postgres.Pulse{}, errAway
	}
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	return s.registry().Pulse(ctx)
}

func (s *servedViews) tell(ctx context.Context, visits bool) error {
	k := s.k
	if visits {
		k.tellOwners(ctx, nil)
	}
	if s.registry() == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	all := []pgdeclare.Status{}
	for i, v := range k.report.Views {
		shown := k.viewStatus(i)
		why := k.storable(ctx, k.plan.buildGate().Uid, s.forOwner(ctx, k.wanted[i], v))
		all = append(all, pgdeclare.Status{
			ID: v.ID, Version: v.Version, Token: v.Token, Build: v.Build.ID, Follows: v.Build.Follows, Behind: v.Behind,
			Mode: shown.Mode, Reason: shown.ModeReason, State: v.State, Error: why.For(v.Name),
		})
	}
	if reflect.DeepEqual(all, s.told) {
		return nil
	}
	s.told = all
	err := s.declared.Report(ctx, all)
	if err != nil {
		k.hangUp(k.plan.buildGate().Uid)
	}
	return err
}

// forOwner returns what the owner of a view may see of its cause: no values of another view, and no key of a table that is hidden.
func (s *servedViews) forOwner(ctx context.Context, w pgdeclare.View, v supervisor.ViewReport) cause.Cause {
	c, b := v.Cause, s.k.buildWith(v.Build.ID)
	if c.View != v.Name {
		return c.Public()
	}
	if c.Key != "" && (b == nil || !s.declared.MaySeeRows(ctx, w, s.k.plan.tablesOf(b.parts))) {
		c.Key = ""
	}
	return c
}

// tend also visits the slot, and removes what earlier jobs and dropped views have left. The next call tries again after an error.
func (s *servedViews) tend(ctx context.Context, checkpoint bool) {
	k, registry := s.k, s.registry()
	if checkpoint && k.unheard == nil {
		k.node.Planned().RequestCheckpoint(ctx, k.jobID)
	}
	if registry == nil || time.Since(s.tidiedAt) < tidyEvery {
		return
	}
	s.tidiedAt = time.Now()
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	spec := sourceSpec(k.node, k.name, k.plan.plan.Operators[0])
	if slot, err := pgsource.SlotOver(ctx, registry.Conn(), spec, k.node.Connectors().Env); err == nil {
		k.service.slots.Store(k.name, visitedSlot{slot, time.Now()})
	}
	_ = registry.ReturnIdentities(ctx, inputsOf(k.plan))
	strays, _ := registry.Strays(ctx)
	for _, stray := range strays {
		if !stray.Active {
			_ = registry.DropSlot(ctx, stray.Name)
		}
	}
}

// rest looks at a job whose log stands still only for its visits.
func (s *servedViews) rest(ctx context.Context) {
	k := s.k
	for began := time.Now(); backoff.Sleep(ctx, lookEvery) == nil && time.Since(k.visitedAt) < visitEvery; {
		pulse, err := s.takePulse(ctx)
		hasNews := pulse != k.read || k.report.Waits || k.outcome.Views != nil
		if err != nil || pulse.Awaited && !k.report.IsBusy || hasNews && time.Since(began) >= 2*lookEvery {
			return
		}
	}
}

type visitedSlot struct {
	connector.Slot
	at time.Time
}

// Slot returns the replication slot of a served job, if this node has lately visited it.
func (s *Service) Slot(job string) (connector.Slot, bool) {
	known, _ := s.slots.Load(job)
	visited, _ := known.(visitedSlot)
	return visited.Slot, time.Since(visited.at) < 3*tidyEvery
}
