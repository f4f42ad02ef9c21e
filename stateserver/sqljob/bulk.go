package sqljob

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/sqltask"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// chooseLayouts names the layouts for large inputs in a plan, and returns the plan as it will run. A release
// that is submitted again stays as it is.
func (x *submission) chooseLayouts(release string, p *planv1.Plan) *planv1.Plan {
	if x.alive() && release == x.current.GetSummary().GetRelease() {
		p = proto.CloneOf(p)
		nameImpliedLayouts(x.current.GetSpec(), p)
		return p
	}
	relational.AddBulkLayouts(p)
	relational.AddSummaries(p)
	return p
}

// nameImpliedLayouts converts a plan of release 0.5.0, whose layouts follow from an operator state of its job.
func nameImpliedLayouts(spec *holdfastv1.JobSpec, p *planv1.Plan) {
	if hasBulk(spec) && !slices.ContainsFunc(p.Operators, relational.HasBulkSnapshot) {
		relational.AddBulkLayouts(p)
	}
}

func hasBulk(spec *holdfastv1.JobSpec) bool {
	isBulk := func(d *holdfastv1.OperatorStateDescriptor) bool { return d.GetName() == sqltask.BulkState }
	return slices.ContainsFunc(spec.GetOperators(), func(o *holdfastv1.Operator) bool {
		return o.GetSql() != nil && slices.ContainsFunc(o.GetOperatorStates(), isBulk)
	})
}

// bulkCopyBytes is the default size of the working copy if a job reads only databases. Such a job loads one key group at a time.
const bulkCopyBytes = 192 << 20

// workingCopyBytes returns the size of the working copy of a plan.
func (s jobSettings) workingCopyBytes(p *planv1.Plan) int {
	readsStream := func(o *planv1.Operator) bool { return o.GetSource().GetConnector() != nil && !readsDatabase(o) }
	if s.setsCopy || !slices.ContainsFunc(p.GetOperators(), relational.HasBulkSnapshot) || slices.ContainsFunc(p.GetOperators(), readsStream) {
		return s.CopyBytes
	}
	return bulkCopyBytes
}
