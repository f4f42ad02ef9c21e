package sqljob

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// plannedView is what a plan has of one view.
type plannedView struct {
	plan.View
	// `builds` has the view's results, and `newest` is the last of them. The other fields describe that one.
	builds   []*planv1.Result
	newest   *planv1.Build
	premises *planv1.Premises
	parts    []*planv1.Operator
}

// viewsOf returns the views of a plan by their ids. The plan may be nil.
func viewsOf(s *stored) map[string]plannedView {
	all, premises := map[string]plannedView{}, map[string]*planv1.Premises{}
	for _, o := range s.operators(readsDatabase) {
		for _, r := range o.GetSource().GetRelations() {
			premises[r.Id] = r.Premises
		}
	}
	for _, gate := range s.operators(writesDatabase) {
		for side, r := range gate.GetGate().GetResults() {
			builds := append(all[viewID(r)].builds, r)
			all[viewID(r)] = plannedView{plan.ViewOf(s.plan, r), builds, r.Build, premises[r.Build.GetId()], partsBefore(s.plan, gate, side)}
		}
	}
	return all
}

// fits reports whether the newest build is for the view as it is declared now.
func (p plannedView) fits(w pgdeclare.View) bool {
	return p.builds != nil && p.newest.GetVersion() == w.Version && p.newest.GetDeclaration().GetToken() == w.Token
}

// viewState is what the leader knows of one view.
type viewState struct {
	pgdeclare.Status
	lag time.Duration
	// `waits` is set if another checkpoint may bring the view forward.
	waits bool
}

func (s *viewState) set(state, cause string) {
	status := statusOf(state, cause)
	s.State = status.State
	s.Error = status.Cause
}

// assess sets the state of each wanted view.
func (v *supervisor) assess(d *holdfastv1.JobDescription, own *holdfastv1.ResultStatus) {
	now, earlier := time.Now(), map[string]viewState{}
	v.lag.readUntil = cmp.Or(v.lag.readUntil, v.rows[""].CommittedAt)
	v.lag.note(d, v.plan, v.pulse.Flushed, now)
	v.commonLag = v.lag.since(v.lag.behind(v.rows[""].LSN), now)
	for _, s := range v.states {
		earlier[s.ID] = s
	}
	if troubleOf(d) == diverged {
		v.rows = nil
	}
	v.states = nil
	for _, w := range v.wanted {
		s := viewState{Status: pgdeclare.Status{ID: w.ID, Version: w.Version, Token: w.Token}}
		s.set(jobview.Building, "the view is being planned")
		if p := v.views[w.ID]; p.fits(w) && w.Problem == "" {
			v.describeBuild(&s, w, p)
			v.assessBuild(&s, p, own, earlier[w.ID], now)
		} else {
			s.Behind = cmp.Or(earlier[w.ID].Behind, now)
			s.lag = now.Sub(s.Behind)
		}
		if b := v.setbacks[w.ID]; b.concerns(w) && b.cause != "" && s.State == jobview.Building {
			s.set(b.state, b.cause)
		}
		if w.Problem != "" {
			s.set(jobview.Failed, w.Problem)
		}
		v.states = append(v.states, s)
	}
	v.delayFollowers()
}

func (v *supervisor) describeBuild(s *viewState, w pgdeclare.View, p plannedView) {
	s.Build = p.newest.GetId()
	s.Mode = p.Mode()
	s.Reason = strings.Join(p.Query.GetReasons(), "; ")
	if v.declarer != nil {
		s.Follows = v.declarer.Follows(w, p.premises)
	}
}

func (v *supervisor) assessBuild(s *viewState, p plannedView, own *holdfastv1.ResultStatus, earlier viewState, now time.Time) {
	row, limit := v.rows[s.Build], stallLimit+v.settings.interval()
	isBuilt := row.HasReleased() || p.newest.GetInherited()
	behind := v.lag.behind(cmp.Or(row.LSN, v.rows[""].LSN))
	s.waits = !isBuilt && !strings.HasPrefix(row.Hold, tuple.FailingQuery) || row.Locked || !behind.IsZero() && row.Hold+row.Problem == ""
	switch {
	case !isBuilt || row.Locked || row.Hold+row.Problem != "":
		behind = cmp.Or(earlier.Behind, now)
	case p.Query.GetPeriodic() != "":
		behind = row.CommittedAt
		limit += v.settings.recomputing.Interval + clockInterval
		s.waits = false
	}
	if row.LSN != "" || !isBuilt {
		s.Behind = behind
	}
	s.lag = v.lag.since(behind, now)
	s.set(stateOfBuild(row, isBuilt))
	switch isLate := s.lag > limit; {
	case s.State == jobview.Failed:
	case isLate && own.State == jobview.Failed:
		s.set(own.State, own.Cause)
	case s.State == jobview.Building:
		s.set(s.State, cmp.Or(s.Error, own.Cause, "the view is being built"))
	case s.State == jobview.Current && isLate && p.Query != nil:
		s.set(jobview.Delayed, cmp.Or(own.Cause, "the database has yet to recompute the view; sql.recompute.share limits its time for that"))
	case s.State == jobview.Current && isLate:
		s.set(jobview.Delayed, cmp.Or(own.Cause, catchingUp))
	}
}

func stateOfBuild(row postgres.Progress, isBuilt bool) (state, cause string) {
	switch {
	case row.Problem == postgres.LostRows:
		return jobview.Building, row.Problem
	case row.Problem != "":
		return jobview.Failed, row.Problem
	case strings.HasPrefix(row.Hold, tuple.FailingQuery):
		return jobview.Failed, row.Hold + correctRows
	case row.Locked:
		return jobview.Delayed, "another session has locked the table or some of its rows; end that transaction"
	case !isBuilt || strings.HasPrefix(row.Hold, tuple.Outdated):
		return jobview.Building, row.Hold
	case row.Hold != "":
		return jobview.Delayed, row.Hold
	}
	return jobview.Current, ""
}

// delayFollowers keeps a view from looking current while it reads the table of one that is not.
func (v *supervisor) delayFollowers() {
	for changed := true; changed; {
		changed = false
		for i, input := range v.states {
			for n := 0; input.State != jobview.Current && n < len(v.states); n++ {
				if s := &v.states[n]; s.State == jobview.Current && slices.Contains(s.Follows, input.ID) {
					s.set(jobview.Delayed, fmt.Sprintf("it reads the view %s, whose state is %s", v.wanted[i].Name, input.State))
					s.Behind = input.Behind
					s.lag = max(s.lag, input.lag)
					changed = true
				}
			}
		}
	}
}

// viewStatuses returns the status of each view, keyed by the view's id. `whole` is the job's overall status. A view inherits that
// status unless the view is independent or the job is current.
func (v *supervisor) viewStatuses(whole *holdfastv1.ResultStatus) map[string]*holdfastv1.ViewStatus {
	all, views := map[string]*holdfastv1.ViewStatus{}, v.wanted
	if len(v.states) == 0 && !whole.Standby {
		views = plannedViews(v.plan.results())
	}
	for i, w := range views {
		status := &holdfastv1.ViewStatus{Name: w.Schema + "." + w.Name, Mode: v.views[w.ID].Mode(), State: whole.State, Cause: whole.Cause}
		status.TableBytes = v.sizes[postgres.QualifiedName(w.Schema, w.Name)]
		lag := v.lag.since(v.currentAt, time.Now())
		if len(v.states) > 0 && (whole.State == jobview.Current || v.plan.independent() && whole.State != jobview.Stopped) {
			s := v.states[i]
			status.Mode = s.Mode
			status.State = s.State
			status.Cause = s.Error
			lag = s.lag
		}
		status.LagMs = uint64(lag.Milliseconds())
		all[w.ID] = status
	}
	return all
}

// severity lists the states of a view from the best to the worst.
var severity = []string{jobview.Current, jobview.Building, jobview.Delayed, jobview.Failed}

// withViews adds the views to the status of a job. A job that is current otherwise gets the state of its worst view.
func (v *supervisor) withViews(whole *holdfastv1.ResultStatus, d *holdfastv1.JobDescription) *holdfastv1.ResultStatus {
	stored := map[string]uint64{}
	for _, t := range d.GetTotals() {
		stored[t.OperatorUid] = t.StateAdded - min(t.StateRemoved, t.StateAdded)
	}
	for id, status := range v.viewStatuses(whole) {
		for _, o := range v.views[id].parts {
			status.StateBytes += stored[o.Uid]
		}
		whole.Views = append(whole.Views, status)
	}
	slices.SortFunc(whole.Views, func(a, b *holdfastv1.ViewStatus) int { return cmp.Compare(a.Name, b.Name) })
	if whole.State != jobview.Current {
		return whole
	}
	for _, s := range whole.Views {
		if slices.Index(severity, s.State) > slices.Index(severity, whole.State) {
			whole.State = s.State
			whole.Cause = fmt.Sprintf("the view %s: %s", s.Name, s.Cause)
		}
	}
	return whole
}

// measureTables reads the sizes of the views' tables now and then.
func (v *supervisor) measureTables(ctx context.Context, registry *postgres.Registry, gate *planv1.Operator) {
	const measureEvery = 30 * time.Second
	views := v.wanted
	if gate.GetGate().GetSeries() == "" {
		views = plannedViews(gate.GetGate().GetResults())
	}
	if len(views) == 0 || time.Since(v.measuredAt) < measureEvery && len(v.sizes) == len(views) {
		return
	}
	var tables []string
	for _, w := range views {
		tables = append(tables, postgres.QualifiedName(w.Schema, w.Name))
	}
	v.measuredAt = time.Now()
	v.sizes, _ = registry.Sizes(ctx, tables) // the next visit tries again
}
