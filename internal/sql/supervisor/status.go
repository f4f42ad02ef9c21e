package supervisor

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
)

// stallLimit is how long checkpoints or commits may be overdue before the results count as delayed.
const stallLimit = 10 * time.Second

var (
	current    = Status{State: cause.Current}
	catchingUp = cause.Cause{Kind: cause.Waiting}
)

// statusOf returns the state failed for a cause that needs a repair, and otherwise the state delayed.
func statusOf(c cause.Cause) Status {
	if c.Fails() {
		return Status{cause.Failed, c}
	}
	return Status{cause.Delayed, c}
}

func waiting(detail string) cause.Cause { return cause.Of(cause.Waiting, detail) }

// ownStatus follows the checkpoints. After an impediment, only a later checkpoint shows that the results are current.
func (s *step) ownStatus() Status {
	r := &s.run
	if s.Impediment.IsSet() {
		r.impeded = s.Checkpoint
		r.writtenAt = s.now
	}
	if s.Written > r.written {
		r.written = s.Written
		r.writtenAt = s.now
	}
	s.currentAt = cmp.Or(s.currentAt, s.now)
	s.lag.note(s.Source, s.CommittedAt, s.now)
	s.report.HasSettled = r.written > r.impeded
	switch isOverdue := s.now.Sub(r.writtenAt) > stallLimit+s.IdleInterval; {
	case s.Impediment.IsSet():
		return statusOf(s.Impediment)
	case isOverdue && s.IsWriting:
		s.report.IsOverdue = true
		return statusOf(cmp.Or(s.Lock, waiting("the database is still writing the results")))
	case isOverdue:
		return statusOf(waiting("the job is still computing its next checkpoint"))
	case !s.report.HasSettled:
		return statusOf(catchingUp)
	}
	r.isBuilding = false
	s.currentAt = r.writtenAt
	return current
}

// jobStatus adds what the databases and the last repair have shown.
func (s *step) jobStatus(own Status) Status {
	switch isCurrent := own == current; {
	case s.Rival.IsSet():
		return Status{cause.Stopped, s.Rival}
	case s.Absence.IsSet():
		return statusOf(s.Absence)
	case isCurrent && s.Doubt.IsSet():
		own = Status{cause.Altered, s.Doubt}
	case isCurrent && s.Lateness.IsSet():
		return statusOf(s.Lateness)
	case isCurrent && s.lag.since(time.Time{}, s.now) > stallLimit+s.Interval:
		return statusOf(catchingUp)
	case isCurrent:
		return own
	case own.State == cause.Delayed && s.run.obstacle.IsSet():
		own.State = cause.Failed
	case own.State == cause.Delayed && s.run.isBuilding && own.Cause.Kind != cause.Locked:
		own.State = cause.Building
	}
	own.Cause = own.Cause.And(s.run.obstacle)
	return own
}

// severity lists the states of a view from the best to the worst.
var severity = []string{cause.Current, cause.Building, cause.Delayed, cause.Failed}

func (s *step) reportViews() {
	r := &s.report
	r.Lag = s.lag.since(s.lag.behind(s.Position), s.now)
	r.IsBusy = s.lag.isBusy(s.now)
	for _, w := range s.wanted {
		v := s.assess(w)
		if lock := s.LockedInputs[w.ID]; lock.IsSet() && (v.State == cause.Building || v.State == cause.Delayed) {
			v.Cause = lock
		}
		r.Views = append(r.Views, v)
	}
	delayFollowers(r.Views)
	r.Worst = r.Job
	s.behind = map[string]time.Time{}
	for i := range r.Views {
		v := &r.Views[i]
		s.behind[v.ID] = v.Behind
		s.tieToJob(v)
		if v.Cause.IsSet() {
			v.Cause.View = cmp.Or(v.Cause.View, v.Name)
		}
		if r.Job == current && slices.Index(severity, v.State) > slices.Index(severity, r.Worst.State) {
			r.Worst = v.Status
		}
	}
}

// tieToJob gives a view the status of its job if it cannot be better off than that job.
func (s *step) tieToJob(v *ViewReport) {
	job := s.report.Job
	lag := s.lag.since(s.currentAt, s.now)
	switch {
	case s.IsUnread || job.State == cause.Stopped || s.Together && job != current:
		v.Status = job
		v.Lag = lag
	case s.Together:
		v.Lag = max(v.Lag, lag)
	}
}

func (s *step) assess(w View) ViewReport {
	v := ViewReport{View: w, Status: Status{cause.Building, waiting("the view is being planned")}}
	v.Behind = cmp.Or(s.behind[w.ID], s.now)
	v.Lag = s.now.Sub(v.Behind)
	if w.Damage.IsSet() {
		v.Status = Status{cause.Failed, w.Damage}
		return v
	}
	if w.IsOnDemand {
		return ViewReport{View: w, Status: current}
	}
	if b := s.newestBuild(w); b.fits(w) {
		v.Build = b
		s.assessBuild(&v, b)
	}
	if shown := s.setbacks[w].shown; shown.Cause.IsSet() && v.State == cause.Building {
		v.Status = shown
	}
	return v
}

// newestBuild returns the zero value if the view has no build.
func (s *step) newestBuild(w View) Build { return lists.Last(s.builds[w.ID]) }

func (s *step) assessBuild(v *ViewReport, b Build) {
	v.Status = statusOfBuild(b)
	if excess := b.excess(); excess.IsSet() && v.MayRecompute {
		v.Status = Status{cause.Building, excess}
		return
	}
	limit := stallLimit + s.Interval
	switch {
	case v.Status != current:
		s.report.Waits = s.report.Waits || b.Lock.IsSet() || !b.HasReleased && b.Hold.Kind != cause.FailingQuery
	case b.IsRecomputed && v.TargetLag > 0:
		v.Behind = s.leftBehindAt(b)
		limit += b.Period + v.TargetLag
		s.report.Waits = s.report.Waits || s.lag.since(v.Behind, s.now) > v.TargetLag+b.Period
	case b.Period > 0:
		v.Behind = b.CommittedAt
		limit += b.Period
	default:
		v.Behind = s.lag.behind(cmp.Or(b.Position, s.Position))
		s.report.Waits = s.report.Waits || !v.Behind.IsZero()
	}
	v.Lag = s.lag.since(v.Behind, s.now)
	if b.Position == "" && b.HasReleased {
		v.Behind = time.Time{}
	}
	switch job, isLate := s.report.Job, v.Lag > limit; {
	case v.State == cause.Failed:
	case isLate && job.State == cause.Failed:
		v.Status = job
	case v.State == cause.Building:
		v.Cause = cmp.Or(v.Cause, job.Cause, waiting("the view is being built"))
	case v.Status == current && isLate && b.IsRecomputed:
		v.Status = Status{cause.Delayed, cmp.Or(job.Cause, waiting("the database has yet to recompute the view; sql.recompute.share limits its time for that"))}
	case v.Status == current && isLate:
		v.Status = Status{cause.Delayed, cmp.Or(job.Cause, catchingUp)}
	}
}

// leftBehindAt returns when a recomputed build last moved, or the zero time if it moves with its job. The lagMeter would forget a long lag.
func (s *step) leftBehindAt(b Build) time.Time {
	if b.Period > 0 || s.CommittedAt.Sub(b.CommittedAt) > s.Interval && tuple.ParsePosition(b.Position) < tuple.ParsePosition(s.Position) {
		return b.CommittedAt
	}
	return time.Time{}
}

func statusOfBuild(b Build) Status {
	switch {
	case b.Problem.Kind == cause.LostRows:
		return Status{cause.Building, b.Problem}
	case b.Problem.IsSet():
		return Status{cause.Failed, b.Problem}
	case b.Hold.Kind == cause.FailingQuery:
		return Status{cause.Failed, b.Hold}
	case b.Lock.IsSet():
		return Status{cause.Delayed, b.Lock}
	case !b.HasReleased || b.Hold.Kind == cause.Outdated:
		return Status{cause.Building, b.Hold}
	case b.Hold.IsSet():
		return Status{cause.Delayed, b.Hold}
	}
	return current
}

// delayFollowers keeps a view from looking current while it reads the table of one that is not.
func delayFollowers(views []ViewReport) {
	for changed := true; changed; {
		changed = false
		for _, input := range views {
			for n := 0; input.Status != current && n < len(views); n++ {
				if v := &views[n]; v.Status == current && slices.Contains(v.Build.Follows, input.ID) {
					v.Status = Status{cause.Delayed, cause.Cause{Kind: cause.Follows, Table: input.Name}}
					v.Behind = input.Behind
					v.Lag = max(v.Lag, input.Lag)
					changed = true
				}
			}
		}
	}
}
