package sqljob

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/supervisor"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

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
	why := cause.Cause{Kind: cause.Ended, Detail: "the job has ended", Remedy: "run its `holdfast sql` command again, or remove it with `holdfast sql --remove`"}
	if failed {
		why = cause.Cause{Kind: cause.Ended, Detail: "the job has failed: " + j.GetReason().GetMessage(), Remedy: "run its `holdfast sql` command again"}
	}
	stopped := supervisor.Status{State: cause.Stopped, Cause: why}
	views := lists.Filter(ended.results(), func(r *planv1.Result) bool { return r.Owned && r.GetBuild().GetReplaces() == "" })
	return resultStatus(stopped, lists.Map(views, func(r *planv1.Result) *holdfastv1.ViewStatus {
		return viewStatus(nameOf(r), stopped, new(plan.ViewOf(ended.plan, r)))
	}))
}

// maintaining returns the plan of a SQL job that keeps results current for good, or nil.
func maintaining(spec *holdfastv1.JobSpec) *stored {
	s, _ := readStored(spec.GetOperators()) // the job's slots report a damaged plan
	if s == nil || s.bounded() || s.terminal() != nil {
		return nil
	}
	return s
}

func resultStatus(s supervisor.Status, views []*holdfastv1.ViewStatus) *holdfastv1.ResultStatus {
	slices.SortFunc(views, func(a, b *holdfastv1.ViewStatus) int { return cmp.Compare(a.Name, b.Name) })
	return &holdfastv1.ResultStatus{State: s.State, Cause: s.Cause.For(""), Why: s.Cause.Proto(), Views: views}
}

// viewStatus takes a mode that is nil if the view has no plan.
func viewStatus(name string, s supervisor.Status, mode *plan.View) *holdfastv1.ViewStatus {
	status := &holdfastv1.ViewStatus{Name: name, State: s.State, Cause: s.Cause.For(name), Why: s.Cause.Proto()}
	if mode != nil {
		status.Mode = mode.Mode()
		status.ModeReason = strings.Join(mode.Query.GetReasons(), "; ")
	}
	return status
}

// viewStatus returns the status of the wanted view with an index, without its sizes.
func (k *keeper) viewStatus(i int) *holdfastv1.ViewStatus {
	v := k.report.Views[i]
	var mode *plan.View
	if b := k.buildWith(v.Build.ID); b != nil {
		mode = &b.mode
	}
	if v.IsOnDemand {
		mode = &plan.View{Query: &planv1.Query{Reasons: []string{"it is refreshed only on demand"}}}
	}
	return viewStatus(v.Name, v.Status, mode)
}

// status returns the last report as the API has it.
func (k *keeper) status(d *holdfastv1.JobDescription) *holdfastv1.ResultStatus {
	stateBytes := map[string]uint64{}
	for _, t := range d.GetTotals() {
		stateBytes[t.OperatorUid] = t.StateAdded - min(t.StateRemoved, t.StateAdded)
	}
	parts := map[string][]*planv1.Operator{}
	for _, b := range k.builds {
		parts[b.view.ID] = b.parts
	}
	var views []*holdfastv1.ViewStatus
	for i, w := range k.wanted {
		v := k.viewStatus(i)
		v.LagMs = uint64(k.report.Views[i].Lag.Milliseconds())
		v.TableBytes = k.sizes[postgres.QualifiedName(w.Schema, w.Name)]
		for _, o := range parts[w.ID] {
			v.StateBytes += stateBytes[o.Uid]
		}
		views = append(views, v)
	}
	status := resultStatus(k.report.Worst, views)
	status.Standby = k.isStandby()
	causes := lists.FlatMap(d.GetSubtasks(), func(s *holdfastv1.SubtaskDescription) []*holdfastv1.Cause { return s.GetFlow().GetCauses() })
	status.Readings = lists.Filter(causes, func(c *holdfastv1.Cause) bool { return cause.Kind(c.Kind) == cause.Reading })
	return status
}
