package sqljob

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
	"github.com/holdfast-io/holdfast/stateserver/sqlserve"
)

// A keeper is the part of a supervisor that looks after single views. It outlives generations, because each change of a view is one.
type keeper struct {
	// `declarer` is nil until the generation has a connection.
	declarer declarer
	// `wanted` and `rows` were read after `read`. `pulse` is the newest.
	wanted      []pgdeclare.View
	rows        map[string]postgres.Progress
	read, pulse postgres.Pulse
	// `marks` was read before `wanted`, at listedAt.
	marks    string
	listedAt time.Time
	// states[i] is the state of the view wanted[i]. `told` holds the states that were last written to the database.
	states []viewState
	told   []pgdeclare.Status
	// `setbacks` has the views that have lately needed another build, by their ids.
	setbacks map[string]*setback
	lag      lagMeter
	// commonLag is the lag of the views that have the job's position.
	commonLag time.Duration
	// askedAt is when the leader last asked for a checkpoint, and tidiedAt when it last cleaned up in the database.
	askedAt, tidiedAt time.Time
}

// keepViews is the part of a look that concerns the builds of a job. `own` is the status that follows from the description.
func (v *supervisor) keepViews(ctx context.Context, d *holdfastv1.JobDescription, own *holdfastv1.ResultStatus) error {
	registry := v.registries[v.plan.buildGate().Uid]
	if registry == nil || v.findings.Restoring {
		v.assess(d, own)
		return nil
	}
	err := v.readViews(ctx, registry)
	v.assess(d, own)
	if err == nil {
		err = v.tellViews(ctx)
	}
	if err != nil {
		v.hangUp(v.plan.buildGate().Uid)
		return err
	}
	v.askForCheckpoint(ctx, d, own)
	if v.plan.serves() || v.findings.Rival == nil {
		v.reconcile(ctx, d, registry)
	}
	return nil
}

// listEvery is how soon the leader notices a change of a declaration that none of the functions has made, such as a rename.
const listEvery = 3 * time.Second

// readViews reads the declarations and the progress of the builds, unless the log shows that they cannot have changed.
func (v *supervisor) readViews(ctx context.Context, registry *postgres.Registry) (err error) {
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	if v.plan.serves() && v.findings.Rival != nil {
		v.keeper = keeper{}
		return nil
	}
	previous := v.pulse
	if v.pulse, err = registry.Pulse(ctx); err != nil || v.pulse == v.read && v.declarer != nil {
		return err
	}
	if v.rows, err = registry.Progress(ctx, v.plan.buildGate().GetGate().GetSeries()); err != nil {
		return err
	}
	marks, err := registry.DeclarationMarks(ctx)
	if err != nil || marks == v.marks && v.declarer != nil && time.Since(v.listedAt) < listEvery {
		return err
	}
	wanted, err := v.declarerOf(registry).List(ctx)
	if err == nil {
		v.wanted = wanted
		v.marks = marks
		v.listedAt = time.Now()
		v.read = previous // a commit is in the log before it is visible, so one more look follows
	}
	return err
}

func (v *supervisor) declarerOf(registry *postgres.Registry) declarer {
	switch {
	case v.declarer != nil:
	case v.plan.serves():
		v.declarer = &sqlserve.Views{Registry: registry, Database: v.plan.script.GetDatabase(), Env: v.node.Connectors().Env}
	default:
		v.declarer = &scriptViews{job: v, registry: registry}
	}
	return v.declarer
}

func (v *supervisor) tellViews(ctx context.Context) error {
	all := []pgdeclare.Status{}
	for _, s := range v.states {
		all = append(all, s.Status)
	}
	if v.declarer == nil || reflect.DeepEqual(all, v.told) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	v.told = all
	return v.declarer.Report(ctx, all)
}

// askForCheckpoint begins a checkpoint of a served job if something waits that its source knows nothing of (rule Q87).
func (v *supervisor) askForCheckpoint(ctx context.Context, d *holdfastv1.JobDescription, own *holdfastv1.ResultStatus) {
	isQuiet := time.Since(v.progress.writtenAt) > nudgeAfter && time.Since(v.askedAt) > nudgeAfter
	waits := own.State != jobview.Current || slices.ContainsFunc(v.states, func(s viewState) bool { return s.waits })
	isWriting := slices.ContainsFunc(d.GetSinks(), func(k *holdfastv1.SinkDescription) bool { return k.GetUnits() > 0 })
	if v.plan.serves() && !isWriting && (v.pulse.Awaited && !v.lag.isBusy() || isQuiet && waits) {
		v.askedAt = time.Now()
		v.node.Planned().RequestCheckpoint(ctx, v.jobID)
	}
}

// nudgeAfter exceeds the default interval, so a busy job gets no further checkpoints.
const nudgeAfter = 1200 * time.Millisecond

// rest waits for the next look. A served job whose log stands still is looked at only for its visits.
func (v *supervisor) rest(ctx context.Context) {
	isSettled := v.reported.GetState() == jobview.Current
	if !v.plan.serves() {
		pause := superviseEvery
		if isSettled {
			pause = time.Second
		}
		_ = backoff.Sleep(ctx, pause) // the supervisor ends with ctx
		return
	}
	isSettled = !slices.ContainsFunc(v.states, func(s viewState) bool { return s.waits })
	for began := time.Now(); backoff.Sleep(ctx, superviseEvery) == nil && time.Since(v.visitedAt) < visitEvery; {
		pulse, err := v.takePulse(ctx)
		if err != nil || pulse.Awaited && !v.lag.isBusy() || (pulse != v.read || !isSettled) && time.Since(began) >= 2*superviseEvery {
			return
		}
	}
}

func (v *supervisor) takePulse(ctx context.Context) (postgres.Pulse, error) {
	registry := v.registries[v.plan.buildGate().Uid]
	if registry == nil {
		return postgres.Pulse{}, errors.New("the database is away")
	}
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	return registry.Pulse(ctx)
}

// endOfLog returns a position after all commits that the last List has seen.
func (v *supervisor) endOfLog(ctx context.Context) (uint64, error) {
	pulse, err := v.takePulse(ctx)
	return tuple.ParsePosition(pulse.Inserted), err
}
