package sqljob

import (
	"slices"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/engine/sqltask"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// declareBulk lets a job use the layouts for large inputs, once all nodes can read them. A release that is submitted again stays as it is.
func (x *submission) declareBulk(r *holdfastv1.SubmitRequest, p *planv1.Plan) {
	repeats := x.alive() && r.GetRelease() == x.current.GetSummary().GetRelease()
	if !feature.LargePlans.EnabledAt(x.node.Link().ClusterVersion()) || repeats && !hasBulk(x.current.GetSpec()) {
		return
	}
	for i, has := range relational.BulkOperators(p) {
		if o := r.Spec.Operators[i]; has {
			o.OperatorStates = append(o.OperatorStates,
				&holdfastv1.OperatorStateDescriptor{Name: sqltask.BulkState, Mode: holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_UNION, Type: "bytes"})
		}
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
	if s.setsCopy || !s.options.Bulk || slices.ContainsFunc(p.GetOperators(), readsStream) {
		return s.CopyBytes
	}
	return bulkCopyBytes
}
