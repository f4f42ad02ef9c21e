package sqljob

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file finds the state that the leader discards, because it is damaged or may be wrong (rule Q177).

// readOnlyDatabases reports whether some operators get all their rows from PostgreSQL, which still has those rows.
func readOnlyDatabases(operators []*planv1.Operator) bool {
	return !slices.ContainsFunc(operators, func(o *planv1.Operator) bool { return o.GetSource().GetConnector() != nil && !readsDatabase(o) })
}

// isDisposable reports whether nothing is lost with the state of a plan.
func (s *stored) isDisposable() bool {
	return checkRecomputable(s) == nil
}

// IsDisposable reports whether the leader rebuilds a job from its database when the job's state cannot be restored.
func (*Service) IsDisposable(spec *holdfastv1.JobSpec) bool {
	s := maintaining(spec)
	return s != nil && s.has(usesDatabase) && s.isDisposable()
}

// damageOf returns the cause with which a job is rebuilt because it cannot read its state or its unwritten output, if there is one.
func (s *stored) damageOf(d *holdfastv1.JobDescription) cause.Cause {
	isDamaged := isSuspended(d) && isDamage(d.GetReason()) ||
		slices.ContainsFunc(d.GetSinks(), func(k *holdfastv1.SinkDescription) bool { return isDamage(k.GetProblem()) })
	if !isDamaged || !s.isDisposable() {
		return cause.Cause{}
	}
	return cause.Cause{Kind: cause.Suspended, Detail: "the job's state is damaged or missing", Remedy: "Holdfast rebuilds the views from the database"}
}

func isDamage(e *holdfastv1.Error) bool {
	return e.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED || e.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST
}

// distrustedVersion is the version of a build that fits no definition, and so is replaced while it still maintains its table.
const distrustedVersion = "distrusted"

// isDistrusted reports whether a build may have inlined a function wrongly, and can be repeated.
func (b build) isDistrusted() bool {
	return bind.MayBeInlinedWrongly(b.premises.GetAssumptions()) && readOnlyDatabases(b.parts)
}

// distrust is like isDistrusted, for a whole plan. It returns a doubt, or "".
func (s *stored) distrust() string {
	isInlined := s.has(func(o *planv1.Operator) bool { return bind.MayBeInlinedWrongly(o.GetSource().GetAssumptions()) })
	if !isInlined && !slices.ContainsFunc(s.builds(), build.isDistrusted) || !s.isDisposable() {
		return ""
	}
	return "release 0.6.0 has planned the job, and may have inlined a function wrongly"
}
