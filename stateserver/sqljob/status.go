package sqljob

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// stallLimit is how long checkpoints or commits may be overdue before the results count as delayed.
const stallLimit = 10 * time.Second

const catchingUp = "the job is catching up"

const correctRows = "; correct or delete the rows on which the query fails"

func statusOf(state, cause string) *holdfastv1.ResultStatus {
	return &holdfastv1.ResultStatus{State: state, Cause: strings.ToValidUTF8(strings.ReplaceAll(cause, "\x00", "?"), "?")}
}

// impediment returns what keeps the results of a job from changing, as far as its description says, or nil.
func impediment(d *holdfastv1.JobDescription) *holdfastv1.ResultStatus {
	if isSuspended(d) {
		return statusOf(jobview.Failed, d.GetReason().GetMessage())
	}
	for _, k := range d.GetSinks() {
		switch p := k.GetProblem(); {
		case p.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_SINK_MARKER_LOST && k.GetConnector() == "postgres":
			return statusOf(jobview.Failed, "the database has lost results that the job has written, as after a failover or a restore")
		case p.GetOutcome() == holdfastv1.Outcome_OUTCOME_FINAL:
			return statusOf(jobview.Failed, p.GetMessage())
		case p != nil:
			return statusOf(jobview.Delayed, p.GetMessage())
		}
	}
	if d.GetSummary().GetStatus() != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
		return statusOf(jobview.Delayed, cmp.Or(d.GetReason().GetMessage(), "the job is starting"))
	}
	for _, s := range d.GetSubtasks() {
		if why := s.GetFlow().GetActivity(); strings.HasPrefix(why, catalog.ErrUnanswered.Error()) {
			return statusOf(jobview.Delayed, why)
		}
	}
	if held := heldOutput(d); held.GetFailing() {
		return statusOf(jobview.Failed, held.GetReason()+correctRows)
	} else if held != nil {
		return statusOf(jobview.Delayed, held.GetReason())
	}
	if why := d.GetSummary().GetCheckpointsHeld(); why != "" {
		return statusOf(jobview.Delayed, why)
	}
	return nil
}

func heldOutput(d *holdfastv1.JobDescription) (held *holdfastv1.HeldOutput) {
	for _, t := range d.GetTotals() {
		held = cmp.Or(held, t.GetHeld())
	}
	return held
}

// progress follows the checkpoints and commits of one generation.
type progress struct {
	// `impeded` is the newest checkpoint at the first look, or at the last one that found an impediment.
	impeded uint64
	// `written` is the newest checkpoint whose results all databases have. It last changed at writtenAt.
	written   uint64
	writtenAt time.Time
}

// status returns the state of a job's results. `late` is the id of a sink whose commit is overdue, or empty.
func (p *progress) status(d *holdfastv1.JobDescription, now time.Time) (_ *holdfastv1.ResultStatus, late string) {
	found, newest := impediment(d), d.GetSummary().GetLatestCompletedCheckpoint()
	if found != nil || p.writtenAt.IsZero() {
		p.impeded = newest
		p.writtenAt = now
	}
	written := newest
	for _, k := range d.GetSinks() {
		if k.GetConnector() == "postgres" && k.GetUnits() > 0 {
			written = min(written, k.GetPublished())
			late = cmp.Or(late, k.GetId())
		}
	}
	if written > p.written {
		p.written = written
		p.writtenAt = now
	}
	overdue := now.Sub(p.writtenAt) > stallLimit+time.Duration(d.GetSpec().GetCheckpoint().GetIntervalMs())*time.Millisecond
	switch {
	case found != nil:
		return found, ""
	case overdue && late != "":
		return statusOf(jobview.Delayed, "the database is still writing the results"), late
	case overdue:
		return statusOf(jobview.Delayed, "the job is still computing its next checkpoint"), ""
	case p.written <= p.impeded:
		return statusOf(jobview.Delayed, catchingUp), ""
	}
	return statusOf(jobview.Current, ""), ""
}

// Status returns the state of a job's results, or nil. Only the leader knows that of a job which runs.
func (s *Service) Status(view *coordinator.View, jobID string) *holdfastv1.ResultStatus {
	j := view.JobRecord(jobID)
	if !coordinator.Ended(j.GetStatus()) {
		known, _ := s.statuses.Load(jobID)
		status, _ := known.(*holdfastv1.ResultStatus)
		return status
	}
	failed := j.Status == holdfastv1.JobStatus_JOB_STATUS_FAILED
	if j.ReplacedByJobId != "" || !j.StateKept && !failed {
		return nil
	}
	ended := maintaining(j.Spec)
	if ended == nil {
		return nil
	}
	status := statusOf(jobview.Stopped, "the job has ended; run its `holdfast sql` command again, or remove it with `holdfast sql --remove`")
	if failed {
		status = statusOf(jobview.Stopped, fmt.Sprintf("the job has failed: %s; run its `holdfast sql` command again", j.GetReason().GetMessage()))
	}
	for _, r := range ended.results() {
		if r.Owned && r.GetBuild().GetReplaces() == "" {
			status.Views = append(status.Views, &holdfastv1.ViewStatus{Name: nameOf(r), Mode: plan.ViewOf(ended.plan, r).Mode(), State: status.State, Cause: status.Cause})
		}
	}
	slices.SortFunc(status.Views, func(a, b *holdfastv1.ViewStatus) int { return cmp.Compare(a.Name, b.Name) })
	return status
}

// maintaining returns the plan of a SQL job that keeps results current for good, or nil.
func maintaining(spec *holdfastv1.JobSpec) *stored {
	s, _ := readStored(spec.GetOperators()) // the job's slots report a damaged plan
	if s == nil || s.bounded() || s.terminal() != nil {
		return nil
	}
	return s
}

// lateView says why a recomputed view is late, or returns "".
func lateView(d *holdfastv1.JobDescription, s *stored) string {
	for _, source := range jobview.Sources(d) {
		recomputes := func(o *planv1.Operator) bool {
			return o.Uid == source.OperatorUID && o.GetSource().GetRecomputation() != nil
		}
		if slices.ContainsFunc(s.plan.GetOperators(), recomputes) {
			return source.Activity
		}
	}
	return ""
}
