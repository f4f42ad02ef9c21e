package driver

import (
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/defaults"
	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// defaultsFor returns the edition of the client that gets the targets, if the job's submission has left its editions open (rule D3
// of coordinator/defaults). Otherwise it returns "". Attached programs do not count, because they have no sources and sinks.
func (d *Driver) defaultsFor(now time.Time, view *coordinator.View, j *internalv1.Job, targets []*internalv1.AssignTarget) (edition string) {
	if !view.Has(feature.NamedDefaults) || !defaults.Open(j.Spec) {
		return ""
	}
	d.anyRuns(now, j.JobId, func(s standby) bool {
		assigned := slices.ContainsFunc(targets, func(t *internalv1.AssignTarget) bool { return t.SessionId == s.SessionId })
		if assigned && ofSubmitter(j, s) {
			edition = defaults.OfClient(s.GetProcess().GetClient())
		}
		return edition != ""
	})
	return edition
}

// settleEdition returns the command that records the edition 0.3.0, if the job names none and its program has a client of that
// release or an earlier one (rule D8). Otherwise it returns nil.
func (d *Driver) settleEdition(now time.Time, view *coordinator.View, j *internalv1.Job) *internalv1.Command {
	isOld := func(s standby) bool {
		return defaults.JobOfClient(s.GetProcess().GetClient()) == defaults.Release030 && ofSubmitter(j, s)
	}
	if j.Spec.Defaults != "" || !view.Has(feature.ProgramDefaults) || !d.anyRuns(now, j.JobId, isOld) {
		return nil
	}
	return &internalv1.Command{Command: &internalv1.Command_Assign{Assign: &internalv1.Assign{
		JobId: j.JobId, TimeMs: now.UnixMilli(), JobDefaults: defaults.Release030,
	}}}
}

// ofSubmitter reports whether a stream belongs to the program that has submitted the job.
func ofSubmitter(j *internalv1.Job, s standby) bool {
	attached := slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool {
		return o.Elsewhere != nil && slices.Contains(s.OperatorUids, o.Uid)
	})
	return !attached && !runsQuery(j, s.OperatorUids)
}
